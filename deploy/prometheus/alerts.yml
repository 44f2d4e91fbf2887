# Alerts for Strom. They expect one scrape job per cluster, with "strom" in its name. alerts_test.yml tests each one.
groups:
  # These cover every red and yellow issue of `strom cluster health`. The ranges bridge a change of coordinator.
  - name: strom-health
    rules:
      - alert: StromHealthRed
        expr: max by (job, code) (max_over_time(strom_health_issues{severity="red"}[1m])) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Health is red because of {{ $labels.code }}; run `strom cluster health`."
          manual: docs/operations/monitoring.md#health

      # wal_replaced reports an event, and lasts for only a minute.
      - alert: StromHealthYellow
        expr: |
          max by (job, code) (max_over_time(strom_health_issues{severity="yellow"}[1m])) > 0
            or max by (job, code) (max_over_time(strom_health_issues{severity="yellow", code="wal_replaced"}[15m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Health is yellow because of {{ $labels.code }}; run `strom cluster health`."
          manual: docs/operations/monitoring.md#health

      - alert: StromHealthUnknown
        expr: |
          (count by (job) (up{job=~".*strom.*"}) unless on (job) (time() - strom_health_check_time_seconds < 180))
            or absent(up{job=~".*strom.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No server reports the cluster's health. Check that the coordinators run and are scraped."
          manual: docs/operations/monitoring.md#prometheus-and-grafana

      - alert: StromRecoveryPointOld
        expr: |
          time() - max by (job) (fluss_coordinator_backupRecoveryPointSeconds)
            > 2 * max by (job) (strom_backup_max_lag_seconds > 0) + 300
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The backup's recovery point is missing, or older than twice strom.backup.max-lag."
          manual: docs/operations/backup.md

      - alert: StromBackupCopyOld
        expr: time() - max by (job) (fluss_coordinator_backupCopyTimeSeconds > 0) > 25 * 3600
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The newest copy of the backup is older than 25 hours."
          manual: docs/operations/backup.md#copy-the-backup

  - name: strom-availability
    rules:
      - alert: StromServerDown
        expr: up{job=~".*strom.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}."
          manual: docs/operations/troubleshooting.md#crashes

      - alert: StromNoActiveCoordinator
        expr: |
          (sum by (job) (fluss_coordinator_activeCoordinatorCount)
            or 0 * max by (job) (fluss_tabletserver_replicaCount)) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The cluster has no active coordinator, so DDL and failover do not work."
          manual: docs/operations/durability.md#failover

      - alert: StromMetadataStoreUnavailable
        expr: max by (job) (strom_metadata_connected) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No server reaches the metadata store, so DDL and failover do not work."
          manual: docs/operations/metadata-store.md#failures

      - alert: StromMetadataMemberUnhealthy
        expr: min by (job) (strom_metadata_members - strom_metadata_healthy_members) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An etcd member is down or has no leader."
          manual: docs/operations/metadata-store.md#failures

      - alert: StromMetadataStoreAlarm
        expr: max by (job) (strom_metadata_alarms) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "etcd is full or corrupt, so DDL and failover do not work."
          manual: docs/operations/metadata-store.md#failures

      - alert: StromMetadataStoreFilling
        expr: max by (job) (strom_metadata_usage_ratio) >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "etcd uses 80 % of its quota or more."
          manual: docs/operations/metadata-store.md#failures

      - alert: StromMetadataStoreOutdated
        expr: max by (job) (strom_metadata_outdated_members) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "An etcd member runs a version that gets no more fixes."
          manual: docs/operations/metadata-store.md#versions

      - alert: StromTabletServerMissing
        expr: max by (job) (fluss_coordinator_missingTabletServerCount) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Tablet servers that hold replicas are down: {{ $value }}."
          manual: docs/operations/durability.md#failover

      - alert: StromLeaderlessBuckets
        expr: max by (job) (fluss_coordinator_offlineBucketCount) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Buckets without a leader cannot be read or written: {{ $value }}."
          manual: docs/operations/durability.md#unclean-leader-election

      - alert: StromUnderMinIsr
        expr: sum by (job) (fluss_tabletserver_underMinIsr) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Buckets below the minimum ISR size reject writes with acks=all: {{ $value }}."
          manual: docs/operations/durability.md#replication

      - alert: StromUnderReplicatedBuckets
        expr: sum by (job) (fluss_tabletserver_underReplicated) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Buckets have replicas outside the ISR: {{ $value }}."
          manual: docs/operations/durability.md#replication

      - alert: StromWriteErrors
        expr: rate(fluss_tabletserver_writeErrorsTotal[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Writes to {{ $labels.instance }} keep failing."
          manual: docs/operations/troubleshooting.md

      - alert: StromSlowWrites
        expr: histogram_quantile(0.99, rate(fluss_tabletserver_writeTimeMs_bucket[5m])) > 500
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The p99 write latency on {{ $labels.instance }} is above 500 ms."
          manual: docs/operations/monitoring.md

  - name: strom-resources
    rules:
      - alert: StromDiskFilling
        expr: fluss_tabletserver_diskUsageRatio > 0.75
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A data disk of {{ $labels.instance }} is {{ $value | humanizePercentage }} full; by default, writes stop at 85%."
          manual: docs/operations/storage.md#disk-space

      - alert: StromDiskFull
        expr: fluss_tabletserver_diskWriteLocked > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects writes because a data disk is full."
          manual: docs/operations/storage.md#disk-space

      - alert: StromDataDirectoryOffline
        expr: fluss_tabletserver_dataDirectoryOffline > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The data directory {{ $labels.directory }} of {{ $labels.instance }} is offline."
          manual: docs/operations/troubleshooting.md#disks-and-resources

      - alert: StromCorruptData
        expr: fluss_tabletserver_damagedSegmentCount + fluss_tabletserver_offlineReplicaCount > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has corrupt log segments or offline replicas."
          manual: docs/operations/troubleshooting.md#corruption

      - alert: StromFileDescriptorsLow
        expr: process_open_fds{job=~".*strom.*"} / process_max_fds > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 90% of its file descriptor limit."
          manual: docs/operations/troubleshooting.md#disks-and-resources

  - name: strom-tiering
    rules:
      - alert: StromRemoteUploadFailing
        expr: rate(fluss_tabletserver_remoteLogErrorCount[10m]) > 0 and fluss_tabletserver_remoteLogBacklogBytes > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} fails to upload log segments to remote storage."
          manual: docs/operations/remote-storage.md#failures

      - alert: StromRemoteStorageNotShared
        expr: fluss_tabletserver_remoteLogUnsharedServerCount > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has paused uploads because other servers do not see its remote.data.dir."
          manual: docs/operations/remote-storage.md#failures

      - alert: StromRemoteLogLost
        expr: fluss_tabletserver_remoteLogLostBucketCount > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} leads buckets that have lost rows in remote storage."
          manual: docs/operations/remote-storage.md#lost-files

      - alert: StromCertificateExpiring
        expr: fluss_tabletserver_tls_certificateExpiryTime - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 14 days."
          manual: docs/operations/tls.md#rotation

      - alert: StromKvSnapshotsFailing
        expr: fluss_tabletserver_failingKvSnapshotCount > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "KV snapshots fail on {{ $labels.instance }}."
          manual: docs/operations/storage.md#kv-snapshots

      - alert: StromLakeTieringLag
        expr: max by (job, database, table) (fluss_tabletserver_table_lakeLagSeconds) > 1800
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The lake table of {{ $labels.database }}.{{ $labels.table }} is over 30 minutes behind its log."
          manual: docs/reference/lakehouse.md#status

      - alert: StromGroupLagGrowing
        expr: >
          max by (job, group, database, table) (fluss_tabletserver_group_lag) > 10000
          and max by (job, group, database, table) (fluss_tabletserver_group_lag)
            > max by (job, group, database, table) (fluss_tabletserver_group_lag offset 10m)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Consumer group {{ $labels.group }} is falling behind in {{ $labels.database }}.{{ $labels.table }}."
          manual: docs/reference/consumer-groups.md#lag

      - alert: StromGroupStalled
        expr: >
          max by (job, group, database, table) (fluss_tabletserver_group_lag) > 0
          and max by (job, group, database, table) (fluss_tabletserver_group_offsetSum)
            == max by (job, group, database, table) (fluss_tabletserver_group_offsetSum offset 5m)
          and on (job, group) fluss_tabletserver_group_members > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Consumer group {{ $labels.group }} has members, but makes no progress in {{ $labels.database }}.{{ $labels.table }}."
          manual: docs/reference/consumer-groups.md#lag

      - alert: StromGroupOffsetOutOfRange
        expr: max by (job, group, database, table) (fluss_tabletserver_group_outOfRangeBuckets) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Consumer group {{ $labels.group }} has offsets outside the log of {{ $labels.database }}.{{ $labels.table }}."
          manual: docs/reference/consumer-groups.md#lag

      - alert: StromHangingTransactionAborted
        expr: sum by (job) (increase(fluss_tabletserver_hangingTransactionAbortsTotal[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A Kafka transaction that no coordinator knew was aborted, so data may have been lost."
          manual: docs/operations/monitoring.md#transactions

  - name: strom-ingest
    rules:
      - alert: StromIngestFailing
        expr: max by (job, pipeline) (fluss_coordinator_ingest_failing) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} does not advance."
          manual: docs/reference/ingest.md#monitoring

      - alert: StromIngestTableStopped
        expr: max by (job, pipeline) (fluss_coordinator_ingest_stoppedTables) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} has stopped a table."
          manual: docs/reference/ingest.md#monitoring

      - alert: StromIngestTableDiffers
        expr: max by (job, pipeline) (fluss_coordinator_ingest_differingTables) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} has a table that differs from its source."
          manual: docs/reference/ingest.md#monitoring

      - alert: StromIngestLagging
        expr: max by (job, pipeline) (fluss_coordinator_ingest_lagging) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} is more than strom.ingest.max-lag behind its source."
          manual: docs/reference/ingest.md#monitoring

      - alert: StromIngestRetainsLog
        expr: max by (job, pipeline) (fluss_coordinator_ingest_retainedBytes) > 10e9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} makes its source retain more than 10 GB of log."
          manual: docs/reference/ingest.md#monitoring

      - alert: StromMirrorLateRecords
        expr: max by (job, pipeline) (fluss_coordinator_ingest_mirror_lateRecords) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} has found records in the source of a promoted target."
          manual: docs/reference/mirroring.md#monitoring

      - alert: StromMirrorGroupActiveOnBoth
        expr: max by (job, pipeline) (fluss_coordinator_ingest_mirror_groupsActiveOnBoth) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} has a consumer group that is active on both sides."
          manual: docs/reference/mirroring.md#monitoring

      - alert: StromMirrorGroupsFailing
        expr: max by (job, pipeline) (fluss_coordinator_ingest_mirror_groupsFailing + fluss_coordinator_ingest_mirror_failedGroups) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} fails to copy the offsets of consumer groups."
          manual: docs/reference/mirroring.md#monitoring

      - alert: StromMirrorSchemasFailing
        expr: max by (job, pipeline) (fluss_coordinator_ingest_mirror_schemasFailing) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Pipeline {{ $labels.pipeline }} fails to copy schemas."
          manual: docs/reference/mirroring.md#monitoring
