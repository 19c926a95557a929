#!/bin/sh
# SPDX-License-Identifier: GPL-2.0
# Situations that would take hours or many machines, as recorded series with the real durations.
# shellcheck source=selftests/alerts/lib.sh disable=SC2119,SC2317 # no options; called by name
. "${0%/*}/lib.sh"

# series METRIC LABELS VALUES [INSTANCE...]: add a series of the job pbft, with a value for every 15 s
series()
{
	metric=$1 labels=$2 values=$3
	shift 3
	for instance in "${@:-0}"; do
		echo "      - {series: '$metric{job=\"pbft\",instance=\"$instance\",$labels}', values: '$values'}"
	done >>series.yml
}

# expect ALERT TIME COUNT: check how many such alerts fire at this time, and forget the series
expect()
{
	cat - series.yml >test.yml <<END
rule_files: [$rules]
evaluation_interval: 15s
tests:
  - interval: 15s
    promql_expr_test:
      - expr: count(ALERTS{alertname="$1",alertstate="firing"}) or vector(0)
        eval_time: $2
        exp_samples: [{labels: '{}', value: $3}]
    input_series:
END
	rm series.yml
	promtool test rules test.yml
}

recorded_fires() { check "$1 fires if $3" expect "$1" "$2" 1; }
stays_silent() { check "$1 is silent if $3" expect "$1" "$2" 0; }

# voters REPLICAS QUORUM INSTANCE...: these replicas of weight 1 are ready
voters()
{
	replicas=$1 quorum=$2
	shift 2
	series pbft_replicas '' "${replicas}x40" "$@"
	series pbft_quorum '' "${quorum}x40" "$@"
	series pbft_weight '' 1x40 "$@"
	series pbft_ready '' 1x40 "$@"
}

tap_log=$dir/output

series pbft_disk_free_bytes '' 10000000000-10000000x480
recorded_fires PbftDiskFills 90m "2.4 GB of 10 are taken in each hour"
series pbft_disk_free_bytes '' 10000000000-100000x480
stays_silent PbftDiskFills 90m "24 MB are taken in each hour"

series pbft_client_incomparable 'replica="2"' '1x30 0 1x40'
stays_silent PbftReplicaIncomparable 15m "a replica's replies can be compared now and then"

series pbft_client_wrong_replies_total 'replica="2"' '_x10 3x200'
recorded_fires PbftReplicaForges 5m "the wrong replies precede the first scrape"
series pbft_client_wrong_replies_total 'replica="2"' '0x10 3 3 0x200'
recorded_fires PbftReplicaForges 9m "the gateway has restarted since"
series pbft_peer_evidence_total 'peer="2"' '_x10 3x200'
recorded_fires PbftReplicaLies 5m "the evidence precedes the first scrape"
series pbft_peer_evidence_total 'peer="2"' '3x80 stale _x7 3x80'
stays_silent PbftReplicaLies 31m "a daemon returns to a kernel replica with old evidence"
series pbft_evidence_total '' '0x10 1x10'
recorded_fires PbftReplicaLies 5m "a replica of an older release has evidence"

series pbft_last_committed '' '0+30x10 300 290 300 290 300 290 300' 0 1 2 3
series pbft_since_commit_seconds '' 1x20 0 1 2 3
series pbft_heartbeat_seconds '' 0.5x20 0 1 2 3
recorded_fires PbftStandsStill 4m "all replicas keep restarting"
series pbft_last_committed '' '1000+30x10 0+30x10' 0 1 2 3
series pbft_heartbeat_seconds '' 0.5x20 0 1 2 3
stays_silent PbftStandsStill 4m "the cluster was restored from an old backup"
series pbft_last_committed '' 7x20 0 1 2 3
series pbft_since_commit_seconds '' 0+15x20 0 1 2 3
series pbft_heartbeat_seconds '' 300x20 0 1 2 3
stays_silent PbftStandsStill 4m "Heartbeat is five minutes"

voters 4 3 0 1 2 3
stays_silent PbftNoFailureLeft 9m "all four replicas are ready"
voters 4 3 0 1 2
recorded_fires PbftNoFailureLeft 9m "only three replicas are ready"
voters 1 1 0
stays_silent PbftNoFailureLeft 9m "the cluster has only one replica"
voters 7 5 0 1 2 3 4 5
stays_silent PbftNoFailureLeft 9m "six of seven replicas vote"
voters 6 5 0 1 2 3
series pbft_weight '' 2x40 4
series pbft_ready '' 1x40 4
recorded_fires PbftNoFailureLeft 9m "the quorum needs a replica of weight 2"

series pbft_new_views_total '' 0+1x10
series pbft_batches_total '' '100x4 0+1x5' 0 1 2 3 4 5 6 7 8 9
stays_silent PbftViewsChange 150s "each of ten replicas hands over and restarts"
done_testing
