groups:
  - name: berth
    rules:
      # The first two rules read the health model. The others work on rates, or also when no server can be scraped.
      - alert: BerthCriticalProblem
        expr: max by (code) (berth_health_problems{severity="Critical",code!="NoLeader"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The cluster has {{ $value }} critical problems of type {{ $labels.code }}
          description: '"berth status" names the objects, the cause and what to do.'
      - alert: BerthProblem
        expr: max by (code) (berth_health_problems{severity="Warning",code!~"ServerUnreachable|ServerQuarantined|StoreDamaged|ServerDiskLow|PodUnschedulable"}) > 0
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
          summary: The servers have no leader, nothing can be written
          description: A majority of the servers must run and reach each other. Containers run on. "berth status" says who is missing.
      - alert: BerthServerDown
        expr: up{job="berth-servers"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The server at {{ $labels.instance }} does not answer
      - alert: BerthServerDistrustsItsDisk
        expr: max by (instance) (berth_raft_quarantined) == 1 or max by (instance) (berth_store_damaged_files) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The server at {{ $labels.instance }} has lost or damaged data on its disk
          description: Its log names the files. Started anew it is made good from the others; replace the disk if it happens again.
      - alert: BerthServerDiskFull
        expr: berth_raft_free_bytes < 2 * 1024 * 1024 * 1024
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of the server at {{ $labels.instance }} has {{ $value | humanize1024 }}B left, soon writes are refused
      - alert: BerthSlowDisk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(berth_raft_sync_milliseconds_bucket[5m]))) > 100
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A sync of the disk at {{ $labels.instance }} takes {{ $value | humanize }} ms, every write waits for it
      - alert: BerthElections
        expr: sum(increase(berth_raft_notices_total{notice=~"campaign-started.*"}[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: The servers elect a leader again and again
          description: A server is overloaded, or the way between servers is bad.
      - alert: BerthNoSnapshots
        expr: increase(berth_snapshot_failures_total[1d]) > 0
        labels: { severity: warning }
        annotations:
          summary: The server at {{ $labels.instance }} could not save a snapshot
      - alert: BerthRequestsFail
        expr: sum(rate(apiserver_request_total{code=~"5.."}[5m])) / sum(rate(apiserver_request_total[5m])) > 0.05
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to the API fail"
      - alert: BerthLoopsLag
        expr: max by (loop) (berth_loop_queue_depth) > 500
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The control loop {{ $labels.loop }} does not keep up
      - alert: BerthNodeLost
        expr: up{job="berth-nodes"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} does not answer, its pods are replaced elsewhere
      - alert: BerthEngineDown
        expr: berth_agent_engine_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The container engine of node {{ $labels.node }} does not answer
      - alert: BerthPodsFitNowhere
        expr: max(berth_scheduler_pods{queue="unschedulable"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} pods fit on no node"
          description: '"berth explain pod NAME" says why, and what would make them fit.'
      - alert: BerthContainersRestart
        expr: sum by (node) (increase(berth_agent_container_restarts_total[15m])) > 10
        labels: { severity: warning }
        annotations:
          summary: Containers on node {{ $labels.node }} end again and again
