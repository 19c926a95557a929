# SPDX-License-Identifier: GPL-2.0
# Alerts for Prometheus. They assume one job per cluster, with a name that begins with "pbft".
# selftests/alerts provokes each of them, and a new rule needs such a test too.
groups:
  - name: pbft
    rules:
      # Each start of a replica resets its time since the last commit. The second condition holds
      # even if replicas keep restarting: none has got further than the cluster was before.
      - alert: PbftStandsStill
        expr: >
          min by (job) (pbft_since_commit_seconds - pbft_heartbeat_seconds) > 30
          or
          max by (job) (max_over_time(pbft_last_committed[30s]))
            == max by (job) (max_over_time(pbft_last_committed[10m] offset 30s))
            and max by (job) (max_over_time(pbft_heartbeat_seconds[30s])) <= 10
        labels: {severity: critical}
        annotations:
          summary: No replica of {{ $labels.job }} commits. Run pbftctl doctor.
          reason: Even an idle cluster commits at each heartbeat, so no client is served.
      - alert: PbftClusterDown
        expr: count by (job) (up{job=~"pbft.*"}) unless count by (job) (pbft_quorum)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No replica of {{ $labels.job }} can be scraped.
          reason: Either the cluster is down, or Prometheus is cut off from it.
      - alert: PbftNoFailureLeft
        expr: >
          sum by (job) (pbft_ready * pbft_weight)
            - max by (job) (pbft_ready * pbft_weight) < max by (job) (pbft_quorum)
          and sum by (job) (pbft_ready) < max by (job) (pbft_replicas)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: So few replicas of {{ $labels.job }} are ready that no more may fail or be restarted.
          reason: Clients notice nothing until the next failure, which stops the cluster.
      - alert: PbftReplicaNotReady
        expr: pbft_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready. Its page /readyz says why."
          reason: It runs, but the cluster cannot rely on it in a quorum.
      - alert: PbftReplicaStopped
        expr: pbft_stopped == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has stopped itself. pbftctl show says why."
          reason: It stays stopped until an operator restarts it.
      # increase() misses what was counted before the first scrape, hence the second condition. The
      # third is for a daemon or module that does not count by peer.
      - alert: PbftReplicaLies
        expr: >
          increase(pbft_peer_evidence_total[10m]) > 0
          or (pbft_peer_evidence_total > 0
            unless pbft_peer_evidence_total == last_over_time(pbft_peer_evidence_total[1h] offset 10m))
          or on (job, instance) increase(pbft_evidence_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $labels.instance }} has received a false {{ or $labels.kind "message" }} from
            {{ with $labels.peer }}replica {{ . }}{{ else }}a replica{{ end }}.
            Follow "A replica was broken into" in the manual (operate/break-in).
          reason: That replica is compromised, runs twice, or has a damaged state, unless the reporting one lies.
      - alert: PbftCrashLoop
        expr: changes(process_start_time_seconds{job=~"(pbft|etcd-gateway|redis-gateway).*"}[10m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps restarting. Its log says why."
          reason: Each start may end the other alerts about it before they fire.
      - alert: PbftDaemonDown
        expr: up{job=~"pbft.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          reason: Its daemon is absent or stuck, and no other alert can fire for it.
      - alert: PbftPeerSilent
        expr: pbft_peer_silence_seconds > 60
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} receives nothing from replica {{ $labels.peer }}."
          reason: A broken path stays hidden until a quorum needs it.
      - alert: PbftSettingsDiffer
        expr: pbft_settings_differ == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A peer of {{ $labels.instance }} has another cluster file.
          reason: Such a replica follows for one window, and then stalls.
      # Each restart of a replica explains one view change, because a primary hands its role over.
      - alert: PbftViewsChange
        expr: >
          max by (job) (increase(pbft_new_views_total[10m]))
            - sum by (job) (resets(pbft_batches_total[10m])) > 6
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} changes views often."
          reason: Clients wait during each change. Timeout may be too short for the load.
      - alert: PbftClocksApart
        expr: abs(pbft_peer_clock_ahead_seconds) - pbft_peer_delay_seconds > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clocks of {{ $labels.instance }} and replica {{ $labels.peer }} differ.
          reason: A replica votes for no operation once its clock is off by ClockSkew.
      - alert: PbftDiskSlow
        expr: histogram_quantile(0.9, rate(pbft_phase_seconds_bucket{phase="flush"}[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The journal of {{ $labels.instance }} is slow.
          reason: Each operation waits for one flush on a quorum of disks.
      - alert: PbftDiskFills
        expr: predict_linear(pbft_disk_free_bytes[1h], 6 * 3600) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within six hours.
          reason: A daemon exits when its disk is full, and all replicas store the same data.
      - alert: PbftDatabaseFull
        expr: max by (job) (pbft_state_bytes / pbft_state_limit_bytes) > 0.8
        labels: {severity: warning}
        annotations:
          summary: The database of {{ $labels.job }} is nearly full.
          reason: Writes are refused at the limit. With mvcc, pbft-kv compact frees space.
  # Both kinds of gateway compare the replies that they receive.
  - name: pbft-clients
    rules:
      - alert: PbftReplicaForges
        expr: >
          increase(pbft_client_wrong_replies_total[10m]) > 0
          or (pbft_client_wrong_replies_total > 0 unless pbft_client_wrong_replies_total
            == last_over_time(pbft_client_wrong_replies_total[1h] offset 10m))
        labels: {severity: critical}
        annotations:
          summary: >-
            Replica {{ $labels.replica }} ({{ $labels.machine }}) has sent wrong replies to {{ $labels.instance }}.
            Follow "A replica was broken into" in the manual (operate/break-in).
          reason: It is compromised or has a damaged state. Results stay right only while no more replicas fail than the cluster tolerates.
      - alert: PbftReplicaIncomparable
        expr: pbft_client_incomparable == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot check the replies of replica {{ $labels.replica }} ({{ $labels.machine }})."
          reason: That replica lags all the time, or pretends to in order to hide wrong replies.
  # The gateways have a job of their own, with a name that begins with "etcd-gateway".
  - name: pbft-etcd
    rules:
      - alert: PbftEtcdDown
        expr: up{job=~"etcd-gateway.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The gateway {{ $labels.instance }} does not answer.
          reason: The applications of its machine usually have no other.
      - alert: PbftEtcdNoQuorum
        expr: pbft_etcd_cluster_up == 0 and pbft_etcd_key_refused == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster does not serve the gateway {{ $labels.instance }}.
          reason: All its calls fail. Its page /health names the silent replicas.
      - alert: PbftEtcdKeyRefused
        expr: pbft_etcd_key_refused == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The replicas refuse or ignore the key of the gateway {{ $labels.instance }}.
          reason: The key is revoked or replaced, or a firewall drops UDP.
      - alert: PbftEtcdStoreFull
        expr: max by (job) (pbft_etcd_store_full) == 1
        labels: {severity: critical}
        annotations:
          summary: The store behind {{ $labels.job }} is full.
          reason: Writes fail until --map-size is raised, or a lower Retain has freed space.
      - alert: PbftEtcdCertificateExpires
        expr: pbft_etcd_tls_certificate_expiry_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: The certificate of the gateway {{ $labels.instance }} expires within a week.
          reason: No client can connect afterwards. Replacing the files needs no restart.
      - alert: PbftEtcdDropsClients
        expr: increase(pbft_etcd_connections_refused_total[10m]) + increase(pbft_etcd_connections_evicted_total[10m]) + increase(pbft_etcd_calls_evicted_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The gateway {{ $labels.instance }} is at a limit.
          reason: Its log names the clients and the limit.
      - alert: PbftEtcdSlow
        expr: histogram_quantile(0.99, rate(pbft_etcd_request_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Calls of the gateway {{ $labels.instance }} take more than a second.
          reason: Applications may lose their leases and locks.
  # The name of these gateways' job begins with "redis-gateway".
  - name: pbft-redis
    rules:
      - alert: PbftRedisDown
        expr: up{job=~"redis-gateway.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The gateway {{ $labels.instance }} does not answer.
          reason: The applications of its machine usually have no other.
      - alert: PbftRedisNoQuorum
        expr: pbft_redis_cluster_up == 0 and pbft_redis_key_refused == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster does not serve the gateway {{ $labels.instance }}.
          reason: All its commands fail. Its page /health names the silent replicas.
      - alert: PbftRedisKeyRefused
        expr: pbft_redis_key_refused == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The replicas refuse or ignore the key of the gateway {{ $labels.instance }}.
          reason: The key is revoked or replaced, or a firewall drops UDP.
      - alert: PbftRedisDropsClients
        expr: increase(pbft_redis_connections_refused_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The gateway {{ $labels.instance }} is at its limit of connections.
          reason: Its log names the clients that it has refused.
      - alert: PbftRedisSlow
        expr: histogram_quantile(0.99, rate(pbft_redis_request_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Commands of the gateway {{ $labels.instance }} take more than a second.
          reason: Applications may time out.
