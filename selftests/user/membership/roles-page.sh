#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Run each command of Documentation/operate/roles.rst verbatim, on the guide's first cluster.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libpage.sh
. "$USER_TEST/selftests/user/libpage.sh"

commands_of operate/guide.rst | sed '/--voting/q' >commands
follow_page operate/roles.rst '710[0-4]|970[0-3]' typed
