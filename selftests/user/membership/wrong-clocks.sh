#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# All clocks are a year ahead for a moment. Afterwards everything that expires works as before.
# shellcheck source=selftests/user/lib.sh disable=SC2119,SC2317
. "${0%/*}/../lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

set_clocks() { printf '%-20s' "$1" 1<>ahead; }
redis() { redis-cli -s socket "$@"; }
is_gone() { [ -z "$(redis get "$1")" ]; }
is_on_time() { redis incr n >out && [ "$(redis time | head -n 1)" -le "$(($(date +%s) + 3600))" ]; }
is_ahead()
{
	app put during 1 && ctl show "$(db 0)" --json &&
		[ "$(sed -n 's/.*"time": *\([0-9]\{10\}\).*/\1/p' out)" -gt "$(($(date +%s) + 3600))" ]
}
start_redis()
{
	: >log.redis
	pbft-redis -c app/cluster.conf -k app/client.key -l ./socket 2>log.redis &
	echo $! >pid.redis
	pids="$pids $!"
	logs redis listening || bail "pbft-redis does not start"
}
expires()
{
	redis set "$1" 1 px 500 >out && grep -q OK out && within 120 is_gone "$1"
}

skip_without redis-cli
set_clocks 0
for program in pbftd pbftctl; do
	mkdir -p shifted
	printf '#!/bin/sh\nLD_PRELOAD=%s CLOCK_AHEAD=%s exec %s "$@"\n' "$wrong_clock" "$dir/ahead" \
		"$bin/$program" >shifted/$program
	chmod +x shifted/$program
done
PATH=$dir/shifted:$PATH
join_all --service redis
within 120 has_version "$top_version" || bail "the cluster does not reach version $top_version"
start_redis
set_clocks 31536000
within 120 is_ahead || bail "the agreed time does not follow the clocks"
set_clocks 0
check "the cluster answers after the clocks are corrected" app put after 1

check "TIME follows the clocks" within 120 is_on_time
check "a key of Redis expires" expires first
ctl doctor m0 --time 1
check "doctor reports the agreed time" grep -q 'agreed time is .* ahead' out
check "ClockSkew can be lowered" agree set ClockSkew=9s
{ votes 0 1 2 3 && ctl snapshot save m0 saved; } || bail "no snapshot: $(cat err)"

stop redis
restore saved
votes 0 1 2 3 || bail "the restored cluster does not begin: $(cat err)"
start_redis
check "a key expires after a restore too" expires second
kill -9 "$(cat pid.3)"
ctl invite "$(machine 4)" --replace 3 && join_machine 4 && votes 4
ok $? "a dead machine is replaced" err
done_testing
