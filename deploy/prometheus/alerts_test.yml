# promtool test rules alerts_test.yml. Every series is healthy for 30 minutes, and then is not.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: StromServerDown
    interval: 1m
    input_series:
      - series: 'up{job="strom", instance="a:9249"}'
        values: 1x29 0x59
    alert_rule_test:
      - { alertname: StromServerDown, eval_time: 31m, exp_alerts: [] }
      - alertname: StromServerDown
        eval_time: 33m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "Prometheus cannot scrape a:9249."
              manual: docs/operations/troubleshooting.md#crashes

  - name: StromNoActiveCoordinator
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_activeCoordinatorCount{job="strom", instance="a:9249"}'
        values: 1x29 stale
      - series: 'fluss_tabletserver_replicaCount{job="strom", instance="a:9249"}'
        values: 3x29 3x59
    alert_rule_test:
      - { alertname: StromNoActiveCoordinator, eval_time: 30m, exp_alerts: [] }
      - alertname: StromNoActiveCoordinator
        eval_time: 32m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "The cluster has no active coordinator, so DDL and failover do not work."
              manual: docs/operations/durability.md#failover

  - name: StromMetadataStoreUnavailable
    interval: 1m
    input_series:
      - series: 'strom_metadata_connected{job="strom", instance="a:9249"}'
        values: 1x29 0x59
    alert_rule_test:
      - { alertname: StromMetadataStoreUnavailable, eval_time: 30m, exp_alerts: [] }
      - alertname: StromMetadataStoreUnavailable
        eval_time: 32m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "No server reaches the metadata store, so DDL and failover do not work."
              manual: docs/operations/metadata-store.md#failures

  - name: StromMetadataMemberUnhealthy
    interval: 1m
    input_series:
      - series: 'strom_metadata_members{job="strom", instance="a:9249"}'
        values: 3x29 3x59
      - series: 'strom_metadata_healthy_members{job="strom", instance="a:9249"}'
        values: 3x29 2x59
    alert_rule_test:
      - { alertname: StromMetadataMemberUnhealthy, eval_time: 34m, exp_alerts: [] }
      - alertname: StromMetadataMemberUnhealthy
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, severity: warning }
            exp_annotations:
              summary: "An etcd member is down or has no leader."
              manual: docs/operations/metadata-store.md#failures

  - name: StromMetadataStoreAlarm
    interval: 1m
    input_series:
      - series: 'strom_metadata_alarms{job="strom", instance="a:9249"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromMetadataStoreAlarm, eval_time: 30m, exp_alerts: [] }
      - alertname: StromMetadataStoreAlarm
        eval_time: 32m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "etcd is full or corrupt, so DDL and failover do not work."
              manual: docs/operations/metadata-store.md#failures

  - name: StromMetadataStoreFilling
    interval: 1m
    input_series:
      - series: 'strom_metadata_usage_ratio{job="strom", instance="a:9249"}'
        values: 0.7x29 0.9x59
    alert_rule_test:
      - { alertname: StromMetadataStoreFilling, eval_time: 34m, exp_alerts: [] }
      - alertname: StromMetadataStoreFilling
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, severity: warning }
            exp_annotations:
              summary: "etcd uses 80 % of its quota or more."
              manual: docs/operations/metadata-store.md#failures

  - name: StromMetadataStoreOutdated
    interval: 1m
    input_series:
      - series: 'strom_metadata_outdated_members{job="strom", instance="a:9249"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromMetadataStoreOutdated, eval_time: 59m, exp_alerts: [] }
      - alertname: StromMetadataStoreOutdated
        eval_time: 61m
        exp_alerts:
          - exp_labels: { job: strom, severity: warning }
            exp_annotations:
              summary: "An etcd member runs a version that gets no more fixes."
              manual: docs/operations/metadata-store.md#versions

  - name: StromTabletServerMissing
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_missingTabletServerCount{job="strom", instance="a:9249"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromTabletServerMissing, eval_time: 34m, exp_alerts: [] }
      - alertname: StromTabletServerMissing
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, severity: warning }
            exp_annotations:
              summary: "Tablet servers that hold replicas are down: 1."
              manual: docs/operations/durability.md#failover

  - name: StromLeaderlessBuckets
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_offlineBucketCount{job="strom", instance="a:9249"}'
        values: 0x29 4x59
    alert_rule_test:
      - { alertname: StromLeaderlessBuckets, eval_time: 30m, exp_alerts: [] }
      - alertname: StromLeaderlessBuckets
        eval_time: 32m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "Buckets without a leader cannot be read or written: 4."
              manual: docs/operations/durability.md#unclean-leader-election

  - name: StromUnderMinIsr
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_underMinIsr{job="strom", instance="a:9249"}'
        values: 0x29 2x59
    alert_rule_test:
      - { alertname: StromUnderMinIsr, eval_time: 30m, exp_alerts: [] }
      - alertname: StromUnderMinIsr
        eval_time: 32m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "Buckets below the minimum ISR size reject writes with acks=all: 2."
              manual: docs/operations/durability.md#replication

  - name: StromUnderReplicatedBuckets
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_underReplicated{job="strom", instance="a:9249"}'
        values: 0x29 7x59
    alert_rule_test:
      - { alertname: StromUnderReplicatedBuckets, eval_time: 39m, exp_alerts: [] }
      - alertname: StromUnderReplicatedBuckets
        eval_time: 41m
        exp_alerts:
          - exp_labels: { job: strom, severity: warning }
            exp_annotations:
              summary: "Buckets have replicas outside the ISR: 7."
              manual: docs/operations/durability.md#replication

  - name: StromWriteErrors
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_writeErrorsTotal{job="strom", instance="a:9249"}'
        values: 0+0x29 60+60x59
    alert_rule_test:
      - { alertname: StromWriteErrors, eval_time: 39m, exp_alerts: [] }
      - alertname: StromWriteErrors
        eval_time: 41m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "Writes to a:9249 keep failing."
              manual: docs/operations/troubleshooting.md

  - name: StromSlowWrites
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_writeTimeMs_bucket{job="strom", instance="a:9249", le="10"}'
        values: 0+100x29 2950+50x59
      - series: 'fluss_tabletserver_writeTimeMs_bucket{job="strom", instance="a:9249", le="1000"}'
        values: 0+100x29 3000+100x59
      - series: 'fluss_tabletserver_writeTimeMs_bucket{job="strom", instance="a:9249", le="+Inf"}'
        values: 0+100x29 3000+100x59
    alert_rule_test:
      - { alertname: StromSlowWrites, eval_time: 39m, exp_alerts: [] }
      - alertname: StromSlowWrites
        eval_time: 42m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "The p99 write latency on a:9249 is above 500 ms."
              manual: docs/operations/monitoring.md

  - name: StromDiskFilling
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_diskUsageRatio{job="strom", instance="a:9249"}'
        values: 0.7x29 0.8x59
    alert_rule_test:
      - { alertname: StromDiskFilling, eval_time: 39m, exp_alerts: [] }
      - alertname: StromDiskFilling
        eval_time: 41m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "A data disk of a:9249 is 80% full; by default, writes stop at 85%."
              manual: docs/operations/storage.md#disk-space

  - name: StromDiskFull
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_diskWriteLocked{job="strom", instance="a:9249"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromDiskFull, eval_time: 30m, exp_alerts: [] }
      - alertname: StromDiskFull
        eval_time: 32m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: critical }
            exp_annotations:
              summary: "a:9249 rejects writes because a data disk is full."
              manual: docs/operations/storage.md#disk-space

  - name: StromDataDirectoryOffline
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_dataDirectoryOffline{job="strom", instance="a:9249", directory="/data"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromDataDirectoryOffline, eval_time: 30m, exp_alerts: [] }
      - alertname: StromDataDirectoryOffline
        eval_time: 32m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", directory: /data, severity: critical }
            exp_annotations:
              summary: "The data directory /data of a:9249 is offline."
              manual: docs/operations/troubleshooting.md#disks-and-resources

  - name: StromCorruptData
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_damagedSegmentCount{job="strom", instance="a:9249"}'
        values: 0x29 1x59
      - series: 'fluss_tabletserver_offlineReplicaCount{job="strom", instance="a:9249"}'
        values: 0x29 0x59
    alert_rule_test:
      - { alertname: StromCorruptData, eval_time: 34m, exp_alerts: [] }
      - alertname: StromCorruptData
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: critical }
            exp_annotations:
              summary: "a:9249 has corrupt log segments or offline replicas."
              manual: docs/operations/troubleshooting.md#corruption

  - name: StromFileDescriptorsLow
    interval: 1m
    input_series:
      - series: 'process_open_fds{job="strom", instance="a:9249"}'
        values: 800x29 950x59
      - series: 'process_max_fds{job="strom", instance="a:9249"}'
        values: 1000x29 1000x59
    alert_rule_test:
      - { alertname: StromFileDescriptorsLow, eval_time: 34m, exp_alerts: [] }
      - alertname: StromFileDescriptorsLow
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "a:9249 uses over 90% of its file descriptor limit."
              manual: docs/operations/troubleshooting.md#disks-and-resources

  - name: StromRemoteUploadFailing
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_remoteLogErrorCount{job="strom", instance="a:9249"}'
        values: 0+0x29 1+1x59
      - series: 'fluss_tabletserver_remoteLogBacklogBytes{job="strom", instance="a:9249"}'
        values: 1000x29 1000x59
    alert_rule_test:
      - { alertname: StromRemoteUploadFailing, eval_time: 44m, exp_alerts: [] }
      - alertname: StromRemoteUploadFailing
        eval_time: 46m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "a:9249 fails to upload log segments to remote storage."
              manual: docs/operations/remote-storage.md#failures

  - name: StromRemoteLogLost
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_remoteLogLostBucketCount{job="strom", instance="a:9249"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromRemoteLogLost, eval_time: 39m, exp_alerts: [] }
      - alertname: StromRemoteLogLost
        eval_time: 41m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "a:9249 leads buckets that have lost rows in remote storage."
              manual: docs/operations/remote-storage.md#lost-files

  - name: StromRemoteStorageNotShared
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_remoteLogUnsharedServerCount{job="strom", instance="a:9249"}'
        values: 0x29 2x59
    alert_rule_test:
      - { alertname: StromRemoteStorageNotShared, eval_time: 39m, exp_alerts: [] }
      - alertname: StromRemoteStorageNotShared
        eval_time: 41m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "a:9249 has paused uploads because other servers do not see its remote.data.dir."
              manual: docs/operations/remote-storage.md#failures

  - name: StromCertificateExpiring
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_tls_certificateExpiryTime{job="strom", instance="a:9249", certificate="server"}'
        values: 1211400x59 # 14 days and 30 minutes
    alert_rule_test:
      - { alertname: StromCertificateExpiring, eval_time: 39m, exp_alerts: [] }
      - alertname: StromCertificateExpiring
        eval_time: 43m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", certificate: server, severity: warning }
            exp_annotations:
              summary: "The server certificate of a:9249 expires within 14 days."
              manual: docs/operations/tls.md#rotation

  - name: StromKvSnapshotsFailing
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_failingKvSnapshotCount{job="strom", instance="a:9249"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromKvSnapshotsFailing, eval_time: 59m, exp_alerts: [] }
      - alertname: StromKvSnapshotsFailing
        eval_time: 61m
        exp_alerts:
          - exp_labels: { job: strom, instance: "a:9249", severity: warning }
            exp_annotations:
              summary: "KV snapshots fail on a:9249."
              manual: docs/operations/storage.md#kv-snapshots

  - name: StromLakeTieringLag
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_table_lakeLagSeconds{job="strom", instance="a:9249", database="shop", table="orders"}'
        values: 180x29 2000x59
    alert_rule_test:
      - { alertname: StromLakeTieringLag, eval_time: 34m, exp_alerts: [] }
      - alertname: StromLakeTieringLag
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, database: shop, table: orders, severity: warning }
            exp_annotations:
              summary: "The lake table of shop.orders is over 30 minutes behind its log."
              manual: docs/reference/lakehouse.md#status

  - name: StromGroupLagGrowing
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_group_lag{job="strom", instance="a:9249", group="billing", database="shop", table="orders"}'
        values: 20000x29 21000+1000x59
    alert_rule_test:
      - { alertname: StromGroupLagGrowing, eval_time: 44m, exp_alerts: [] }
      - alertname: StromGroupLagGrowing
        eval_time: 46m
        exp_alerts:
          - exp_labels: { job: strom, group: billing, database: shop, table: orders, severity: warning }
            exp_annotations:
              summary: "Consumer group billing is falling behind in shop.orders."
              manual: docs/reference/consumer-groups.md#lag

  - name: StromGroupStalled
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_group_lag{job="strom", instance="a:9249", group="billing", database="shop", table="orders"}'
        values: 5x89
      - series: 'fluss_tabletserver_group_offsetSum{job="strom", instance="a:9249", group="billing", database="shop", table="orders"}'
        values: 0+100x29 2900x59
      - series: 'fluss_tabletserver_group_members{job="strom", instance="a:9249", group="billing"}'
        values: 2x89
    alert_rule_test:
      - { alertname: StromGroupStalled, eval_time: 43m, exp_alerts: [] }
      - alertname: StromGroupStalled
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: strom, group: billing, database: shop, table: orders, severity: warning }
            exp_annotations:
              summary: "Consumer group billing has members, but makes no progress in shop.orders."
              manual: docs/reference/consumer-groups.md#lag

  - name: StromGroupOffsetOutOfRange
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_group_outOfRangeBuckets{job="strom", instance="a:9249", group="billing", database="shop", table="orders"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromGroupOffsetOutOfRange, eval_time: 34m, exp_alerts: [] }
      - alertname: StromGroupOffsetOutOfRange
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, group: billing, database: shop, table: orders, severity: warning }
            exp_annotations:
              summary: "Consumer group billing has offsets outside the log of shop.orders."
              manual: docs/reference/consumer-groups.md#lag

  - name: StromHangingTransactionAborted
    interval: 1m
    input_series:
      - series: 'fluss_tabletserver_hangingTransactionAbortsTotal{job="strom", instance="a:9249", server_id="0"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromHangingTransactionAborted, eval_time: 29m, exp_alerts: [] }
      - alertname: StromHangingTransactionAborted
        eval_time: 31m
        exp_alerts:
          - exp_labels: { job: strom, severity: warning }
            exp_annotations:
              summary: "A Kafka transaction that no coordinator knew was aborted, so data may have been lost."
              manual: docs/operations/monitoring.md#transactions
      - { alertname: StromHangingTransactionAborted, eval_time: 50m, exp_alerts: [] }

  - name: StromIngestFailing
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_failing{job="strom", instance="a:9249", pipeline="shop"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromIngestFailing, eval_time: 34m, exp_alerts: [] }
      - alertname: StromIngestFailing
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: shop, severity: warning }
            exp_annotations:
              summary: "Pipeline shop does not advance."
              manual: docs/reference/ingest.md#monitoring

  - name: StromIngestTableStopped
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_stoppedTables{job="strom", instance="a:9249", pipeline="shop"}'
        values: 0x29 2x59
    alert_rule_test:
      - { alertname: StromIngestTableStopped, eval_time: 34m, exp_alerts: [] }
      - alertname: StromIngestTableStopped
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: shop, severity: warning }
            exp_annotations:
              summary: "Pipeline shop has stopped a table."
              manual: docs/reference/ingest.md#monitoring

  - name: StromIngestTableDiffers
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_differingTables{job="strom", instance="a:9249", pipeline="shop"}'
        values: 0x29 2x59
    alert_rule_test:
      - { alertname: StromIngestTableDiffers, eval_time: 34m, exp_alerts: [] }
      - alertname: StromIngestTableDiffers
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: shop, severity: warning }
            exp_annotations:
              summary: "Pipeline shop has a table that differs from its source."
              manual: docs/reference/ingest.md#monitoring

  - name: StromIngestLagging
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_lagging{job="strom", instance="a:9249", pipeline="shop"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromIngestLagging, eval_time: 34m, exp_alerts: [] }
      - alertname: StromIngestLagging
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: shop, severity: warning }
            exp_annotations:
              summary: "Pipeline shop is more than strom.ingest.max-lag behind its source."
              manual: docs/reference/ingest.md#monitoring

  - name: StromIngestRetainsLog
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_retainedBytes{job="strom", instance="a:9249", pipeline="shop"}'
        values: 1000x29 20000000000x59
    alert_rule_test:
      - { alertname: StromIngestRetainsLog, eval_time: 34m, exp_alerts: [] }
      - alertname: StromIngestRetainsLog
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: shop, severity: warning }
            exp_annotations:
              summary: "Pipeline shop makes its source retain more than 10 GB of log."
              manual: docs/reference/ingest.md#monitoring

  - name: StromMirrorLateRecords
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_mirror_lateRecords{job="strom", instance="a:9249", pipeline="move"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromMirrorLateRecords, eval_time: 30m, exp_alerts: [] }
      - alertname: StromMirrorLateRecords
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: move, severity: critical }
            exp_annotations:
              summary: "Pipeline move has found records in the source of a promoted target."
              manual: docs/reference/mirroring.md#monitoring

  - name: StromMirrorGroupActiveOnBoth
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_mirror_groupsActiveOnBoth{job="strom", instance="a:9249", pipeline="move"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromMirrorGroupActiveOnBoth, eval_time: 34m, exp_alerts: [] }
      - alertname: StromMirrorGroupActiveOnBoth
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: move, severity: warning }
            exp_annotations:
              summary: "Pipeline move has a consumer group that is active on both sides."
              manual: docs/reference/mirroring.md#monitoring

  - name: StromMirrorGroupsFailing
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_mirror_groupsFailing{job="strom", instance="a:9249", pipeline="move"}'
        values: 0x89
      - series: 'fluss_coordinator_ingest_mirror_failedGroups{job="strom", instance="a:9249", pipeline="move"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromMirrorGroupsFailing, eval_time: 34m, exp_alerts: [] }
      - alertname: StromMirrorGroupsFailing
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: move, severity: warning }
            exp_annotations:
              summary: "Pipeline move fails to copy the offsets of consumer groups."
              manual: docs/reference/mirroring.md#monitoring

  - name: StromMirrorSchemasFailing
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_ingest_mirror_schemasFailing{job="strom", instance="a:9249", pipeline="move"}'
        values: 0x29 1x59
    alert_rule_test:
      - { alertname: StromMirrorSchemasFailing, eval_time: 34m, exp_alerts: [] }
      - alertname: StromMirrorSchemasFailing
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, pipeline: move, severity: warning }
            exp_annotations:
              summary: "Pipeline move fails to copy schemas."
              manual: docs/reference/mirroring.md#monitoring

  - name: StromHealthRed across a change of coordinator
    interval: 1m
    input_series:
      - series: 'strom_health_issues{job="strom", instance="a", code="wal_failing", severity="red"}'
        values: 0x29 1 0x59
      - series: 'strom_health_issues{job="strom", instance="b", code="wal_failing", severity="red"}'
        values: 0x30 1x59
    alert_rule_test:
      - { alertname: StromHealthRed, eval_time: 31m, exp_alerts: [] }
      - alertname: StromHealthRed
        eval_time: 32m
        exp_alerts:
          - exp_labels: { job: strom, code: wal_failing, severity: critical }
            exp_annotations:
              summary: "Health is red because of wal_failing; run `strom cluster health`."
              manual: docs/operations/monitoring.md#health

  - name: StromHealthYellow for an event, but not for a restart or a notice
    interval: 1m
    input_series:
      - series: 'strom_health_issues{job="strom", instance="a", code="wal_replaced", severity="yellow"}'
        values: 0x29 1 0x59
      - series: 'strom_health_issues{job="strom", instance="a", code="server_missing", severity="yellow"}'
        values: 0x29 1 1 0x59
      - series: 'strom_health_issues{job="strom", instance="a", code="ingest_verifying", severity="green"}'
        values: 1x89
    alert_rule_test:
      - { alertname: StromHealthYellow, eval_time: 34m, exp_alerts: [] }
      - alertname: StromHealthYellow
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: strom, code: wal_replaced, severity: warning }
            exp_annotations:
              summary: "Health is yellow because of wal_replaced; run `strom cluster health`."
              manual: docs/operations/monitoring.md#health

  - name: StromHealthUnknown when the checks hang
    interval: 1m
    input_series:
      - series: 'up{job="strom"}'
        values: 1x89
      - series: 'strom_health_check_time_seconds{job="strom"}'
        values: 0+60x29 1800x59
    alert_rule_test:
      - { alertname: StromHealthUnknown, eval_time: 36m, exp_alerts: [] }
      - alertname: StromHealthUnknown
        eval_time: 39m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "No server reports the cluster's health. Check that the coordinators run and are scraped."
              manual: docs/operations/monitoring.md#prometheus-and-grafana

  - name: StromHealthUnknown without the metric
    interval: 1m
    input_series:
      - series: 'up{job="strom"}'
        values: 1x89
      - series: 'strom_health_check_time_seconds{job="strom"}'
        values: 0+60x29 stale
    alert_rule_test:
      - { alertname: StromHealthUnknown, eval_time: 34m, exp_alerts: [] }
      - alertname: StromHealthUnknown
        eval_time: 36m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "No server reports the cluster's health. Check that the coordinators run and are scraped."
              manual: docs/operations/monitoring.md#prometheus-and-grafana

  - name: StromHealthUnknown without targets
    interval: 1m
    input_series:
      - series: 'up{job="strom"}'
        values: 1x29 stale
      - series: 'strom_health_check_time_seconds{job="strom"}'
        values: 0+60x29 stale
    alert_rule_test:
      - { alertname: StromHealthUnknown, eval_time: 34m, exp_alerts: [] }
      - alertname: StromHealthUnknown
        eval_time: 36m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "No server reports the cluster's health. Check that the coordinators run and are scraped."
              manual: docs/operations/monitoring.md#prometheus-and-grafana

  - name: StromRecoveryPointOld
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_backupRecoveryPointSeconds{job="strom"}'
        values: 0+60x29 1800x59
      - series: 'strom_backup_max_lag_seconds{job="strom"}'
        values: 300x89
      - series: 'fluss_coordinator_backupRecoveryPointSeconds{job="strom-hourly"}'
        values: 60x89
      - series: 'strom_backup_max_lag_seconds{job="strom-hourly"}'
        values: 3600x89
      - series: 'fluss_coordinator_backupRecoveryPointSeconds{job="strom-without-backup"}'
        values: 0x89
      - series: 'strom_backup_max_lag_seconds{job="strom-without-backup"}'
        values: 0x89
    alert_rule_test:
      - { alertname: StromRecoveryPointOld, eval_time: 49m, exp_alerts: [] }
      - alertname: StromRecoveryPointOld
        eval_time: 52m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "The backup's recovery point is missing, or older than twice strom.backup.max-lag."
              manual: docs/operations/backup.md

  - name: StromBackupCopyOld
    interval: 1m
    input_series:
      - series: 'fluss_coordinator_backupCopyTimeSeconds{job="strom"}'
        values: 60x1520
      - series: 'fluss_coordinator_backupCopyTimeSeconds{job="strom-without-copies"}'
        values: 0x1520
    alert_rule_test:
      - { alertname: StromBackupCopyOld, eval_time: 25h, exp_alerts: [] }
      - alertname: StromBackupCopyOld
        eval_time: 25h10m
        exp_alerts:
          - exp_labels: { job: strom, severity: critical }
            exp_annotations:
              summary: "The newest copy of the backup is older than 25 hours."
              manual: docs/operations/backup.md#copy-the-backup
