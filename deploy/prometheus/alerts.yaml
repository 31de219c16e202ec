# Alert rules for Prometheus. `promtool test rules alerts.test.yaml` tests them.
groups:
  - name: marchland
    rules:
      - alert: NodeDown
        expr: |
          up == 0 and on (job, instance) last_over_time(marchland_build_info[1d])
          or up{job="marchland"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not respond."
      # A target that leaves service discovery has no `up` at all, so these two do not rely on it.
      - alert: NodeMissing
        expr: |
          max by (deployment, world) (
            marchland_peers_unreached * on (job, instance) group_left (deployment, world) marchland_node_info
          ) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A node of {{ $labels.world }} does not answer its peers. See `marchland admin health`."
      - alert: WorldMissing
        expr: |
          group by (deployment, world) (last_over_time(marchland_node_info[1d]))
          unless group by (deployment, world) (marchland_node_info)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.world }} reports. If you removed that world, silence this for a day."
      - alert: PlayersNotServed
        expr: marchland_ready == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} serves no players. See `marchland admin health`."
      - alert: RegionStalled
        expr: |
          min by (deployment, group) (
            marchland_region_tick_age_seconds * on (job, instance) group_left (deployment, world) marchland_node_info
          ) > 10
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.group }} does not tick on any node."
      - alert: ReplicaStopped
        expr: marchland_replica_halted > 0 or marchland_replica_failed > 0 or marchland_replica_diverged > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.group }} has halted, failed or diverged on {{ $labels.instance }}."
      - alert: ReplicasDiverged
        expr: marchland_divergences > 0
        labels: {severity: critical}
        annotations:
          summary: "Replicas on {{ $labels.instance }} have computed different states. See marchland admin health."
      - alert: DiskFull
        expr: marchland_disk_short == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses new work, because its disk is full."
      - alert: DataCorruption
        expr: increase(marchland_rot_found_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found corrupt data. Check its disk."
      - alert: NeedsAttention
        expr: marchland_findings > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a finding. See `marchland admin health`."
      - alert: DiskFillingUp
        expr: predict_linear(marchland_disk_free_bytes[6h], 86400) < marchland_disk_reserve_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day."
      - alert: CertificateExpiring
        expr: marchland_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires soon. See `marchland admin certs renew`."
      - alert: BackupTooOld
        expr: |
          min by (deployment, world) (
            marchland_backup_age_seconds * on (job, instance) group_left (deployment, world) marchland_node_info
          ) > 2 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.world }} has no backup from the last two days."
      - alert: BackupsFailing
        expr: |
          max by (deployment, world) (
            marchland_backup_failing * on (job, instance) group_left (deployment, world) marchland_node_info
          ) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The scheduled backups of {{ $labels.world }} fail or are overdue. See `marchland admin health`."
      - alert: BackupsDamaged
        expr: marchland_backups_damaged > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} stored backups are damaged or have vanished. See `marchland admin health`."
      - alert: BackupStoreUnusable
        expr: marchland_backup_store_unusable > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} could not take over the backups. See `marchland admin health`."
      - alert: MessagesFailed
        expr: marchland_kept_messages{state="failed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The rules failed on {{ $value }} messages. See `marchland admin message list --state failed`."
      # The fastest replica counts, because a follower can be slower than its region.
      - alert: RegionSlow
        expr: |
          max by (deployment, group) (
            marchland_region_tick_rate / (marchland_region_due_tick_rate > 0)
            * on (job, instance) group_left (deployment, world) marchland_node_info
          ) < 0.4
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.group }} ticks at {{ $value | humanizePercentage }} of its normal rate."
      - alert: QueueBehind
        expr: marchland_queue_age_seconds > 20
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Messages wait in {{ $labels.group }} for {{ $value }} s. See `marchland admin health`."
      - alert: CallsRefused
        expr: |
          sum without (outcome) (rate(marchland_edge_calls_total{outcome="congested"}[2m]))
          / sum without (outcome) (rate(marchland_edge_calls_total[2m])) > 0.05
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Full queues refuse {{ $value | humanizePercentage }} of the calls on {{ $labels.instance }}."
      # As in `health`, they are compared with the calls of 10 s.
      - alert: CallsHang
        expr: |
          marchland_edge_unanswered_calls
          / (marchland_edge_unanswered_calls + 10 * sum without (outcome) (rate(marchland_edge_calls_total[2m]))) > 0.05
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Calls on {{ $labels.instance }} get no reply. See `marchland admin health`."
      - alert: RulesTooSlow
        expr: rate(marchland_region_step_overruns_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The rules of {{ $labels.group }} exceed their time budget. Split the region."
