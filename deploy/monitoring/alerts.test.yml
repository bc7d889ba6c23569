# Run with `promtool test rules alerts.test.yml`. Every alert in alerts.yml must fire when expected, and not for a healthy server.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: server metrics
    interval: 1m
    input_series:
      - { series: 'berth_store_has_leader{instance="a"}', values: "0x30" }
      - { series: 'up{job="berth-servers",instance="a"}', values: "0x30" }
      - { series: 'up{job="berth-servers",instance="b"}', values: "1x30" }
      - { series: 'berth_store_damaged_files{instance="a"}', values: "1x30" }
      - { series: 'berth_raft_quarantined{instance="a"}', values: "0x30" }
      - { series: 'berth_raft_quarantined{instance="b"}', values: "0x30" }
      - { series: 'berth_raft_free_bytes{instance="a"}', values: "1073741824x30" }
      - { series: 'berth_raft_free_bytes{instance="b"}', values: "10737418240x30" }
      - { series: 'berth_raft_sync_milliseconds_bucket{instance="a",le="50"}', values: "0x30" }
      - { series: 'berth_raft_sync_milliseconds_bucket{instance="a",le="200"}', values: "0+60x30" }
      - { series: 'berth_raft_sync_milliseconds_bucket{instance="a",le="+Inf"}', values: "0+60x30" }
      - { series: 'berth_raft_notices_total{instance="a",notice="campaign-started timeout"}', values: "0+1x30" }
      - { series: 'berth_snapshot_failures_total{instance="a"}', values: "0 0 1x28" }
      - { series: 'berth_health_problems{instance="a",code="BackupFailed",severity="Warning"}', values: "1x30" }
      - { series: 'berth_health_problems{instance="a",code="BackupOverdue",severity="Warning"}', values: "1x30" }
      - { series: 'apiserver_request_total{instance="a",code="200"}', values: "0+60x30" }
      - { series: 'apiserver_request_total{instance="a",code="503"}', values: "0+60x30" }
      - { series: 'berth_loop_queue_depth{instance="a",loop="job"}', values: "501x30" }
      - { series: 'berth_loop_queue_depth{instance="a",loop="node"}', values: "5x30" }
      - { series: 'berth_scheduler_pods{instance="a",queue="unschedulable"}', values: "2x30" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="BerthNoQuorum"}', value: 1 }
          - { labels: '{alertname="BerthServerDown"}', value: 1 }
          - { labels: '{alertname="BerthServerDistrustsItsDisk"}', value: 1 }
          - { labels: '{alertname="BerthServerDiskFull"}', value: 1 }
          - { labels: '{alertname="BerthSlowDisk"}', value: 1 }
          - { labels: '{alertname="BerthElections"}', value: 1 }
          - { labels: '{alertname="BerthNoSnapshots"}', value: 1 }
          - { labels: '{alertname="BerthBackupFailed"}', value: 1 }
          - { labels: '{alertname="BerthBackupOverdue"}', value: 1 }
          - { labels: '{alertname="BerthRequestsFail"}', value: 1 }
          - { labels: '{alertname="BerthLoopsLag"}', value: 1 }
          - { labels: '{alertname="BerthPodsFitNowhere"}', value: 1 }
    alert_rule_test:
      - alertname: BerthServerDown
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, job: berth-servers, instance: a }
            exp_annotations: { summary: The server at a is not responding }
      - alertname: BerthRequestsFail
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: 50% of API requests are failing }

  - name: problems of the health model
    interval: 1m
    input_series:
      - { series: 'berth_health_problems{instance="a",code="WritesFailing",severity="Critical"}', values: "1x30" }
      - { series: 'berth_health_problems{instance="a",code="ZoneDown",severity="Critical"}', values: "0x30" }
      - { series: 'berth_health_problems{instance="a",code="ClockSkew",severity="Warning"}', values: "1x30" }
      - { series: 'berth_health_problems{instance="a",code="ServerDiskLow",severity="Warning"}', values: "1x30" }
    promql_expr_test:
      - expr: count by (alertname, code) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="BerthCriticalProblem",code="WritesFailing"}', value: 1 }
          - { labels: '{alertname="BerthProblem",code="ClockSkew"}', value: 1 }

  - name: agent metrics
    interval: 1m
    input_series:
      - { series: 'up{job="berth-nodes",node="n1"}', values: "0x30" }
      - { series: 'up{job="berth-nodes",node="n2"}', values: "1x30" }
      - { series: 'berth_agent_engine_up{node="n2"}', values: "0x30" }
      - { series: 'berth_agent_container_restarts_total{node="n2"}', values: "0+1x30" }
      - { series: 'berth_agent_container_restarts_total{node="n3"}', values: "5x30" }
    promql_expr_test:
      - expr: count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="BerthNodeLost",node="n1"}', value: 1 }
          - { labels: '{alertname="BerthEngineDown",node="n2"}', value: 1 }
          - { labels: '{alertname="BerthContainersRestart",node="n2"}', value: 1 }

  - name: a healthy cluster
    interval: 1m
    input_series:
      - { series: 'berth_store_has_leader{instance="a"}', values: "1x30" }
      - { series: 'berth_store_has_leader{instance="b"}', values: "0x30" }
      - { series: 'up{job="berth-servers",instance="a"}', values: "1x30" }
      - { series: 'up{job="berth-nodes",node="n1"}', values: "1x30" }
      - { series: 'apiserver_request_total{instance="a",code="200"}', values: "0+60x30" }
      - { series: 'berth_scheduler_pods{instance="a",queue="unschedulable"}', values: "0x30" }
    promql_expr_test:
      - { expr: count(ALERTS), eval_time: 25m, exp_samples: [] }
