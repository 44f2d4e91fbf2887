"""While the store denies deletions, health says so and uploads go on. The files go once it allows them, without a restart."""

import pytest

from cli import expire_rows, strom, write
from diskless_site import DISKLESS
from harness import poll
from restoring import COLUMNS, keys, rows
from status_api import await_issue, health_issues

DENIED = (403, "<Error><Code>AccessDenied</Code></Error>")
OPTIONS = {"log.segment.file-size": "1kb", "remote.log.task-interval-duration": "200ms", "kv.snapshot.interval": "200ms",
           "kv.snapshot.num-retained": 1, "strom.backup.interval": "300ms", "strom.backup.max-lag": "1h"}
full = pytest.mark.full


def denying(site, part=""):
    return site.cloud.answering(lambda call: DENIED if call.operation in ("DELETE", "POST") and part in call.key else None)


def await_deletion(site, files):
    assert files
    poll(lambda: not files & set(site.files("")), "the deletion is not retried", 90, 0.2)
    poll(lambda: health_issues(site.port) == [], "health is not green", 90, 0.2)


@pytest.mark.parametrize("backup", [True, pytest.param(False, marks=full)])
def test_expired_segments(make_diskless, backup):
    def segments():
        return {key for key in site.files("log/") if key.endswith(".log")}

    def upload(first):
        before = segments()
        for start in (first, first + 100):
            write(site, "append", "t", rows(start, start + 100))
        poll(lambda: segments() - before, "nothing is uploaded", 60, 0.2)

    site = make_diskless(OPTIONS, servers=0, backup=backup, latency_s=0, error_rate=0).start()
    strom(site, "table", "create", "t", *COLUMNS, "--buckets", 1)
    upload(0)
    expired = segments()
    with denying(site, "/log/"):
        expire_rows(site, "t")
        poll(lambda: "expired=1" in site.coordinator.text(), "nothing expires")
        await_issue(site, "deletions_failing", "AccessDenied")
        strom(site, "table", "alter", "t", "--set", "table.log.ttl=1d")
        upload(200)
        assert expired <= segments()
    await_deletion(site, expired)
    assert keys(site, "t")[-200:] == list(range(200, 400))


@full
@pytest.mark.parametrize("backup", [True, False])
def test_dropped_tables_and_replaced_snapshots(make_diskless, backup):
    site = make_diskless(OPTIONS, servers=1, backup=backup, latency_s=0, error_rate=0).start()
    for table in ("dropped", "kept"):
        strom(site, "table", "create", table, *COLUMNS, "--buckets", 1, "--primary-key", "k")
        write(site, "upsert", table, rows(0, 1))
    poll(lambda: sum(key.endswith("_METADATA") for key in site.files("kv/")) == 2, "no snapshots", 60, 0.2)
    garbage = {key for key in site.files("") if "/dropped-" in key or key.endswith(("_METADATA", "descriptors/table-0"))}
    with denying(site):
        strom(site, "table", "drop", "dropped", "--purge")
        write(site, "upsert", "kept", rows(1, 2))
        await_issue(site, "deletions_failing", "coordinator", "AccessDenied")
        # A diskless bucket waits for the descriptors, of which one cannot be deleted.
        strom(site, "table", "create", "diskless", *COLUMNS, "--buckets", 1, *DISKLESS)
        write(site, "append", "diskless", rows(0, 1))
        garbage |= set(site.files("wal/probe-"))
    await_deletion(site, garbage)
    assert keys(site, "kept") == [0, 1]
