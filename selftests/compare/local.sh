#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbft-compare with --via: its arguments, its checks, its results, and each way in which it can end.
# shellcheck disable=SC2086,SC2317 # $four is a list; check calls the functions

# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/compare/lib.sh
. "$USER_TEST/selftests/compare/lib.sh"

cat >via <<END
#!/bin/sh
export MACHINE=\$1 PATH='$machine_path'
echo \$\$ >via.\$1
case \$1 in
refusing) printf 'go \033[2Jaway\n' >&2; exit 255 ;;
silent) exec sleep 600 ;;
endless) exec yes ;;
esac
echo 'Welcome!'
cat | { sh; kill 0; }
END
chmod +x via
# The user's own login, which is no machine's address.
export SSH_CONNECTION='127.0.0.9 40000 127.0.0.9 22'
four='--via ./via a=127.0.0.1 b=127.0.0.2 c=127.0.0.3 me@127.0.0.4'

# ---- arguments
refuses()
{
	cause=$1
	shift
	check "refuses $*" exits 2 "$cause" compare $four "$@"
}

check "refuses three machines" exits 2 'needs 4 to 64 machines' compare --via ./via a b c
refuses 'named twice' a
refuses "not a machine's name" 'e;id'
refuses "not a machine's name" --client=-oProxyCommand
refuses 'without a port' e=127.0.0.5:7
refuses 'from 1 to 1000' --rounds 0
refuses 'from 1 to 1000;' --r 0
refuses 'from 1 to 10000000' --rate 0
refuses 'from 0 to 1s' --spin 2s
refuses 'named twice' --spin 1ms --seconds 1m30s --timeout '0.01 d' a
refuses 'from 1 to 256' --clients 1,,2
refuses 'not a time' --seconds nan
refuses 'not a size' --journal-size 1e999
refuses 'not put, get or miss' --workloads put,scan
refuses '4 means 4 KB' --workloads 4096/0
refuses 'not a size from 32B' --workloads put:1B
refuses 'from 1 to 1000;' --rate 10%,0%
refuses '"none" is not a directory' --output none/data
refuses 'goes only with --output and --plot' --from .
refuses 'no closing quotation' --via "'"
refuses '"none" is not a directory' --plot none/plot.svg
refuses 'absolute path' --dir here
check "and has reached no machine" test ! -e via.a

# ---- checks
check "names a command that is missing" exits 1 'cannot run ./none' compare $four --via ./none
check "gives up on a silent machine" exits 1 'silent: \(no answer for 1 s\|its shell\)' \
	compare --via ./via --clean -t 1 silent
check "names a directory that is missing" exits 1 'b: .*/none is not a directory' \
	compare $four --dir "$dir/none"
python3 -c "import socket, time
s = socket.create_server(('127.0.0.1', $port + 3)); open('bound', 'w'); time.sleep(600)" &
pids="$pids $!"
within 120 test -e bound
touch no-module.c && touch -d @1 "$disk"
check "fails if a check does" exits 1 'no machine has been changed' \
	compare $four refusing endless twin=127.0.0.2 --port $((port + 2)) --journal-size 1024G
for cause in 'c: the module pbft is not installed' "a: port $((port + 3)) is in use" \
	'twin: 127.0.0.2 is also the address of b' 'endless: .* prints without end' \
	'refusing: .*status 255.*go .x1b.2Jaway'; do
	check "and reports each problem: $cause" grep -q "$cause" err
done
if [ "$(df --output=avail -BT "$disk" | tr -cd 0-9)" -le 2 ]; then
	check "and the lack of space" grep -q 'MiB free, and needs' err
else
	skip "and the lack of space" "this disk has room for the largest journals"
fi
check_is "and has made no file, not even for a while" "$(stat -c %Y "$disk")" 1
rm no-module.c
check "passes on why init refuses a setting" exits 1 'pbftctl init: --set Foo=1: unknown key' \
	compare $four --set Foo=1
check "and why a replica does not start" exits 1 'replica has ended.*journal is too small' \
	compare $four --set BatchBytes=262144
check "and leaves nothing" nothing_left

# ---- results
check "compares, with the clients on a machine of their own" exits 0 'clusters are removed' \
	compare $four --client e --rounds 2 --clients 1,65 --workloads put,miss --plot plot.svg \
	-o data
check_is "the kinds take turns, also at going first" \
	"$(sed -n 's/.*run .* of 24: .*, \(.\).*/\1/p' err | tr -d '\n')" kukukukukukuukukukukukuk
check_is "each load has three figures, with intervals" \
	"$(grep -Ec '^  (put|get of a new key), (1|65) clients?( +[0-9.]+ \(([0-9.-]+|wide)\)){2}' out)" 12
check_is "each workload has two latencies at one rate" "$(sed '/^processor us/,$d' out |
	grep -Ec '^  (put|get of a new key), [0-9]+ a second( +[0-9.]+ \(([0-9.-]+|wide)\)){2}')" 4
check_is "and its processor time" "$(sed '1,/^processor us/d' out |
	grep -Ec '^  (put|get of a new key), [0-9]+ a second( +[0-9.]+( \(([0-9.-]+|wide)\))?){2}')" 2
check "several processes share the clients" grep -q -e '--clients 1[0-9][2-9]-165 ' arguments
check_is "neither kind polls" \
	"$(grep -e '^-i.*--spin 0 ' -e '^--userspace.*--busy-poll 0 ' arguments | tail -n 8 | cut -c 2 |
		sort | tr -d '\n')" ----iiii
check "and the report says so" grep -q 'both kinds sleep without polling' out
check_is "each machine has its round trip and flush" "$(grep -Ec '^  [abc] +[0-9.]*[1-9]' out)" 6
check "the shared kernel is pointed out" grep -q 'share a kernel' out
check_is "the plot has two curves for each load" "$(grep -c 'stroke-width="2"' plot.svg)" 8
check "nothing is left" nothing_left

# holds DIRECTORY EXPRESSION: the expression of Python must be true of that directory's JSON
holds() { python3 -c "import json; globals().update(json.load(open('$1/results.json'))); assert $2"; }

check "the data have each run, with all its operations in its histogram" holds data \
	'complete and [sum(n for _, n in x["histogram_us"]) for x in runs] == [20] * 24'
check "and the round trips" holds data 'len(probes) == 16 and all(x["round_trip_us"] for x in probes)'
check "and the kernel, the release, the processor and the disk of each machine" holds data \
	"[(x['linux'], x['release'], x['file_system'].split()[0], bool(x['processor'] and x['disk']))
	for x in machines] == [('$(uname -r)', '$("$bin/pbftd" --version | cut -d ' ' -f 2-)',
	'$(df --output=fstype "$disk" | tail -n 1)', True)] * 5"
check "and the settings, also those of init" holds data \
	'[setting["cluster"][x] for x in ("Window", "Encrypt")] == ["16", "yes"]'
mv out measured && mkdir again && cp data/results.json only.json
"$bin/pbft-compare" --from only.json -o again >out
ok $? "the JSON alone gives the tables again"
check "and they are the same" cmp measured out
check "as are the picture and all other files" diff -r data again
check "--plot has drawn that picture too" cmp plot.svg again/latency.svg
refuses 'results of another comparison' -o data
head -c 2000 only.json >cut.json
check "damaged data are refused" exits 2 'cannot use cut.json' "$bin/pbft-compare" --from cut.json

check "a plot that cannot be written has status 4" exits 4 'cannot write /dev/full' \
	compare $four --plot /dev/full --spin 7 --rate 123,456 --workloads 4/0,0/4,get:2 -o sizes
check_is "--spin reaches both kinds" "$(grep -Ec -e '--(spin|busy-poll) 7 ' arguments)" 8
check "and is printed" grep -q 'both kinds poll for up to 7 us' out
check_is "--rate reaches both kinds" "$(grep -c -e '--rate 123.000' arguments)" 6
check_is "as do the sizes" "$(grep -o -e '-w 4096/0 ' -e '-w 0/4096 ' -e '--value-size 2048 ' arguments |
	LC_ALL=C sort | uniq -c | xargs)" '2 --value-size 2048 6 -w 0/4096 6 -w 4096/0'
check "which the data name in bytes" holds sizes \
	'{(x["request_bytes"], x["reply_bytes"]) for x in runs} == {(4096, 0), (0, 4096), (0, 2048)}'
check "and the tables are printed all the same" grep -q '^median latency' out
check "the clients' machine is not in the processor time" grep -q 'mean of a, b, c\.$' out

# ---- other ends
# The second load would take minutes.
begin $four --clients 2 --ops 600 --rate 1 -o interrupted
within 600 grep -q 'run 3 of' err || bail "the first load does not end"
check "--clean succeeds beside a comparison" "$bin/pbft-compare" $four --dir "$disk" --clean
check_is "and leaves its files alone" "$(find "$disk" -name kernel.pid | wc -l)" 4
kill -INT "$pid"
check "an interrupt ends it" ends 130 'clusters are removed'
check "and leaves nothing" nothing_left
check "but the tables of what it has measured" grep -q '^  repeated get, 2 clients' out
check "and the data, with the reason" holds interrupted \
	'not complete and len(runs) == 2 and notes[-1].endswith("interrupted")'

begin $four --ops 600 --rate 1 -o killed
within 600 grep -q 'run 3 of' err || bail "the first load does not end"
kill -KILL "$pid"
check "the machines clean up if pbft-compare is killed" within 120 nothing_left
"$bin/pbft-compare" --from killed >out
check "and its data so far can be used" grep -q '(ended early)' out

begin $four
kill -KILL "-$(cat via.b)"
check "a lost connection ends it" ends 1 'b: the \(connection is lost\|machine has ended\)'
check "and that machine cleans up too" within 120 nothing_left

: >arguments
begin $four
within 120 grep -q -e '--ops 1000000000' arguments || bail "the clients do not start"
set -- "$disk"/*/bench.1
set -- "${1%/*}"
check "the clients' timers have no slack, which would count as latency" \
	within 120 grep -qx 1 "/proc/$(cat "$1/bench.1.pid")/timerslack_ns"
kill -KILL "${1##*.}"
check "a machine whose agent is killed is named" ends 1 'has not confirmed the removal'
check "and still has its replicas" kill -0 "$(cat "$1/kernel.pid")"
mkdir "$disk/pbft-compare.mine"
check "--clean finds them and its clients" exits 0 'a: removed' compare --via ./via --clean a
check "and spares other directories" rmdir "$disk/pbft-compare.mine"
check "and leaves nothing" nothing_left

# The agent alone, because a short timeout would let a whole comparison fail on a busy host.
mkfifo requests && exec 3<>requests && printf 'make_home %s\0' "$dir" >&3
PATH=$machine_path bash "$USER_TEST/userspace/python/pbft_compare/agent.sh" '|' 1 '' <&3 >out
check_is "a machine cleans up if its connection falls silent" \
	"$(cat out; find . -name 'pbft-compare.*')" '| 0  || 0  || end0  |'
done_testing
