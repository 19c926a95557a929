#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Each command of Documentation/operate/members.rst, word for word, in one shell.
# shellcheck source=selftests/user/libpage.sh
. "${0%/*}/libpage.sh"

follow_page operate/members.rst '710[0-4]' typed
