# shellcheck shell=sh disable=SC2154 # user/lib.sh sets the variables
# SPDX-License-Identifier: GPL-2.0
# The library of the tests that run Prometheus with Documentation/monitoring/alerts.yml beside a
# cluster. Replica I has its metrics at 127.0.1.(I + 1), and the gateway at 127.0.2.1.

# shellcheck source=selftests/user/lib.sh
. "${0%/*}/../user/lib.sh"
# shellcheck source=selftests/user/libjoined.sh
. "$USER_TEST/selftests/user/libjoined.sh"

need prometheus promtool curl python3
rules=$USER_TEST/Documentation/monitoring/alerts.yml
prometheus=127.0.3.1:$port gateway_pages=127.0.2.1:$port
tap_longest_pause=50
# These two report on the disk of the machine that runs the test.
ignored='PbftDiskFills|PbftDiskSlow'

get() { curl -s --noproxy '*' -m 60 "$@"; }
pages() { echo "127.0.1.$(($1 + 1)):$port"; }

# on I: the matcher for the metrics and alerts of replica I
on() { echo "instance=\"$(pages "$1")\""; }

# serve I [OPTION...]: start machine I with metrics, and let it join first if it has not
serve()
{
	[ -f "command.$1" ] || pbftctl join "$(bundle "$1")" --userspace --dir "m$1" >"command.$1" ||
		bail "machine $1 cannot join"
	run "$@" --metrics "$(pages "$1")"
}

# serve_as PROGRAM I: restart machine I with this daemon
serve_as()
{
	stop "$2"
	sed -i "s/^[a-z-]*pbftd /$1 /" "command.$2"
	serve "$2"
	votes "$2" || bail "machine $2 does not vote: $(tail -n 1 "log.$2")"
}

# gateway etcd|redis [OPTION...]: start it at the socket ./socket, with the key $key, and with room
# for $files descriptors
gateway()
{
	kind=$1
	shift
	: >log.gateway
	prlimit --nofile="${files:-1024}" "$bin/pbft-$kind" -c app/cluster.conf -k "${key:-app/client.key}" \
		-l ./socket --listen-metrics "$gateway_pages" "$@" 2>log.gateway &
	echo $! >pid.gateway
	pids="$pids $!"
	logs gateway listening || bail "pbft-$kind does not start: $(cat log.gateway)"
}

# own_key: register the client 101, and set $key to its key
own_key()
{
	key=own.key
	pbftctl genkey $key >out
	agree client 101 "$(pbftctl pubkey $key)" || bail "$(cat err)"
	cp cluster/cluster.conf app
}

post() { get --unix-socket socket -d "$2" "http://a/v3/$1"; }
redis() { redis-cli -s socket "$@"; }

# crowd REQUEST: hold a hundred connections to the gateway, each of which sends this request
crowd()
{
	python3 - "$1" <<'END'
import contextlib, socket, sys

held = [socket.socket(socket.AF_UNIX) for _ in range(100)]
for s in held:
    with contextlib.suppress(OSError):
        s.connect("socket")
        s.sendall(sys.argv[1].encode() + b"\r\n\r\n")
        s.recv(1000)
END
}

# Divide each duration in the rules by 20, but keep five seconds, which are ten scrapes.
shorten_rules()
{
	python3 - "$rules" >short.yml <<'END' || bail "the rules cannot be shortened"
import re, sys

def shorter(match):
    seconds = int(match[2]) * {"s": 1, "m": 60, "h": 3600}[match[3]]
    return f"{match[1]}{max(seconds // 20, 5)}s"

print(re.sub(r"(\[|offset |for: )(\d+)([smh])\b", shorter, open(sys.argv[1]).read()))
END
	rules=$dir/short.yml
}

# monitor MACHINES [etcd|redis]: start Prometheus with $rules, configured as in the manual
monitor()
{
	cat >prometheus.yml <<END
global: {scrape_interval: 500ms, evaluation_interval: 500ms}
rule_files: [$rules]
scrape_configs:
  - job_name: pbft
    static_configs: [{targets: [$(seq -s , -f "\"127.0.1.%g:$port\"" "$1")]}]
END
	[ -z "${2-}" ] || cat >>prometheus.yml <<END
  - job_name: $2-gateway
    static_configs: [{targets: ["$gateway_pages"]}]
END
	prometheus --config.file prometheus.yml --storage.tsdb.path tsdb \
		--web.listen-address "$prometheus" >log.prometheus 2>&1 &
	pids="$pids $!"
	within 120 holds 'sum(pbft_ready) == 4 and on() min(up) == 1' ||
		bail "Prometheus does not see the cluster: $(tail -n 1 log.prometheus)"
}

query() { get "http://$prometheus/api/v1/query" --data-urlencode "query=$1" >answer; }
holds() { query "$1" && grep -q '"metric"' answer; }
is_empty() { query "$1" && grep -q '"result":\[\]' answer; }

# never MATCHERS: succeed if no such alert has ever been pending or firing, and otherwise print it
never() { is_empty "count_over_time(ALERTS{$1}[1h])" || ! diag "$(cat answer)"; }

# provoked ALERT MATCHERS [COMMAND...]: run the command, and succeed if the alert fires
provoked()
{
	expression="ALERTS{alertname=\"$1\",alertstate=\"firing\",$2}"
	shift 2
	"$@" >provocation 2>&1
	holds "$expression"
}

# fires ALERT FAULT [MATCHERS [COMMAND...]]: the test that the alert fires. The command is repeated
# until then.
fires()
{
	alert=$1 fault=$2 matchers=${3-}
	shift $(($# < 3 ? 2 : 3))
	check "$alert fires if $fault" within 180 provoked "$alert" "$matchers" "$@"
}

# ends ALERT: the test that the alert is no longer pending or firing
ends() { check "$1 ends with its fault" within 180 is_empty "ALERTS{alertname=\"$1\"}"; }

# silent ALERT...: the test that these alerts have not fired yet, so that a fault is their cause
silent()
{
	check "without a fault, these have not fired: $*" \
		never "alertname=~\"$(echo "$*" | tr ' ' '|')\",alertstate=\"firing\""
}

# Has Prometheus scraped all targets, and evaluated the rules, since the time $1?
is_current() { holds "min(timestamp(up)) > $1 + 2"; }

# calm: succeed if no alert has ever fired, and none but those in $ignored remains pending
calm()
{
	within 120 is_current "$(date +%s)" && within 50 is_empty "ALERTS{alertname!~\"$ignored\"}" &&
		never 'alertstate="firing"' || ! diag "$(cat answer)"
}

# says TEXT: succeed if the summary of a present alert matches
says() { get "http://$prometheus/api/v1/alerts" | grep -q "\"summary\":\"[^}]*$1"; }

# slowly COMMAND...: run the command while the replicas 2 and 3, and so the cluster, pause for 1.5 s
slowly()
{
	kill -STOP "$(cat pid.2)" "$(cat pid.3)"
	"$@" &
	sleep 1.5
	kill -CONT "$(cat pid.2)" "$(cat pid.3)"
	wait $!
}
