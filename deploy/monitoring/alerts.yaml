# Alert rules for Prometheus: load them with `rule_files`. `page` needs a person now, `ticket` within some days.
# What to do about each is in docs/guide/observability.md#monitoring-and-alerts.
# Each cluster needs a job of its own. With "kvorum" in the job's name, members are missed even if Prometheus has never reached them.
groups:
  - name: kvorum
    rules:
      # All other rules need a member that answers. The second half also finds targets that service discovery has dropped.
      - alert: KvorumClusterDown
        expr: >-
          max by (job) (up{job=~"(?i).*kvorum.*"}) == 0
          or (count by (job) (last_over_time(kvorum_build_info[1d])) unless count by (job) (kvorum_build_info))
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "No node of {{ $labels.job }} is responding"
      - alert: KvorumNotMonitored
        expr: absent(up{job=~"(?i).*kvorum.*"}) and absent(kvorum_build_info)
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "Prometheus has no Kvorum nodes to scrape"
      - alert: KvorumMemberNotMonitored
        expr: >-
          (up{job=~"(?i).*kvorum.*"} == 0 or (up == 0 and on (job, instance) last_over_time(kvorum_build_info[1d])))
          and on (job) max by (job) (kvorum_members{status="down"}) == 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}, although no node is down"
      - alert: KvorumMemberDown
        expr: max by (job) (kvorum_members{status="down"}) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $value }} node(s) of {{ $labels.job }} are down"
          description: "The logs of the other nodes show which node is down, and since when. `kvorum risk` shows what could be lost."
      # Most nodes find it slow most of the time. So neither a short pause nor the bad line of one observer fires this.
      - alert: KvorumMemberSlow
        expr: avg by (job, member) (avg_over_time(kvorum_member_slow[10m])) > 0.5
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Node {{ $labels.member }} of {{ $labels.job }} responds much later than the others"
          description: "Requests avoid it where they can, and no data is at risk. Check its CPU, swap, disk and network."
      - alert: KvorumRequestsFail
        expr: >-
          sum by (job, instance) (rate(kvorum_requests_total{result=~"quorum-not-met|overloaded|storage-full|storage-failed|clock-skew|internal"}[5m]))
          / sum by (job, instance) (rate(kvorum_requests_total[5m])) > 0.01
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests at {{ $labels.instance }} fail"
      - alert: KvorumRequestsSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(kvorum_request_seconds_bucket{op=~"get|put|patch|delete"}[5m]))) > 0.5
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The p99 latency of {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "The log has a line for each slow request, with the replicas that were contacted and when each responded."
      - alert: KvorumMemoryShort
        expr: kvorum_memory_short > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is close to its memory limit, and may refuse large requests"
          description: "`kvorum status` shows where its memory goes. Give it more memory, lower its --memory, or add nodes."
      - alert: KvorumDiskNearlyFull
        expr: kvorum_disk_bytes{space="free"} / ignoring (space) kvorum_disk_bytes{space="size"} < 0.15
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the disk of {{ $labels.instance }} is free"
      - alert: KvorumDiskStandsStill
        expr: kvorum_disk_stalled_seconds > 5
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "The disk of {{ $labels.instance }} has written nothing for {{ $value | humanizeDuration }}"
      # A node finds damage when it starts, before Prometheus has seen its counters at 0. increase() misses that.
      - alert: KvorumRecordsLost
        expr: >-
          increase(kvorum_lost_records_total[1h]) > 0 or increase(kvorum_hints_lost_total[1h]) > 0
          or (kvorum_lost_records_total > 0 unless kvorum_lost_records_total offset 1h)
          or (kvorum_hints_lost_total > 0 unless kvorum_hints_lost_total offset 1h)
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has lost damaged records that no other node had"
          description: "Restore them from a backup."
      - alert: KvorumRecordsDamaged
        expr: >-
          increase(kvorum_damaged_records_total[1h]) > 0 or increase(kvorum_store_damaged_records_total[1h]) > 0
          or (kvorum_damaged_records_total > 0 unless kvorum_damaged_records_total offset 1h)
          or (kvorum_store_damaged_records_total > 0 unless kvorum_store_damaged_records_total offset 1h)
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has found damaged records"
          description: "They are repaired from the other nodes. Replace the disk if it happens again."
      - alert: KvorumFaults
        expr: increase(kvorum_faults_total[10m]) > 0 or (kvorum_faults_total > 0 unless kvorum_faults_total offset 10m)
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} reports faults of the kind {{ $labels.kind }}"
          description: "The log has a line for each, with its id."
      - alert: KvorumClockWrong
        expr: abs(kvorum_clock_ahead_seconds) > 0.5
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the cluster's time by {{ $value | humanizeDuration }}"
          description: "With only two nodes up, the other clock may be the wrong one. See kvorum risk."
      - alert: KvorumCertificateExpires
        expr: kvorum_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The certificate of {{ $labels.instance }}, or of its certificate authority, expires within 30 days"
          description: "After that, new connections to the node fail. `kvorum risk` names the file and the time left."
      - alert: KvorumNotSettled
        expr: min by (job) (kvorum_settled) == 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "Partitions of {{ $labels.job }} have been moving for an hour"
          description: "`kvorum status` shows the transfers."
      - alert: KvorumHintsWait
        expr: kvorum_hints_oldest_seconds > 3600 or increase(kvorum_hints_refused_total[10m]) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} holds hints for a node that is not accepting them"
      - alert: KvorumJournalShort
        expr: kvorum_journal_kept_seconds < 600
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} keeps deduplication records for {{ $value | humanizeDuration }} instead of ten minutes"
          description: "A late retry may fail or run twice. `kvorum risk` shows whether its disk is too small."
      - alert: KvorumTombstonesWait
        expr: (time() - kvorum_tombstone_oldest_timestamp_seconds > 604800) and kvorum_tombstone_oldest_timestamp_seconds > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has not been able to remove a deleted key for a week"
          description: "All replicas must be up to remove a tombstone. `kvorum risk` shows which one is missing."
      - alert: KvorumVersionsDiffer
        expr: count by (job) (count by (job, version) (kvorum_build_info)) > 1
        for: 1d
        labels: { severity: ticket }
        annotations:
          summary: "Nodes of {{ $labels.job }} have run different versions for a day"
      # A member that is cut off reports a lag that the link does not have. Leave out sites that are often away: {link!~"till.*"}.
      - alert: KvorumLinkLags
        expr: min by (job, link) (kvorum_link_lag_seconds) > 600
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The link {{ $labels.link }} of {{ $labels.job }} lags by {{ $value | humanizeDuration }}"
          description: "Recent writes may exist at only one site, and tombstones cannot be removed. `kvorum link list` shows why."
      - alert: KvorumLinkStuck
        expr: max by (job, link) (kvorum_link_state{state=~"blocked|diverged"} or kvorum_link_failed_keys) > 0
        for: 10m
        labels: { severity: page }
        annotations:
          summary: "The link {{ $labels.link }} of {{ $labels.job }} has stopped, or some of its keys are not being replicated"
          description: "`kvorum link list` shows why, and what to do."
      # A member that is cut off does not hear how far the workers have got, so these take the median of the members.
      - alert: KvorumSubscriptionLags
        expr: quantile by (job, bucket, subscription) (0.5, kvorum_subscription_age_seconds) > 600
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "A change has waited {{ $value | humanizeDuration }} for the subscription {{ $labels.subscription }} of {{ $labels.job }}"
          description: "Its workers are down, or too slow. `kvorum subscriptions` shows its backlog."
      - alert: KvorumSubscriptionFails
        expr: quantile by (job, bucket, subscription) (0.5, kvorum_subscription_failing_keys) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "The handler of the subscription {{ $labels.subscription }} of {{ $labels.job }} keeps failing"
          description: "`kvorum subscriptions` shows the keys, and their errors."
      - alert: KvorumSubscriptionAbandoned
        expr: min by (job, bucket, subscription) (kvorum_subscription_idle_ratio) > 0.5
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "No worker runs the subscription {{ $labels.subscription }} of {{ $labels.job }}, so it will end or has ended"
          description: "Start a worker, or delete it. `kvorum subscriptions` shows when it ends."
