#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# A daemon's answer to the module is lost, for example for lack of memory. The module must notice at
# the next answer and unbind the daemon, which binds again, and the instance must continue. The test
# is repeated with the shared-memory ring for batches, which the daemon finally overwrites with
# random data. SEED replays that data. Last, the answers go through a ring too, and malformed ones
# must stop the instance.
# shellcheck source-path=SCRIPTDIR disable=SC2034 # for lib.sh
. "$(dirname "$0")/../../lib.sh"

need nl-answers pbftctl pbft-kv
need_module
diag "SEED=$SEED"
export SEED
null_with_answers
