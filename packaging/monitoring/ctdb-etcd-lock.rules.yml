# Alerts on the metrics of "ctdb_etcd_lock status --openmetrics", for Prometheus. docs/reference/metrics.md explains them.
# All nodes of a cluster report the same lock, so alerts about it aggregate by the labels "job" and "cluster". If one job has
# several clusters, give each one's targets its name as "cluster". Otherwise a healthy cluster hides the faults of another.
groups:
  - name: ctdb-etcd-lock
    rules:
      - alert: CtdbLockFree
        # A node that cannot reach etcd has no value for "held".
        expr: max by (job, cluster) (ctdb_etcd_lock_held or ctdb_etcd_lock_up) == 0
        # The lock is free in each election. This outlasts one run of the timer, so it takes two in a row.
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Nobody holds CTDB's cluster lock
          description: CTDB has no leader. Look for "Cannot take the cluster lock" in CTDB's log, and run "ctdb_etcd_lock check" on a node.

      - alert: CtdbLockNotRenewed
        expr: min by (job, cluster) (ctdb_etcd_lock_last_renewal_age_seconds / ctdb_etcd_lock_lease_ttl_seconds) > 0.7
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The lease of CTDB's cluster lock is close to expiring
          description: If it expires, CTDB elects a new leader. Check the holder's node and etcd's latency.

      - alert: CtdbLockUnknown
        expr: ctdb_etcd_lock_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot read CTDB's cluster lock from etcd"
          description: This node cannot become leader. Run "ctdb_etcd_lock check" there.

      - alert: CtdbLockMemberUnreachable
        expr: ctdb_etcd_lock_member_reachable == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot reach etcd at {{ $labels.endpoint }}'
          description: The lock works through the other members. Run "ctdb_etcd_lock check" there.

      - alert: CtdbLockLastMember
        expr: >
          sum by (job, cluster, instance) (ctdb_etcd_lock_member_reachable) == 1
          and count by (job, cluster, instance) (ctdb_etcd_lock_member_reachable) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} reaches only one etcd member'
          description: If that member fails, this node cannot hold the lock.

      - alert: CtdbLockAlarm
        expr: max by (job, cluster) (ctdb_etcd_lock_member_alarms) > 0
        labels: { severity: critical }
        annotations:
          summary: etcd has raised an alarm
          description: No node can acquire the lock; with CORRUPT the holder also loses it. Run "ctdb_etcd_lock check".

      - alert: CtdbLockCertificateEnds
        expr: (ctdb_etcd_lock_certificate_expiry_timestamp_seconds - time()) / 86400 < 14
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of {{ $labels.subject }} expires in {{ $value | humanize }} days'
          description: '{{ $labels.kind }} {{ $labels.where }}, seen on {{ $labels.instance }}. Renew it.'

      - alert: CtdbLeaderDisagrees
        expr: min by (job, cluster) (ctdb_etcd_lock_ctdb_leader_agrees) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: CTDB's leader does not hold the cluster lock
          description: Compare "ctdb_etcd_lock status" and "ctdb leader" on each node.

      - alert: CtdbFenceNotRunning
        expr: ctdb_etcd_lock_fence_running == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'The fence does not run on {{ $labels.instance }}'
          description: The node can lose writes when it is cut off. Run "ctdb_etcd_lock check" there.

      - alert: CtdbFenceBlind
        expr: ctdb_etcd_lock_fence_blind == 1 unless ctdb_etcd_lock_fence_enabled == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'The fence on {{ $labels.instance }} cannot find the sessions of smbd'
          description: The node can lose writes when it is cut off. Run "ctdb_etcd_lock check" there.

      - alert: CtdbNodeFenced
        expr: ctdb_etcd_lock_fenced_since_timestamp_seconds > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} is fenced, and serves no files: {{ $labels.cause }}'
          description: The node comes back by itself when the cause has ended. Run "ctdb_etcd_lock status" there.

      - alert: CtdbNotAnswering
        expr: ctdb_etcd_lock_ctdb_up == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'CTDB on {{ $labels.instance }} is down, or cannot be asked'
          description: If it is down, the next outage of etcd stops the other nodes. Run "ctdb_etcd_lock check" there.

      - alert: CtdbLockMovesOften
        expr: max by (job, cluster) (changes(ctdb_etcd_lock_fencing_revision[1h])) > 3
        labels: { severity: warning }
        annotations:
          summary: CTDB's cluster lock moved more than three times in an hour
          description: Each move is an election. CTDB's log on the former holders has the reasons.

      - alert: CtdbLockMetricsOld
        expr: time() - node_textfile_mtime_seconds{file=~".*ctdb_etcd_lock[.]prom"} > 600
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has not updated the cluster lock metrics for 10 minutes'
          description: Check ctdb-etcd-lock-metrics.timer, or whatever runs "ctdb_etcd_lock status --openmetrics".
