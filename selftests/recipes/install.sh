#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Follow install.rst, and then monitoring.rst.
# shellcheck source=selftests/recipes/lib.sh disable=SC2317,SC2119 # called by name; no options
. "${0%/*}/lib.sh"

skip_without etcdctl curl promtool
boot /nonexistent
follow start/install.rst
check_is "the gateway serves the value" "$(greeting)" hello
check_is "only the operator's bundle is left" "$(find . -name '*.bundle')" ./cluster/clients.bundle

ln -s "$USER_TEST/Documentation" .
mkdir /etc/prometheus
sed -n '/^    rule_files/,/^$/s/^    //p' Documentation/operate/monitoring.rst >/etc/prometheus/prometheus.yml
follow operate/monitoring.rst
grep -oE '\w+:[0-9]+' /etc/prometheus/prometheus.yml >targets || bail "the page has no targets"
while read -r target; do
	check "the target $target has metrics" curl -sSf -o metrics "http://$target/metrics"
done <targets
done_testing
