"""A server has several parts and files in flight. The relay holds requests until enough of them have arrived together."""

import contextlib
import itertools
import threading

from cli import strom
from harness import find, poll
from snapshot_steps import QUICK, expect_rows, fill, lose_store
from tiering import ONE_LOCAL, append, assert_whole, local_bases, wait_until_tiered

LIMIT_S = 30
DENIED = (403, "<Error><Code>AccessDenied</Code></Error>")
FIRST_SEGMENT = f"{0:020}.log"
NO_ROUNDS = {"remote.log.task-interval-duration": "0s", "strom.remote.merge-size": "0b", "strom.remote.read-through": "true"}
ROUNDS = {"remote.log.task-interval-duration": "100ms"}


@contextlib.contextmanager
def expect_together(site, count, is_counted):
    """Holds the first `count` of the requests that `is_counted` selects, until all of them are in flight."""
    together, arrivals = threading.Barrier(count), itertools.count()

    def hold(call):
        if is_counted(call) and next(arrivals) < count:
            with contextlib.suppress(threading.BrokenBarrierError):
                together.wait(LIMIT_S)

    with site.cloud.answering(hold):
        yield
    assert next(arrivals) >= count
    assert not together.broken


def standalone(make_diskless, options):
    return make_diskless(options, servers=0, latency_s=0, error_rate=0).start()


def test_four_parts_of_a_segment_are_in_flight_and_its_indexes_follow(make_diskless):
    written = []

    def is_part(call):
        if call.operation == "PUT" and f"/{0:020}." in call.key:
            written.append(call.key.rsplit(".", 1)[1])
        return call.operation == "PUT" and call.key.endswith(FIRST_SEGMENT)

    site = standalone(make_diskless, ROUNDS | {"log.segment.file-size": "28mb"})
    with expect_together(site, 4, is_part):
        strom(site, "bench", "append", "--bytes", "30mb", "--set", "table.log.arrow.compression.type=none")
        poll(lambda: "uploaded=1" in site.coordinator.text(), "the segment is not uploaded", 2 * LIMIT_S)
    (key,) = [key for key in site.files("log/") if key.endswith(FIRST_SEGMENT)]
    (local,) = find(site.directory / "data", f"bench/*/log-0/{FIRST_SEGMENT}")
    assert site.access("GET", key) == local.read_bytes()
    # Records that are newer than their indexes would be downloaded again, as if somebody had replaced them.
    assert written[:4] == ["log"] * 4 and set(written[4:]) == {"index", "timeindex"}


def test_the_files_of_a_snapshot_are_uploaded_and_restored_together(make_diskless):
    site = standalone(make_diskless, QUICK)

    def files_of(operation):
        return lambda call: call.operation == operation and "/kv/" in call.key and not call.key.endswith("_METADATA")

    with expect_together(site, 3, files_of("PUT")):
        table = fill(site.coordinator)
    lose_store(site.coordinator)
    with expect_together(site, 3, files_of("GET")):
        expect_rows(site.start().coordinator, table)


def test_a_segment_is_not_committed_past_one_that_failed(make_diskless):
    site = standalone(make_diskless, NO_ROUNDS | {"log.segment.file-size": "4kb"})
    server = site.coordinator
    with server.client() as client:
        table = client.new_table("fluss.t", properties=ONE_LOCAL)
        append(client, table, range(30))
    server.stop()
    bases = local_bases(site.directory / "data")
    second_is_stored, deleted = threading.Event(), []

    def deny_the_first_segment(call):
        if call.operation == "DELETE":
            deleted.append(call.key)
        # The third starts when the second has been stored.
        if call.operation == "PUT" and call.key.endswith(f"{bases[2]:020}.log"):
            second_is_stored.set()
        if call.operation == "PUT" and call.key.endswith(FIRST_SEGMENT):
            second_is_stored.wait(LIMIT_S)
            return DENIED
        return None

    site.configure(ROUNDS)
    with site.cloud.answering(deny_the_first_segment):
        site.start()
        poll(lambda: "log tiering failed" in server.text(), "the upload does not fail", 2 * LIMIT_S)
        assert any(key.endswith(f"{bases[1]:020}.log") for key in deleted)
        assert "committed remote log" not in server.text()
        assert local_bases(site.directory / "data") == bases
    wait_until_tiered(site.directory / "data")
    with server.client() as client:
        client.wait_until_served(table)
        assert_whole(client.read(table), 30)
    assert len([key for key in site.files("log/") if key.endswith(".log")]) == len(bases) - 1
