#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# pbftd --metrics, and the alerts and the dashboard that use it.
# shellcheck source=selftests/user/lib.sh disable=SC2317 # functions are called by name
. "${0%/*}/../lib.sh"

PATH=$PATH:$bin/../tools
files=$USER_TEST/Documentation/monitoring
url=http://127.0.0.1:$port

get() { curl -s --noproxy '*' --max-time 60 "$@"; }
status_is() { wanted=$1 && shift && [ "$(get -o body -w '%{http_code}' "$@")" = "$wanted" ]; }
quietly() { "$@" >messages 2>&1 || ! sed 's/^/# /' messages; }

complete()
{
	kv 100 put a b && get -f "$url/metrics" >page && grep -q '^pbft_ops_total [1-9]' page &&
		[ "$(grep -c '^pbft_phase_seconds_count.* [1-9]' page)" = 4 ] &&
		[ "$(grep -c '^pbft_peer_delay_seconds{' page)" = 3 ]
}

all_exist()
{
	cat "$files/alerts.yml" "$files/grafana.json" "$USER_TEST/Documentation/operate/monitoring.rst" |
		grep -o 'pbft_[a-z_]*[a-z]\b' |
		grep -v '^pbft_cluster\|^pbft_\(etcd\|redis\|client\)_' | sort -u >used
	sed 's/^# TYPE //; s/[ {].*//' page | sort -u | comm -13 - used | sed 's/^/# no /' | grep . &&
		return 1
	[ -s used ]
}

# Each metric needs a text of its own. A counter without a row gets the text for a newer module's.
all_described()
{
	awk '$2 == "TYPE" { types++ }
	     $2 == "HELP" {
		helps++
		name = $3
		sub(/^# HELP [^ ]* */, "")
		if (NF < 2 || /newer module/ || seen[$0]++) { print "# " name ": " $0; bad = 1 }
	     }
	     END { exit bad || !types || helps != types }' page
}

all_provoked()
{
	sed -n 's/^ *- alert: //p' "$files/alerts.yml" | sort >rules
	sed -n 's/^\t*\(recorded_\)\{0,1\}fires \(Pbft[A-Za-z]*\).*/\2/p' \
		"$USER_TEST"/selftests/alerts/*.sh | sort -u >provoked
	[ -s rules ] && ! comm -23 rules provoked | sed 's/^/# nothing provokes /' | grep .
}

check "a test in selftests/alerts provokes each alert" all_provoked
new_cluster
start 0 --genesis --metrics "$port" --journal j0 --journal-size 16M
for i in 1 2 3; do start $i --genesis; done
check "the metrics page has operations, times of all phases, and all peers" within 120 complete
check "the metrics server listens on loopback only" \
	[ "$(ss -Hltn "sport = $port" | awk '{ print $4 }')" = "127.0.0.1:$port" ]
check "the alerts, dashboard and manual use only metrics that exist" all_exist
check "each metric has a HELP text of its own" all_described

get -H 'Accept: application/openmetrics-text; version=1.0.0' "$url/metrics" >open
if /usr/bin/python3 -c 'import prometheus_client' 2>/dev/null; then
	check "a strict parser accepts the page as OpenMetrics" /usr/bin/python3 -c '
from prometheus_client.openmetrics.parser import text_string_to_metric_families as parse
assert {f.name: f.type for f in parse(open("open").read())}["pbft_ops"] == "counter"'
else
	skip "OpenMetrics" "there is no python3-prometheus-client"
fi

python3 - "$files/grafana.json" >panels.yml <<'END'
import json, sys
rules = [{"record": f"panel{p['id']}{t['refId']}", "expr": t["expr"].replace("$__rate_interval", "1m")}
         for p in json.load(open(sys.argv[1]))["panels"] for t in p["targets"]]
json.dump({"groups": [{"name": "panels", "rules": rules}]}, sys.stdout)
END
ok $? "the dashboard is JSON"
if command -v promtool >/dev/null; then
	check "promtool accepts the metrics page" quietly promtool check metrics <page
	check "promtool accepts the alerts" quietly promtool check rules "$files/alerts.yml"
	check "promtool accepts the dashboard's queries" quietly promtool check rules panels.yml
else
	skip "promtool" "there is none: scripts/fetch-promtool"
fi

check "a path other than /metrics returns 404" status_is 404 "$url/"
check "a DELETE request returns 405" status_is 405 -X DELETE "$url/metrics"
python3 - "$port" <<'END'
import socket, sys, urllib.request

kept = [socket.create_connection(("127.0.0.1", int(sys.argv[1]))) for _ in range(100)]
for s, text in zip(kept[::-1], (b"GET /met", b"\0\xff\n\n", b"x" * 20000)):
    s.send(text)
assert b"400 Bad Request" in kept[-2].recv(100)
page = urllib.request.build_opener(urllib.request.ProxyHandler({}))
assert b"pbft_view" in page.open(f"http://127.0.0.1:{sys.argv[1]}/metrics").read()
END
ok $? "idle connections, garbage and oversized requests do not block the metrics server"
kill "$pid"
wait "$pid"
start 3 --metrics "$port"
wait "$pid"
check "pbftd reports a metrics port that is in use" grep -q "cannot listen on 127.0.0.1:$port" log.3

url=http://127.0.0.1:$((port + 1))
LD_PRELOAD=$bin/lacking-host.so NO_TEXT=no-text start 3 --metrics $((port + 1))
within 120 status_is 200 "$url/metrics" || bail "replica 3 serves no metrics"
touch no-text
check "without memory for the page, the daemon answers 503" status_is 503 "$url/metrics"
rm no-text
check "and serves the next page" status_is 200 "$url/metrics"
done_testing
