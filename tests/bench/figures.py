"""The figures of `./dev bench` and `./dev bench --cluster`, in the order of the page, and their targets."""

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
