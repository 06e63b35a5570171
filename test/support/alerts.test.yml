# For "promtool test rules": what the alerts of packaging/monitoring say about a healthy lock, and about sick ones.
rule_files: [../../packaging/monitoring/ctdb-etcd-lock.rules.yml]
evaluation_interval: 1m
tests:
  - name: healthy
    interval: 1m
    input_series:
      - { series: 'ctdb_etcd_lock_up{job="node",instance="fs1"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_held{job="node",instance="fs1"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_held{job="node",instance="fs2"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_last_renewal_age_seconds{job="node",instance="fs1"}', values: 3x30 }
      - { series: 'ctdb_etcd_lock_lease_ttl_seconds{job="node",instance="fs1"}', values: 9x30 }
      - { series: 'ctdb_etcd_lock_member_reachable{instance="fs1",endpoint="e1:2379"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_member_reachable{instance="fs1",endpoint="e2:2379"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_member_alarms{job="node",instance="fs1",endpoint="e1:2379"}', values: 0x30 }
      - { series: 'ctdb_etcd_lock_certificate_expiry_timestamp_seconds{kind="cert"}', values: 2000000x30 }
      - { series: 'ctdb_etcd_lock_ctdb_leader_agrees{job="node",instance="fs1"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_fencing_revision{job="node",instance="fs1"}', values: 7x10 9x20 }
      - { series: 'ctdb_etcd_lock_ctdb_up{instance="fs1"}', values: 1x17 0x3 1x10 }
      - { series: 'ctdb_etcd_lock_fence_running{instance="fs1"}', values: 1x19 0 1x10 }
    alert_rule_test:
      - { eval_time: 20m, alertname: CtdbLockFree }
      - { eval_time: 20m, alertname: CtdbNotAnswering }
      - { eval_time: 20m, alertname: CtdbFenceNotRunning }
      - { eval_time: 20m, alertname: CtdbLockNotRenewed }
      - { eval_time: 20m, alertname: CtdbLockUnknown }
      - { eval_time: 20m, alertname: CtdbLockMemberUnreachable }
      - { eval_time: 20m, alertname: CtdbLockLastMember }
      - { eval_time: 20m, alertname: CtdbLockAlarm }
      - { eval_time: 20m, alertname: CtdbLockCertificateEnds }
      - { eval_time: 20m, alertname: CtdbLeaderDisagrees }
      - { eval_time: 20m, alertname: CtdbLockMovesOften }

  - name: one node was late to see that the lock is held
    interval: 1m
    input_series:
      - { series: 'ctdb_etcd_lock_held{job="node",instance="fs1"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_held{job="node",instance="fs2"}', values: 0x30 }
    alert_rule_test:
      - { eval_time: 20m, alertname: CtdbLockFree }

  - name: a healthy cluster in the same job hides no alert, and gets none
    interval: 1m
    input_series:
      - series: 'ctdb_etcd_lock_held{job="node",cluster="well",instance="fs1"}'
        values: 1x30
      - series: 'ctdb_etcd_lock_held{job="node",cluster="sick",instance="fs1"}'
        values: 0x30
      - series: 'ctdb_etcd_lock_last_renewal_age_seconds{job="node",cluster="well",instance="fs1"}'
        values: 3x30
      - series: 'ctdb_etcd_lock_last_renewal_age_seconds{job="node",cluster="sick",instance="fs1"}'
        values: 8x30
      - series: 'ctdb_etcd_lock_lease_ttl_seconds{job="node",cluster="well",instance="fs1"}'
        values: 9x30
      - series: 'ctdb_etcd_lock_lease_ttl_seconds{job="node",cluster="sick",instance="fs1"}'
        values: 9x30
      - series: 'ctdb_etcd_lock_member_reachable{job="node",cluster="well",instance="fs1",endpoint="e1"}'
        values: 1x30
      - series: 'ctdb_etcd_lock_member_reachable{job="node",cluster="sick",instance="fs1",endpoint="e1"}'
        values: 1x30
      - series: 'ctdb_etcd_lock_member_reachable{job="node",cluster="well",instance="fs1",endpoint="e2"}'
        values: 1x30
      - series: 'ctdb_etcd_lock_member_reachable{job="node",cluster="sick",instance="fs1",endpoint="e2"}'
        values: 0x30
      - series: 'ctdb_etcd_lock_member_alarms{job="node",cluster="well",instance="fs1"}'
        values: 0x30
      - series: 'ctdb_etcd_lock_member_alarms{job="node",cluster="sick",instance="fs1"}'
        values: 1x30
      - series: 'ctdb_etcd_lock_ctdb_leader_agrees{job="node",cluster="well",instance="fs1"}'
        values: 1x30
      - series: 'ctdb_etcd_lock_ctdb_leader_agrees{job="node",cluster="sick",instance="fs1"}'
        values: 0x30
      - series: 'ctdb_etcd_lock_fencing_revision{job="node",cluster="well",instance="fs1"}'
        values: 7x30
      - series: 'ctdb_etcd_lock_fencing_revision{job="node",cluster="sick",instance="fs1"}'
        values: 0+1x30
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="CtdbLockFree",cluster="sick"}', value: 1 }
          - { labels: '{alertname="CtdbLockNotRenewed",cluster="sick"}', value: 1 }
          - { labels: '{alertname="CtdbLockMemberUnreachable",cluster="sick"}', value: 1 }
          - { labels: '{alertname="CtdbLockLastMember",cluster="sick"}', value: 1 }
          - { labels: '{alertname="CtdbLockAlarm",cluster="sick"}', value: 1 }
          - { labels: '{alertname="CtdbLeaderDisagrees",cluster="sick"}', value: 1 }
          - { labels: '{alertname="CtdbLockMovesOften",cluster="sick"}', value: 1 }

  - name: a node in another rack cannot read the lock, which is held
    interval: 1m
    input_series:
      - { series: 'ctdb_etcd_lock_held{job="node",rack="1",instance="fs1"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_up{job="node",rack="2",instance="fs2"}', values: 0x30 }
    alert_rule_test:
      - { eval_time: 20m, alertname: CtdbLockFree }

  - name: a node is fenced for three minutes
    interval: 1m
    input_series:
      - series: 'ctdb_etcd_lock_fenced_since_timestamp_seconds{instance="fs1",cause="fence-no-etcd"}'
        values: _x5 290x2 stale
    alert_rule_test:
      - { eval_time: 4m, alertname: CtdbNodeFenced }
      - eval_time: 5m
        alertname: CtdbNodeFenced
        exp_alerts:
          - exp_labels: { severity: critical, instance: fs1, cause: fence-no-etcd }
            exp_annotations:
              summary: 'fs1 is fenced, and serves no files: fence-no-etcd'
              description: The node comes back by itself when the cause has ended. Run "ctdb_etcd_lock status" there.
      - { eval_time: 9m, alertname: CtdbNodeFenced }

  - name: sick
    interval: 1m
    input_series:
      - { series: 'ctdb_etcd_lock_up{job="node",instance="fs1"}', values: 0x30 }
      - { series: 'ctdb_etcd_lock_last_renewal_age_seconds{job="node",instance="fs1"}', values: 8x30 }
      - { series: 'ctdb_etcd_lock_lease_ttl_seconds{job="node",instance="fs1"}', values: 9x30 }
      - { series: 'ctdb_etcd_lock_member_reachable{instance="fs1",endpoint="e1:2379"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_member_reachable{instance="fs1",endpoint="e2:2379"}', values: 0x30 }
      - { series: 'ctdb_etcd_lock_member_alarms{job="node",instance="fs1",endpoint="e1:2379"}', values: 1x30 }
      - {
          series: 'ctdb_etcd_lock_certificate_expiry_timestamp_seconds{kind="cert",where="/c.pem",subject="client",instance="fs1"}',
          values: 865200x30,
        }
      - { series: 'ctdb_etcd_lock_ctdb_leader_agrees{job="node",instance="fs1"}', values: 0x30 }
      - { series: 'ctdb_etcd_lock_fencing_revision{job="node",instance="fs1"}', values: 0+1x30 }
      - { series: 'ctdb_etcd_lock_ctdb_up{instance="fs2"}', values: 0x30 }
      - { series: 'ctdb_etcd_lock_fence_running{instance="fs1"}', values: 0x30 }
      - { series: 'ctdb_etcd_lock_fence_blind{instance="fs1"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_fence_blind{instance="fs2"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_fence_enabled{instance="fs1"}', values: 1x30 }
      - { series: 'ctdb_etcd_lock_fence_enabled{instance="fs2"}', values: 0x30 }
      - {
          series: 'node_textfile_mtime_seconds{instance="fs1",file="/var/lib/prometheus/node-exporter/ctdb_etcd_lock.prom"}',
          values: 0x30,
        }
    alert_rule_test:
      - eval_time: 20m
        alertname: CtdbLockFree
        exp_alerts:
          - exp_labels: { severity: critical, job: node }
            exp_annotations:
              summary: Nobody holds CTDB's cluster lock
              description: CTDB has no leader. Look for "Cannot take the cluster lock" in CTDB's log, and run "ctdb_etcd_lock check" on a node.
      - eval_time: 20m
        alertname: CtdbLockNotRenewed
        exp_alerts:
          - exp_labels: { severity: critical, job: node }
            exp_annotations:
              summary: The lease of CTDB's cluster lock is close to expiring
              description: If it expires, CTDB elects a new leader. Check the holder's node and etcd's latency.
      - eval_time: 20m
        alertname: CtdbLockUnknown
        exp_alerts:
          - exp_labels: { severity: warning, job: node, instance: fs1 }
            exp_annotations:
              summary: "fs1 cannot read CTDB's cluster lock from etcd"
              description: This node cannot become leader. Run "ctdb_etcd_lock check" there.
      - eval_time: 20m
        alertname: CtdbLockMemberUnreachable
        exp_alerts:
          - exp_labels: { severity: warning, instance: fs1, endpoint: 'e2:2379' }
            exp_annotations:
              summary: 'fs1 cannot reach etcd at e2:2379'
              description: The lock works through the other members. Run "ctdb_etcd_lock check" there.
      - eval_time: 20m
        alertname: CtdbLockLastMember
        exp_alerts:
          - exp_labels: { severity: critical, instance: fs1 }
            exp_annotations:
              summary: 'fs1 reaches only one etcd member'
              description: If that member fails, this node cannot hold the lock.
      - eval_time: 20m
        alertname: CtdbLockAlarm
        exp_alerts:
          - exp_labels: { severity: critical, job: node }
            exp_annotations:
              summary: etcd has raised an alarm
              description: No node can acquire the lock; with CORRUPT the holder also loses it. Run "ctdb_etcd_lock check".
      - eval_time: 20m
        alertname: CtdbLockCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, kind: cert, where: /c.pem, subject: client, instance: fs1 }
            exp_annotations:
              summary: 'The certificate of client expires in 10 days'
              description: 'cert /c.pem, seen on fs1. Renew it.'
      - eval_time: 20m
        alertname: CtdbLeaderDisagrees
        exp_alerts:
          - exp_labels: { severity: warning, job: node }
            exp_annotations:
              summary: CTDB's leader does not hold the cluster lock
              description: Compare "ctdb_etcd_lock status" and "ctdb leader" on each node.
      - eval_time: 20m
        alertname: CtdbLockMovesOften
        exp_alerts:
          - exp_labels: { severity: warning, job: node }
            exp_annotations:
              summary: CTDB's cluster lock moved more than three times in an hour
              description: Each move is an election. CTDB's log on the former holders has the reasons.
      - eval_time: 20m
        alertname: CtdbLockMetricsOld
        exp_alerts:
          - exp_labels:
              {
                severity: warning,
                instance: fs1,
                file: /var/lib/prometheus/node-exporter/ctdb_etcd_lock.prom,
              }
            exp_annotations:
              summary: 'fs1 has not updated the cluster lock metrics for 10 minutes'
              description: Check ctdb-etcd-lock-metrics.timer, or whatever runs "ctdb_etcd_lock status --openmetrics".
      - eval_time: 20m
        alertname: CtdbFenceNotRunning
        exp_alerts:
          - exp_labels: { severity: critical, instance: fs1 }
            exp_annotations:
              summary: The fence does not run on fs1
              description: The node can lose writes when it is cut off. Run "ctdb_etcd_lock check" there.
      - eval_time: 20m
        alertname: CtdbFenceBlind
        exp_alerts:
          - exp_labels: { severity: critical, instance: fs1 }
            exp_annotations:
              summary: The fence on fs1 cannot find the sessions of smbd
              description: The node can lose writes when it is cut off. Run "ctdb_etcd_lock check" there.
      - eval_time: 20m
        alertname: CtdbNotAnswering
        exp_alerts:
          - exp_labels: { severity: warning, instance: fs2 }
            exp_annotations:
              summary: CTDB on fs2 is down, or cannot be asked
              description: If it is down, the next outage of etcd stops the other nodes. Run "ctdb_etcd_lock check" there.
