"""The figures of `./dev bench`, also with `--cluster` and `production`, in the order of the page, and their targets."""

# A figure has a name in the results, a title, a unit, and whether more is better.
LOG_FIGURES = [
    ("append_cpu_s_per_gb", "Append, CPU time per GB", "s", False),
    ("append_mb_per_s", "Append, throughput", "MB/s", True),
    ("append_of_bare", "Append, share of baseline throughput", "%", True),
    ("scan_cpu_s_per_gb", "Scan, CPU time per GB", "s", False),
    ("scan_mb_per_s", "Scan, throughput", "MB/s", True),
    ("scan_of_bare", "Scan, share of baseline throughput", "%", True),
    ("disk_scan_cpu_s_per_gb", "Cold scan ({log} log), CPU time per GB", "s", False),
    ("disk_scan_mb_per_s", "Cold scan, throughput", "MB/s", True),
    ("fan_out_cpu_s_per_gb", "Fan-out to ten readers, CPU time per GB", "s", False),
    ("projected_per_cpu_s", "Projection of 1 of 20 columns, rows", "/ CPU s", True),
    ("latency_p50_ms", "End-to-end latency (append to read), p50", "ms", False),
    ("latency_p99_ms", "End-to-end latency, p99", "ms", False),
    ("latency_p99_9_ms", "End-to-end latency, p99.9", "ms", False),
    ("java_latency_p50_ms", "End-to-end latency with the Java client, p50", "ms", False),
    ("java_latency_p99_ms", "End-to-end latency with the Java client, p99", "ms", False),
]
KEYED_FIGURES = [
    ("put_new_per_cpu_s", "Insert of {keyed_rows} rows, in memory", "/ CPU s", True),
    ("put_many_per_cpu_s", "Insert of {many_rows} rows, with flushes and compaction", "/ CPU s", True),
    ("put_update_per_cpu_s", "Update", "/ CPU s", True),
    ("put_partial_per_cpu_s", "Partial update of one column", "/ CPU s", True),
    ("put_sum_per_cpu_s", "Aggregation merge engine (sum)", "/ CPU s", True),
    ("lookup_per_cpu_s", "Batched lookup", "/ CPU s", True),
    ("prefix_per_cpu_s", "Prefix lookup", "/ CPU s", True),
    ("keyed_scan_per_cpu_s", "Full scan", "/ CPU s", True),
    ("lookup_p50_ms", "Sequential lookup latency, p50", "ms", False),
    ("lookup_p99_ms", "Sequential lookup latency, p99", "ms", False),
    ("mixed_put_p99_ms", "Mixed workload, upsert latency, p99", "ms", False),
    ("mixed_lookup_p99_ms", "Mixed workload, lookup latency, p99", "ms", False),
]
SERVER_FIGURES = [
    ("start_s", "Startup time", "s", False),
    ("recovery_s", "Crash recovery, primary-key table", "s", False),
    ("long_recovery_s", "Crash recovery, {log} log", "s", False),
    ("idle_mb", "Idle memory", "MB", False),
    ("loaded_mb", "Memory after the append workload", "MB", False),
    ("buckets_mb", "Memory with {buckets} log buckets", "MB", False),
    ("bucket_mb", "Memory per idle primary-key bucket", "MB", False),
    ("connected_mb", "Memory with 1,000 clients", "MB", False),
    ("connections_per_cpu_s", "Single-row appends from 100 of 1,000 clients", "/ CPU s", True),
    ("metadata_p99_ms", "Metadata request for 1,000 buckets, p99", "ms", False),
]

CLUSTER_FIGURES = [
    ("append_cpu_s_per_gb", "Append, CPU time per GB", "s", False),
    ("append_mb_per_s", "Append, throughput", "MB/s", True),
    ("loaded_mb", "Memory after the append workload", "MB", False),
    ("fail_over_s", "Failover time after a leader crash", "s", False),
    ("restart_pause_s", "Rolling restart, longest write stall", "s", False),
    ("buckets_mb", "Memory with {buckets} buckets", "MB", False),
    ("buckets_threads", "Threads with {buckets} buckets", "", False),
    ("buckets_handles", "File descriptors with {buckets} buckets", "", False),
]

PRODUCTION_FIGURES = [
    ("idle_percent", "Without clients, share of a CPU core", "%", False),
    ("idle_mb", "Without clients, memory", "MB", False),
    ("small_cpu_us", "200 single-row appends per second, CPU time per row", "µs", False),
    ("small_p50_ms", "200 single-row appends per second, latency, p50", "ms", False),
    ("follow_cpu_us", "Appends with a following reader, CPU time per row", "µs", False),
    ("follow_p50_ms", "Appends with a following reader, end-to-end latency, p50", "ms", False),
    ("bulk_cpu_s_per_gb", "Bulk append, CPU time per GB", "s", False),
    ("bulk_mb_per_s", "Bulk append, throughput", "MB/s", True),
    ("upsert_cpu_us", "Upsert, CPU time per row", "µs", False),
    ("catch_up_cpu_s_per_gb", "Catch-up read from the store, CPU time of client and servers per GB", "s", False),
    ("catch_up_mb_per_s", "Catch-up read from the store, throughput", "MB/s", True),
]
PRODUCTION_TOPIC_FIGURES = [
    ("topic_small_cpu_us", "200 records per second with a following consumer, CPU time per record", "µs", False),
    ("topic_small_p50_ms", "200 records per second with a following consumer, end-to-end latency, p50", "ms", False),
    ("topic_mb", "Memory at that load", "MB", False),
    ("produce_cpu_s_per_gb", "Produce, CPU time per GB", "s", False),
    ("consume_cpu_s_per_gb", "Fetch, CPU time per GB", "s", False),
    ("tls_produce_cpu_s_per_gb", "Produce with TLS, CPU time per GB", "s", False),
    ("tls_consume_cpu_s_per_gb", "Fetch with TLS, CPU time per GB", "s", False),
]
PRODUCTION_ITSELF_FIGURES = [
    ("one_row_cpu_us", "Single-row append with and without the quiet buckets, CPU time", "µs", False),
    ("one_row_p50_ms", "Single-row append with and without the quiet buckets, latency, p50", "ms", False),
    ("upload_mb_per_s", "Upload of one bucket with and without the store's delay, throughput", "MB/s", True),
    ("upload_cpu_s_per_gb", "Upload of one bucket with and without the store's delay, CPU time per GB", "s", False),
    ("read_mb_per_s", "Catch-up read through the server with and without the delay, throughput", "MB/s", True),
    ("read_cpu_s_per_gb", "Catch-up read through the server with and without the delay, CPU time per GB", "s", False),
    ("protocol_cpu_s_per_gb", "Kafka produce against a native append, CPU time per GB", "s", False),
]
PRODUCTION_TARGETS = {
    "idle_percent": 10,
    **dict.fromkeys(["small_cpu_us", "follow_cpu_us", "bulk_cpu_s_per_gb", "upsert_cpu_us", "catch_up_cpu_s_per_gb"], 3),
    **{name: 2 for name, *_ in PRODUCTION_TOPIC_FIGURES if "_cpu_" in name},
    "one_row_cpu_us": 1 / 1.3,
    "upload_mb_per_s": 0.8,
    "read_mb_per_s": 0.8,
    "protocol_cpu_s_per_gb": 1 / 1.3,
}

# Ratios of one server against Fluss. A run prints whether they are met; the page does not list them.
TARGETS = {
    "append_cpu_s_per_gb": 1.8,
    "connections_per_cpu_s": 1.8,
    "scan_cpu_s_per_gb": 10,
    "prefix_per_cpu_s": 2.5,
    "keyed_scan_per_cpu_s": 3,
    "mixed_put_p99_ms": 3,
    "mixed_lookup_p99_ms": 3,
}
