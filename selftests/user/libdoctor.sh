# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0
# Additions to libjoined.sh for tests that ask pbftctl doctor, and follow its advice.

# doctor I: ask on machine I, for $look seconds. Each finding becomes a line "SEVERITY CODE WHAT
# ADVICE" of the file found, and $status is the exit status.
doctor()
{
	pbftctl doctor "m$1" --time "${look:-1}" --json >doctor.json 2>doctor.err
	status=$?
	sed -n 's/^ *"\(severity\|code\|what\|advice\)": *"\(.*\)",\{0,1\}$/\1 \2/p' doctor.json |
		sed 's/\\"/"/g' | awk '
		$1 == "severity" { line = $2; next }
		line != "" { key = $1; $1 = ""; line = line $0 }
		line != "" && key == "advice" { print line; line = "" }' >found
}

has_finding() { doctor "$1"; grep -q -e "^[a-z]* $2 .*${3-}" found; }
lacks_finding() { doctor "$1"; [ "$status" != 1 ] && ! grep -q -e "^[a-z]* $2 " found; }
show_findings() { sed 's/^/# /' found doctor.err; return 1; }

# finds I CODE [PATTERN]: wait until doctor on machine I has such a finding
finds() { within 120 has_finding "$@" || show_findings; }

# cured I CODE: wait until doctor on machine I no longer has such a finding
cured() { within 120 lacks_finding "$@" || show_findings; }

# well I: wait until doctor on machine I finds no problem, and has no warning
is_well() { doctor "$1"; [ "$status" = 0 ]; }
well() { within 120 is_well "$1" || show_findings; }

# advised PREFIX: print the quoted command that begins with PREFIX in doctor's last advice
advised() { sed -n "s/.*\"\\($1[^\"]*\\)\".*/\\1/p" found | head -n 1; }

# follow_change [SED]: make the change that doctor has advised, after editing it with this script
# shellcheck disable=SC2046,SC2120 # the words of a step; most changes need no edit
follow_change() { agree $(advised 'pbftctl apply' | sed "s/pbftctl apply//; ${1-}") 2>warnings; }

# with_fault FAULT COMMAND...: the daemons that the command starts have a fault of faulty-daemon.c
with_fault()
{
	export LD_PRELOAD="$USER_TEST/build/bin/faulty-daemon.so" FAULT="$1"
	shift
	"$@"
	unset LD_PRELOAD
}

# own_network: succeed if lib.sh has given the test a network namespace of its own
own_network()
{
	[ "$(readlink /proc/self/ns/net)" != "$(readlink "/proc/$PPID/ns/net")" ] &&
		[ "$(awk '{ print $3 }' /proc/self/uid_map)" = 1 ]
}

# anew [OPTION...]: remove the cluster, and run init_cluster
# shellcheck disable=SC2120 # most tests have no option for it
anew()
{
	stop_all
	rm -rf cluster app m[0-9]*
	init_cluster "$@"
}
