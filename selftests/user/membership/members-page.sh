#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Run each command of Documentation/operate/members.rst verbatim, in one shell.
# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libpage.sh
. "$USER_TEST/selftests/user/libpage.sh"

follow_page operate/members.rst '710[0-4]' typed
