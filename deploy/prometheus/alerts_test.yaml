# What the alerts say when a disk is full and when members of a cluster are down:
#   promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: the last server is no target any more
    interval: 1m
    input_series:
      - {series: 'up{job="rollcall", instance="a:8848"}', values: '1 1 1 stale'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 2m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="RollcallAbsent"}', value: 1}]

  - name: an outage that two members report
    interval: 1m
    input_series:
      - {series: 'up{job="rollcall", instance="a:8848"}', values: '1x120'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="service-down", severity="critical"}', values: '0 2x5 0x5'}
      - {series: 'rollcall_problems{job="rollcall", instance="b:8848", kind="service-down", severity="critical"}', values: '0 2x5 0x5'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="harmful-version", severity="critical"}', values: '0 1x5 0x5'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="RollcallServiceDown"}', value: 1}
          - {labels: '{alertname="RollcallHarmfulVersion"}', value: 1}
      - {expr: 'ALERTS', eval_time: 9m, exp_samples: []}

  - name: alerts have the severity of their problem
    interval: 1m
    input_series:
      - {series: 'up{job="rollcall", instance="a:8848"}', values: '1x120'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="service-degraded", severity="warning"}', values: '1x3 0x10'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="service-degraded", severity="critical"}', values: '0x3 1x10'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="backup-old", severity="critical"}', values: '1x14'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="service-down", severity="warning"}', values: '1x3 0x10'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="harmful-version", severity="warning"}', values: '1x3 0x10'}
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="RollcallServiceDegraded", severity="warning"}', value: 1}
          - {labels: '{alertname="RollcallServiceDown", severity="warning"}', value: 1}
          - {labels: '{alertname="RollcallHarmfulVersion", severity="critical"}', value: 1}
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="RollcallServiceDegraded", severity="critical"}', value: 1}
          - {labels: '{alertname="RollcallProblem", severity="critical"}', value: 1}

  - name: a full disk
    interval: 1m
    input_series:
      - {series: 'up{job="rollcall", instance="a:8848"}', values: '1x120'}
      - {series: 'rollcall_durable_healthy{job="rollcall", instance="a:8848"}', values: '1x4 0x10'}
      - {series: 'rollcall_disk_free_bytes{job="rollcall", instance="a:8848"}', values: '500000000 1000x20'}
      - {series: 'rollcall_history_lost_total{job="rollcall", instance="a:8848"}', values: '0x4 7x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: RollcallDurableWritesFail, exp_alerts: []}
      - eval_time: 6m
        alertname: RollcallDurableWritesFail
        exp_alerts:
          - exp_labels: {severity: critical, job: rollcall, instance: 'a:8848'}
            exp_annotations:
              summary: a:8848 refuses persistent changes
              description: The disk does not take writes of durable data. A standalone server goes on with ephemeral instances; a member of a cluster sends its clients to the others.
              runbook: /docs/monitoring.md#rollcalldurablewritesfail
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RollcallDurableWritesFail"}', value: 1}
          - {labels: '{alertname="RollcallDiskNearlyFull"}', value: 1}
          - {labels: '{alertname="RollcallHistoryLost"}', value: 1}

  - name: one member of three is down, then two
    interval: 1m
    input_series:
      - {series: 'up{job="rollcall", instance="a:8848"}', values: '1x20'}
      - {series: 'up{job="rollcall", instance="b:8848"}', values: '1x10 0x10'}
      - {series: 'up{job="rollcall", instance="c:8848"}', values: '1x4 0x16'}
      - {series: 'nacos_monitor{job="rollcall", instance="a:8848", module="naming", name="leaderStatus"}', values: '0x20'}
      - {series: 'nacos_monitor{job="rollcall", instance="b:8848", module="naming", name="leaderStatus"}', values: '1x10 stale'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="RollcallDown"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="RollcallDown"}', value: 2}
          - {labels: '{alertname="RollcallNoLeader"}', value: 1}

  - name: a member is cut off, refuses a server and has a wrong clock
    interval: 1m
    input_series:
      - {series: 'rollcall_cluster_leader_known{job="rollcall", instance="a:8848"}', values: '1x5 0x15'}
      - {series: 'rollcall_cluster_refused_connections_total{job="rollcall", instance="a:8848"}', values: '0+30x20'}
      - {series: 'rollcall_cluster_clock_offset_seconds{job="rollcall", instance="a:8848"}', values: '-60x20'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", instance="a:8848"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="RollcallMemberCutOff"}', value: 1}
          - {labels: '{alertname="RollcallMemberRefused"}', value: 1}
          - {labels: '{alertname="RollcallClockDiffers"}', value: 1}

  - name: one member is behind with a leader, and another without
    interval: 1m
    input_series:
      - {series: 'rollcall_config_behind{job="rollcall", instance="a:8848"}', values: '1x5'}
      - {series: 'rollcall_cluster_leader_known{job="rollcall", instance="a:8848"}', values: '1x5'}
      - {series: 'rollcall_config_behind{job="rollcall", instance="b:8848"}', values: '1x5'}
      - {series: 'rollcall_cluster_leader_known{job="rollcall", instance="b:8848"}', values: '0x5'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", alertname=~"RollcallMember.*"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="RollcallMemberBehind", instance="a:8848"}', value: 1}
          - {labels: '{alertname="RollcallMemberCutOff", instance="b:8848"}', value: 1}

  - name: two members report the problems of a third
    interval: 1m
    input_series:
      - {series: 'rollcall_cluster_member_problem{job="rollcall", instance="a:8848", member="c:7848", kind="auth"}', values: '1x70'}
      - {series: 'rollcall_cluster_member_problem{job="rollcall", instance="b:8848", member="c:7848", kind="auth"}', values: '1x70'}
      - {series: 'rollcall_cluster_member_problem{job="rollcall", instance="a:8848", member="c:7848", kind="distant"}', values: '1x70'}
      - {series: 'rollcall_cluster_member_problem{job="rollcall", instance="a:8848", member="c:7848", kind="version"}', values: '1x70'}
      - {series: 'rollcall_cluster_member_problem{job="rollcall", instance="a:8848", member="b:7848", kind="down"}', values: '0x70'}
    promql_expr_test:
      - expr: count by (alertname, member) (ALERTS{alertstate="firing", alertname=~"RollcallMember.*|RollcallVersionsDiffer"})
        eval_time: 65m
        exp_samples:
          - {labels: '{alertname="RollcallMemberBroken", member="c:7848"}', value: 1}
          - {labels: '{alertname="RollcallMemberDegraded", member="c:7848"}', value: 1}
          - {labels: '{alertname="RollcallVersionsDiffer"}', value: 1}

  - name: a server cannot join
    interval: 1m
    input_series:
      - {series: 'rollcall_cluster_leader_known{job="rollcall", instance="a:8848"}', values: '0x10'}
      - {series: 'rollcall_cluster_joining{job="rollcall", instance="a:8848"}', values: '1x10'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", instance="a:8848"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="RollcallMemberCannotJoin"}', value: 1}

  - name: a server waits, and another holds
    interval: 1m
    input_series:
      - {series: 'rollcall_cluster_joining{job="rollcall", instance="a:8848"}', values: '1x10'}
      - {series: 'rollcall_server_waiting{job="rollcall", instance="a:8848", reason="unreadable"}', values: '0x10'}
      - {series: 'rollcall_server_waiting{job="rollcall", instance="a:8848", reason="backups-exist"}', values: '1x10'}
      - {series: 'rollcall_problems{job="rollcall", instance="b:8848", kind="server-holding", severity="critical"}', values: '1x10'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", instance="a:8848"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="RollcallServerWaiting"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing", kind="server-holding"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="RollcallDataInDoubt"}', value: 1}

  - name: configurations near a limit, a looping client and refused reads
    interval: 1m
    input_series:
      - {series: 'rollcall_config_limit_usage{job="rollcall", instance="a:8848", limit="configs.max-total"}', values: '0.85x25'}
      - {series: 'rollcall_config_limit_usage{job="rollcall", instance="a:8848", limit="configs.max-count"}', values: '0.5x25'}
      - {series: 'rollcall_config_looping_listens{job="rollcall", instance="a:8848"}', values: '1x25'}
      - {series: 'rollcall_config_refused_reads_total{job="rollcall", instance="a:8848"}', values: '0+2x25'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing", instance="a:8848"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RollcallConfigLimitNear"}', value: 1}
          - {labels: '{alertname="RollcallConfigClientLoops"}', value: 1}
          - {labels: '{alertname="RollcallConfigReadsRefused"}', value: 1}

  - name: the renewal of a certificate for one day stalls
    interval: 1m
    input_series:
      - {series: 'rollcall_tls_certificate_end_seconds{job="rollcall", instance="a:8848"}', values: '86400x30'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="certificate", severity="warning"}', values: '0x9 1x9 0x9'}
      - {series: 'rollcall_problems{job="rollcall", instance="a:8848", kind="certificate", severity="critical"}', values: '0x19 1x9'}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="RollcallCertificateEnds"}', eval_time: 5m, exp_samples: []}
      - expr: count by (severity) (ALERTS{alertname="RollcallCertificateEnds", alertstate="firing"})
        eval_time: 15m
        exp_samples: [{labels: '{severity="warning"}', value: 1}]
      - expr: count by (severity) (ALERTS{alertname="RollcallCertificateEnds", alertstate="firing"})
        eval_time: 25m
        exp_samples: [{labels: '{severity="critical"}', value: 1}]

  - name: nothing is wrong
    interval: 1m
    input_series:
      - {series: 'up{job="rollcall", instance="a:8848"}', values: '1x30'}
      - {series: 'rollcall_durable_healthy{job="rollcall", instance="a:8848"}', values: '1x30'}
      - {series: 'rollcall_failed_requests_total{job="rollcall", instance="a:8848", protocol="http"}', values: '0x30'}
      - {series: 'rollcall_push_pending{job="rollcall", instance="a:8848"}', values: '0 3 0 5 0 0x25'}
      - {series: 'nacos_monitor{job="rollcall", instance="a:8848", module="naming", name="leaderStatus"}', values: '1x30'}
    promql_expr_test:
      - {expr: 'ALERTS', eval_time: 25m, exp_samples: []}
