"""A cluster with tiny segments, few file descriptors and eight shards, under concurrent writes, scans, retention,
snapshots and KV restores. `./dev test full asan-cluster tsan-cluster` runs it with sanitized servers."""

import concurrent.futures
import itertools
import random
import re
import resource
import shutil
import threading

import pytest

from cli import run, scan, strom, write
from harness import find, poll
from stores import SESSION_TIMEOUT

SERVERS, KEYS, ROUNDS, WRITES_PER_ROUND = 2, 200, 4, 15
OPTIONS = {
    "strom.shards": "8",
    "log.segment.file-size": "2kb",
    "log.index.interval-size": "256b",
    "log.retention.check-interval": "300ms",
    "kv.snapshot.interval": "500ms",
    "kv.rocksdb.writebuffer.size": "64kb",
    "strom.scrub.interval": "1s",
    "default.replication.factor": str(SERVERS),
    SESSION_TIMEOUT: "30s",
}
COLUMNS = ["--column", "k INT", "--column", "v STRING", "--buckets", 3]
REPORT = re.compile(r"Sanitizer|runtime error:|check failed|fatal signal")


def read_until(done, cluster, arguments):
    """Scans may fail, because retention and restarts race with them. They must not harm a server."""
    while not done.is_set():
        run(cluster, "scan", *arguments, "--timeout", "10s")


def restart_without_kv_stores(cluster, name):
    cluster.end(name)
    for store in find(cluster.home, f"{name}/data/**/kv-*"):
        shutil.rmtree(store)
    cluster.revive(name)
    cluster.wait_until_in_sync(120)


@pytest.mark.full
@pytest.mark.timeout(1500)
def test_no_memory_errors_or_data_races(make_cluster):
    cluster = make_cluster(OPTIONS, servers=SERVERS)
    strom(cluster, "table", "create", "orders", *COLUMNS, "--primary-key", "k")
    strom(cluster, "table", "create", "events", *COLUMNS, "--set", "table.log.ttl=2s")
    scans = [["orders"], ["orders", "--changelog"], ["events", "--columns", "v"]]
    choices, versions, model, done = random.Random(1), itertools.count(), {}, threading.Event()
    with concurrent.futures.ThreadPoolExecutor(len(scans)) as pool:
        readers = [pool.submit(read_until, done, cluster, arguments) for arguments in scans]
        try:
            for number in range(ROUNDS):
                for name in cluster.tablet_servers():
                    resource.prlimit(cluster.pid(name), resource.RLIMIT_NOFILE, (200, 200))
                for _ in range(WRITES_PER_ROUND):
                    keys = choices.sample(range(KEYS), 40)
                    rows = [{"k": k, "v": f"{next(versions)} {choices.randbytes(40).hex()}"} for k in keys]
                    write(cluster, "upsert", "orders", rows)
                    write(cluster, "append", "events", rows)
                    model |= {row["k"]: row for row in rows}
                poll(lambda: find(cluster.home, "remote/kv/**/_METADATA"), "no snapshot", 120)
                restart_without_kv_stores(cluster, f"tablet-{number % SERVERS}")
        finally:
            done.set()
        for reader in readers:
            reader.result()
    assert {row["k"]: row for row in scan(cluster, "orders")} == model
    cluster.stop()
    for name in ("coordinator", *cluster.tablet_servers()):
        log = cluster.log(name)
        found = REPORT.search(log)
        assert not found, log[found.start() :][:8000]
