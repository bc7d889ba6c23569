groups:
  - name: berth
    rules:
      # The first two rules use the health model. The others use rates, or must also fire when no server can be scraped.
      - alert: BerthCriticalProblem
        expr: max by (code) (berth_health_problems{severity="Critical",code!="NoLeader"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The cluster has {{ $value }} critical problems of type {{ $labels.code }}
          description: '"berth status" names the objects, the cause and what to do.'
      - alert: BerthProblem
        expr: max by (code) (berth_health_problems{severity="Warning",code!~"ServerUnreachable|ServerQuarantined|StoreDamaged|ServerDiskLow|PodUnschedulable|BackupFailed|BackupOverdue|StandbyStale"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The cluster has {{ $value }} problems of type {{ $labels.code }}
          description: '"berth status" names the objects, the cause and what to do.'
      - alert: BerthNoQuorum
        expr: max(berth_store_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The servers have no leader, so writes are rejected
          description: A majority of the servers must be running and reach each other. Containers keep running. "berth status" shows which servers are missing.
      - alert: BerthServerDown
        expr: up{job="berth-servers"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The server at {{ $labels.instance }} is not responding
      - alert: BerthServerDistrustsItsDisk
        expr: max by (instance) (berth_raft_quarantined) == 1 or max by (instance) (berth_store_damaged_files) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The server at {{ $labels.instance }} has lost or damaged data on its disk
          description: The server's log names the files. A restart restores the data from the other servers. Replace the disk if it happens again.
      - alert: BerthServerDiskFull
        expr: berth_raft_free_bytes < 2 * 1024 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of the server at {{ $labels.instance }} has {{ $value | humanize1024 }}B left, so writes will soon be rejected
      - alert: BerthSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(berth_raft_sync_milliseconds_bucket[5m]))) > 100
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Disk syncs at {{ $labels.instance }} take {{ $value | humanize }} ms, which delays every write
      - alert: BerthElections
        expr: sum(increase(berth_raft_notices_total{notice=~"campaign-started.*"}[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: Leader elections are frequent
          description: A server is overloaded, or the network between the servers is unreliable.
      - alert: BerthStandbyStale
        expr: max by (namespace, persistentvolumeclaim) (berth_volume_standby_age_seconds / berth_volume_standby_interval_seconds) > 2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The standby copy of claim {{ $labels.namespace }}/{{ $labels.persistentvolumeclaim }} is missing or too old
      - alert: BerthNoSnapshots
        expr: increase(berth_snapshot_failures_total[1d]) > 0
        labels: { severity: warning }
        annotations:
          summary: The server at {{ $labels.instance }} could not save a snapshot
      - alert: BerthBackupFailed
        expr: max(berth_health_problems{code="BackupFailed"}) > 0
        labels: { severity: warning }
        annotations:
          summary: The newest backup of the cluster or of a namespace failed
          description: '"berth backup list" shows the cause.'
      - alert: BerthBackupOverdue
        expr: max(berth_health_problems{code="BackupOverdue"}) > 0
        labels: { severity: warning }
        annotations:
          summary: A backup schedule has had no complete backup at its last two times
          description: '"berth status" names the schedule.'
      - alert: BerthRequestsFail
        expr: sum(rate(apiserver_request_total{code=~"5.."}[5m])) / sum(rate(apiserver_request_total[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of API requests are failing"
      - alert: BerthLoopsLag
        expr: max by (loop) (berth_loop_queue_depth) > 500
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The control loop {{ $labels.loop }} is falling behind
      - alert: BerthNodeLost
        expr: up{job="berth-nodes"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} is not responding, so its pods are replaced elsewhere
      - alert: BerthEngineDown
        expr: berth_agent_engine_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The container engine of node {{ $labels.node }} is not responding
      - alert: BerthPodsFitNowhere
        expr: max(berth_scheduler_pods{queue="unschedulable"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} pods are unschedulable"
          description: '"berth explain pod NAME" shows why, and what would make a pod schedulable.'
      - alert: BerthContainersRestart
        expr: sum by (node) (increase(berth_agent_container_restarts_total[15m])) > 10
        labels: { severity: warning }
        annotations:
          summary: Containers on node {{ $labels.node }} are restarting frequently
