# For `promtool test rules`: an hour of quick set-ups does not hide ten slow minutes.
rule_files: [../../../configs/grafana/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'glocal_edge_setup_duration_seconds_bucket{node="dc1",le="0.1"}', values: "0+100000x60 6000000+0x15"}
      - {series: 'glocal_edge_setup_duration_seconds_bucket{node="dc1",le="0.5"}', values: "0+100000x60 6000100+100x15"}
      - {series: 'glocal_edge_setup_duration_seconds_bucket{node="dc1",le="+Inf"}', values: "0+100000x60 6000100+100x15"}
      - {series: 'glocal_flow_records_lost_total{node="dc1",collector="10.0.0.9:4739"}', values: "0+0x60 3+0x15"}
    alert_rule_test:
      - {eval_time: 60m, alertname: GlocalFlowSetupSlow}
      - eval_time: 72m
        alertname: GlocalFlowSetupSlow
        exp_alerts:
          - exp_labels: {node: dc1, severity: warning}
            exp_annotations:
              summary: New flows wait for over 100 ms at dc1
              description: See glocal store status and glocal actors top.
      - {eval_time: 60m, alertname: GlocalFlowRecordsLost}
      - eval_time: 62m
        alertname: GlocalFlowRecordsLost
        exp_alerts:
          - exp_labels: {node: dc1, collector: "10.0.0.9:4739", severity: critical}
            exp_annotations:
              summary: dc1 loses flow records
              description: Check that the collectors run, and that the node reaches them.
