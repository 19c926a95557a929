#!/bin/bash
# SPDX-License-Identifier: GPL-2.0
# prove.sh [-q] [TYPE...]: prove with CBMC that the decoder never reads outside a datagram. It
# covers all message types, or those named (such as RELAY or 14). If none is named, it also shows
# that a proof fails when a check is removed from the decoder.
#
#   -q   skip the three longest proofs: PRE-PREPARE, which is decoded like BATCH; RELAY, whose
#        inner message is decoded like a separate one; and NEW-VIEW with a check removed
#
# For each type it proves that pbft_wire_check(), on any bytes of any length up to LEN_MAX, stays
# within the buffer, overflows no signed number, and terminates. An accepted message can be walked
# by pbft_inner_first()/next() and read to the end of every count and length. prove-wire.c states
# this exactly. Each proof's bounds are listed below. Loops are unwound with unwinding assertions,
# and each proof must find an accepted datagram, so that it is not vacuous. The proof "encrypted"
# covers pbft_crypt_check(), and is in prove-crypt.c.
#
# CBMC is not in Debian 12. If there is no cbmc in PATH (or in $CBMC), the script unpacks that of a
# later Debian release below $B/prove, from this system's mirror, and installs nothing. Prints TAP.
# If CBMC cannot be obtained, the test is skipped with the reason.

here=$(cd "$(dirname "$0")" && pwd)
top=$(cd "$here/../.." && pwd)
# shellcheck source=selftests/tap.sh
. "$here/../tap.sh"
B=${B:-$top/build}
SUITE=${PROVE_SUITE:-trixie}
LIMIT=${PROVE_LIMIT:-14400}	# the time limit of one proof, in seconds
quick=

while getopts hq opt; do
	case $opt in
	h) sed -n '3,/^$/s/^# \{0,1\}//p' "$0"; exit 0 ;;
	q) quick=yes ;;
	*) sed -n '3,/^$/s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
	esac
done
shift $((OPTIND - 1))
mkdir -p "$B/prove"
dir=$(cd "$B/prove" && pwd)

# An upper bound on a datagram's length: the largest message plus the MACs for 64 replicas.
ALL=$((1024 * 1024 + 64 * 16))

# Print the bounds of each proof: TYPE NAME LEN_MAX N_MAX COUNT_MAX UNWIND [LOOP:UNWIND,...]. Most
# types are proved up to the limits of the wire format. Messages that contain requests are proved
# only for two requests, four replicas and 512 bytes.
proofs()
{
	cat <<-END
	0 unknown $ALL 64 0 1
	1 REQUEST $ALL 64 0 1
	2 REPLY $ALL 64 0 1
	3 PRE-PREPARE 512 4 2 3
	4 PREPARE $ALL 64 0 1
	5 COMMIT $ALL 64 0 1
	6 CHECKPOINT $ALL 64 0 1
	7 VIEW-CHANGE $ALL 64 0 1
	8 VIEW-CHANGE-ACK $ALL 64 0 1
	9 NEW-VIEW $ALL 64 0 1 check_new_view.0:65
	10 STATUS $ALL 64 0 1
	11 COMMITTED $ALL 64 0 1
	12 FETCH $ALL 64 0 1
	13 BATCH 512 4 2 3
	14 RELAY 4096 64 0 1 check_new_view.0:65,touch_inner.0:2
	15 QUERY-STABLE $ALL 64 0 1
	16 REPLY-STABLE $ALL 64 0 1
	17 REJOIN $ALL 64 0 1
	18 NACK $ALL 64 0 1
	19 ENDORSE $ALL 64 0 1
	20 FRAGMENT $ALL 64 0 1
	21 PEER-DATA $ALL 64 0 1
	22 HELLO $ALL 64 0 1
	23 HELLO-ACK $ALL 64 0 1
	24 READ $ALL 64 0 1
	25 READ-REPLY $ALL 64 0 1
	26 HEARD $ALL 64 0 1
	27 PREPARE-EARLY $ALL 64 0 1
	28 REPORT $ALL 64 0 1
	29 PING $ALL 64 0 1
	crypt encrypted $((ALL + 32)) 64 0 1
	END
}

# ---- obtaining CBMC ----------------------------------------------------------

# Print "URI KEYRING" for this system's suite, from one-line or deb822 sources in /etc/apt.
mirror()
{
	# shellcheck disable=SC1091
	codename=$(. /etc/os-release && echo "$VERSION_CODENAME")
	cat /etc/apt/sources.list /etc/apt/sources.list.d/*.list 2>/dev/null |
		awk -v suite="$codename" '
		$1 == "deb" {
			key = ""
			i = 2
			if ($2 ~ /^\[/) {
				for (; i <= NF; i++) {
					if (match($i, /signed-by=[^] ]*/))
						key = substr($i, RSTART + 10, RLENGTH - 10)
					if ($i ~ /\]$/)
						break
				}
				i++
			}
			if ($(i + 1) == suite) {
				print $i, key
				exit
			}
		}'
	cat /etc/apt/sources.list.d/*.sources 2>/dev/null | awk -v suite="$codename" '
		function flush() {
			if (uri != "" && index(" " suites " ", " " suite " ") && !done) {
				print uri, key
				done = 1
			}
			uri = suites = key = ""
		}
		/^Types:/ { flush() }
		/^URIs:/ { uri = $2 }
		/^Suites:/ { sub(/^Suites: */, ""); suites = $0 }
		/^Signed-By:/ { key = $2 ~ /^\// ? $2 : "" }
		END { flush() }'
}

# Run apt-get with private package lists, cache and state, so that the host is not changed.
private_apt()
{
	timeout 600 apt-get -q -o Dir::Etc::sourcelist="$dir/apt/sources.list" \
		-o Dir::Etc::sourceparts="$dir/apt/none" \
		-o Dir::Etc::preferencesparts="$dir/apt/none" \
		-o Dir::State="$dir/apt/state" -o Dir::State::status="$dir/apt/status" \
		-o Dir::Cache="$dir/apt/cache" -o APT::Sandbox::User=root "$@"
}

# Unpack CBMC to $dir/cbmc, or print the reason and fail.
fetch_cbmc()
{
	for program in apt-get dpkg-deb; do
		command -v "$program" >/dev/null && continue
		echo "there is no $program to take it with"
		return 1
	done
	from=$(mirror | head -n 1)
	[ -n "$from" ] || {
		echo "no source of this system's suite in /etc/apt"
		return 1
	}
	key=${from#* }
	rm -rf "$dir/apt" "$dir/root"
	mkdir -p "$dir/apt/state/lists/partial" "$dir/apt/cache/archives/partial" \
		"$dir/apt/none" "$dir/apt/debs" "$dir/root"
	: >"$dir/apt/status"
	echo "deb ${key:+[signed-by=$key] }${from%% *} $SUITE main" >"$dir/apt/sources.list"
	private_apt update >"$dir/apt/log" 2>&1 || {
		echo "the package lists of $SUITE cannot be had: $(grep -m 1 '^[EW]:' "$dir/apt/log")"
		return 1
	}
	# Download CBMC with the libraries that it needs. It can use the system's gcc.
	(cd "$dir/apt/debs" &&
	 private_apt download cbmc minisat libc6 libgcc-s1 libstdc++6 zlib1g) \
		>"$dir/apt/log" 2>&1 || {
		echo "cbmc cannot be downloaded: $(grep -m 1 '^E:' "$dir/apt/log")"
		return 1
	}
	for deb in "$dir"/apt/debs/*.deb; do
		dpkg-deb -x "$deb" "$dir/root" || return 1
	done
	lib=$(dirname "$(find "$dir/root/usr/lib" -name libstdc++.so.6 | head -n 1)")
	loader=$(find "$lib" -maxdepth 1 -name 'ld-linux*' | head -n 1)
	cat >"$dir/cbmc.new" <<-END
	#!/bin/sh
	exec "$loader" --library-path "$lib:$dir/root/usr/lib" "$dir/root/usr/bin/cbmc" "\$@"
	END
	chmod +x "$dir/cbmc.new"
	"$dir/cbmc.new" --version >"$dir/apt/log" 2>&1 || {
		echo "the cbmc of $SUITE does not run here: $(head -n 1 "$dir/apt/log")"
		return 1
	}
	mv "$dir/cbmc.new" "$dir/cbmc"
	rm -rf "$dir/apt/cache" "$dir/apt/state" "$dir/apt/debs"
}

if [ -z "${CBMC:-}" ]; then
	if command -v cbmc >/dev/null; then
		CBMC=cbmc
	elif [ -x "$dir/cbmc" ] || why=$(fetch_cbmc); then
		CBMC=$dir/cbmc
	else
		skip "pbft_wire_check() stays within the datagram" "no CBMC: $why"
		done_testing
	fi
fi
echo "# CBMC $("$CBMC" --version)"

# ---- proofs ----------------------------------------------------------------------

started=0
log=	# the file for CBMC's output; begin() sets it for each proof

# begin CMD...: start a proof in the background, with at most one running for each processor
begin()
{
	started=$((started + 1))
	[ $started -le "$(nproc)" ] || wait -n
	log=$dir/log.$started "$@" >"$dir/result.$started" &
}

# specialise SOURCE: print the decoder with each switch on the message type fixed to TYPE, behind an
# assertion that the two are equal. Otherwise the formula includes the reads of all other types, and
# its size is quadratic in the number of reads.
specialise()
{
	sed -E 's/^\tswitch \((\w+->type)\)/__CPROVER_assert(\1 == TYPE, "it is TYPE"); switch (TYPE)/' "$1"
}

# model SOURCE TYPE LEN_MAX N_MAX COUNT_MAX UNWIND [LOOPS]: run CBMC on the decoder in the file
# SOURCE with these bounds, and write its output to $log. CBMC lacks the keywords of C23.
model()
{
	harness=wire beside=
	[ "$2" != crypt ] || harness=crypt beside=kmod/core/base/wire.c
	cd "$top" && specialise "$1" >"$log.model.c" || return 1
	nice -n 10 timeout --foreground "$LIMIT" "$CBMC" \
		"$here/proofs/prove-$harness.c" "$log.model.c" $beside \
		-DTYPE="$2" -DLEN_MAX="$3" -DN_MAX="$4" -DCOUNT_MAX="$5" --unwind "$6" \
		${7:+--unwindset "$7"} -Ikmod -Ikmod/core/base -Ikmod/shared \
		-Iuserspace/include -Iuapi -Dbool=_Bool -Dtrue=1 -Dfalse=0 --unwinding-assertions \
		--slice-formula --drop-unused-functions >"$log" 2>&1
}

# source_of TYPE: print the source file that decodes this type of message.
source_of()
{
	if [ "$1" = crypt ]; then echo kmod/shared/crypt.c; else echo kmod/core/base/wire.c; fi
}

# Prove all assertions, and that some datagram of this type is accepted.
prove()
{
	model "$(source_of "$1")" "$1" "$3" "$4" "$5" "$6" "$7"
	status=$?
	bounds="length <= $3, n <= $4"
	[ "$5" -eq 0 ] || bounds="$bounds, at most $5 requests inside"
	checks=$(sed -n 's/^\*\* [0-9]* of \([0-9]*\) failed.*/\1/p' "$log")
	failed=$(grep ': FAILURE$' "$log" | grep -cv 'witness: ')
	accepted=$(grep -c 'witness: .*: FAILURE$' "$log")
	[ -n "$checks" ] && [ "$failed" -eq 0 ] && {
		[ "$accepted" -eq 1 ] || [ "$2" = unknown ]
	}
	ok $? "$2: ${checks:-no} checks hold; $bounds"
	[ $status -ne 124 ] || echo "# not done after $LIMIT s"
	[ -n "$checks" ] || tail -n 3 "$log" | sed 's/^/# /'
	[ "$failed" -eq 0 ] || grep ': FAILURE$' "$log" | head -n 10 | sed 's/^/# /'
	[ "$accepted" -eq 1 ] || [ "$2" = unknown ] || echo "# no datagram is accepted"
}

# planted WHAT TYPE LEN_MAX N_MAX UNWIND SED: remove the check of WHAT from the decoder with the sed
# script SED. The proof must then fail, which shows that it can detect such a bug.
planted()
{
	sed "$6" "$top/$(source_of "$2")" >"$log.c"
	if cmp -s "$log.c" "$top/$(source_of "$2")"; then
		ok 1 "planted: the decoder has no check of $1 that could be removed"
		return
	fi
	model "$log.c" "$2" "$3" "$4" 2 "$5"
	[ $? -eq 10 ] && grep -q 'pointer_dereference.*FAILURE' "$log"
	ok $? "planted: without the check of $1 a read outside the datagram is found"
}

if [ $# -eq 0 ]; then
	begin planted "the shortest datagram" 0 64 4 1 \
		's/if (len < sizeof(\*h))/if (!h)/'
	begin planted "an operation's length" 1 512 4 1 \
		's/head->len == sizeof(\*m) + op_len/head->len >= sizeof(*m)/'
	begin planted "a count of digests" 11 4096 4 1 \
		's/head->len == sizeof(\*m) + count \* sizeof(struct pbft_digest)/head->len > count/'
	begin planted "an encrypted datagram's length" crypt 512 4 1 \
		's/if (len != plain + PBFT_CRYPT_OVERHEAD)/if (len < plain)/'
	[ -n "$quick" ] || begin planted "a NEW-VIEW's length" 9 2048 4 5 \
		's/if (len != head->len || /if (/'
fi

proofs >"$dir/proofs"
while read -r type name len nmax count unwind loops; do
	case $quick$name in
	yesPRE-PREPARE | yesRELAY) continue ;;
	esac
	if [ $# -gt 0 ]; then
		case " $* " in
		*" $type "* | *" $name "*) ;;
		*) continue ;;
		esac
	fi
	begin prove "$type" "$name" "$len" "$nmax" "$count" "$unwind" "$loops"
done <"$dir/proofs"
wait
for i in $(seq "$started"); do
	relay_tap <"$dir/result.$i"
done
sed -nE 's/^\t[A-Z]+\(PBFT_\w+, "([A-Z-]+)".*/\1/p' "$top/kmod/core/base/wire.c" | sort >"$dir/types"
awk '$1 + 0 { print $2 }' "$dir/proofs" | sort | diff "$dir/types" - >"$dir/missing"
ok $? "the table has a proof for each message type" "$dir/missing"
print_plan
[ "$tap_failed" -eq 0 ]
