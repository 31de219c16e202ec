# Each alert is silent for the first 20 minutes, and then fires.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'marchland_node_info{instance="a", deployment="live", world="aurora"}', values: 1x80}
      - {series: 'marchland_node_info{instance="b", deployment="live", world="borealis"}', values: 1x80}
      - {series: 'marchland_node_info{instance="c", deployment="live", world="cirrus"}', values: 1x20 stale}
      - {series: 'marchland_peers_unreached{instance="b"}', values: 0x20 1x60}
      - {series: 'up{instance="another program"}', values: 0x80}
      - {series: 'up{instance="a"}', values: 1x20 0x60}
      - {series: 'marchland_build_info{instance="a"}', values: 1x20}
      - {series: 'marchland_ready{instance="a"}', values: 1x20 0x60}
      - {series: 'marchland_region_tick_age_seconds{instance="a", group="g"}', values: 0x20 60x60}
      - {series: 'marchland_region_tick_age_seconds{instance="b", group="g"}', values: 60x80}
      - {series: 'marchland_replica_failed{instance="a", group="g"}', values: 0x20 1x60}
      - {series: 'marchland_divergences{instance="a"}', values: 0x20 1x60}
      - {series: 'marchland_disk_short{instance="a"}', values: 0x20 1x60}
      - {series: 'marchland_rot_found_total{instance="a"}', values: 0x20 1x60}
      - {series: 'marchland_findings{instance="a"}', values: 1x5 0x15 1x60}
      - {series: 'marchland_disk_free_bytes{instance="a"}', values: 10000x20 10000-100x60}
      - {series: 'marchland_disk_reserve_bytes{instance="a"}', values: 256x80}
      - {series: 'marchland_certificate_expiry_timestamp_seconds{instance="a"}', values: 1211400x80}
      - {series: 'marchland_backup_age_seconds{instance="a"}', values: 171000+60x80}
      - {series: 'marchland_backup_age_seconds{instance="b"}', values: 60x80}
      - {series: 'marchland_backup_failing{instance="a"}', values: 0x20 1x60}
      - {series: 'marchland_backups_damaged{instance="a"}', values: 0x20 3x60}
      - {series: 'marchland_backup_store_unusable{instance="b"}', values: 0x20 1x60}
      - {series: 'marchland_region_step_overruns_total{instance="a", group="g"}', values: 0+1x20 100+600x60}
      - {series: 'marchland_kept_messages{instance="a", state="refused"}', values: 9x80}
      - {series: 'marchland_kept_messages{instance="a", state="failed"}', values: 0x20 1x60}
      - {series: 'marchland_region_tick_rate{instance="a", group="g"}', values: 20x20 4x60}
      - {series: 'marchland_region_tick_rate{instance="b", group="g"}', values: 4x80}
      - {series: 'marchland_region_tick_rate{instance="a", group="watched"}', values: 4x80}
      - {series: 'marchland_region_tick_rate{instance="a", group="asleep"}', values: 0x80}
      - {series: 'marchland_region_due_tick_rate{instance="a", group="g"}', values: 20x80}
      - {series: 'marchland_region_due_tick_rate{instance="b", group="g"}', values: 20x80}
      - {series: 'marchland_region_due_tick_rate{instance="a", group="watched"}', values: 4x80}
      - {series: 'marchland_region_due_tick_rate{instance="a", group="asleep"}', values: 0x80}
      - {series: 'marchland_queue_age_seconds{instance="a", group="g"}', values: 1x20 30+10x60}
      - {series: 'marchland_edge_calls_total{instance="a", outcome="answered"}', values: 0+6000x80}
      - {series: 'marchland_edge_calls_total{instance="a", outcome="congested"}', values: 0+10x20 1000+1000x60}
      - {series: 'marchland_edge_calls_total{instance="b", outcome="answered"}', values: 0x80}
      - {series: 'marchland_edge_calls_total{instance="b", outcome="congested"}', values: 0x80}
      - {series: 'marchland_edge_unanswered_calls{instance="a"}', values: 1x20 200x60}
      - {series: 'marchland_edge_unanswered_calls{instance="b"}', values: 0x80}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="NodeDown"}', value: 1}
          - {labels: '{alertname="NodeMissing"}', value: 1}
          - {labels: '{alertname="WorldMissing"}', value: 1}
          - {labels: '{alertname="PlayersNotServed"}', value: 1}
          - {labels: '{alertname="RegionStalled"}', value: 1}
          - {labels: '{alertname="ReplicaStopped"}', value: 1}
          - {labels: '{alertname="ReplicasDiverged"}', value: 1}
          - {labels: '{alertname="DiskFull"}', value: 1}
          - {labels: '{alertname="DataCorruption"}', value: 1}
          - {labels: '{alertname="NeedsAttention"}', value: 1}
          - {labels: '{alertname="DiskFillingUp"}', value: 1}
          - {labels: '{alertname="CertificateExpiring"}', value: 1}
          - {labels: '{alertname="BackupTooOld"}', value: 1}
          - {labels: '{alertname="BackupsFailing"}', value: 1}
          - {labels: '{alertname="BackupsDamaged"}', value: 1}
          - {labels: '{alertname="BackupStoreUnusable"}', value: 1}
          - {labels: '{alertname="MessagesFailed"}', value: 1}
          - {labels: '{alertname="RegionSlow"}', value: 1}
          - {labels: '{alertname="QueueBehind"}', value: 1}
          - {labels: '{alertname="CallsRefused"}', value: 1}
          - {labels: '{alertname="CallsHang"}', value: 1}
          - {labels: '{alertname="RulesTooSlow"}', value: 1}
    alert_rule_test:
      # One world's backups must not hide that another has none.
      - alertname: BackupTooOld
        eval_time: 70m
        exp_alerts:
          - exp_labels: {severity: warning, deployment: live, world: aurora}
            exp_annotations: {summary: aurora has no backup from the last two days.}
