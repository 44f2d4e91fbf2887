"""A request with an Idempotency-Key stores each row once, however its tries end or overlap."""

import concurrent.futures
import contextlib
import hashlib
import http.client
import os
import random
import signal
import struct

import pytest

import cli
from harness import find, poll
from http_api import Api
from server import Server
from uploads import CSV, JSON, WRITABLE, acknowledged, json_lines, loaders, new_table, post, send, stored

SUMMED = ["--primary-key", "k", "--set", "table.merge-engine=aggregation", "--aggregate", "n=sum"]
LAYOUTS = [[], SUMMED, ["--bucket-by", "k"], ["--partition-by", "p"]]


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("retries")).with_options(WRITABLE) as running:
        yield running.start()


def wide_table(target, *layout):
    return new_table(target, "--column", "n INT", "--column", "p STRING", "--buckets", 3, *layout)


def random_rows(chance, megabytes):
    return [{"k": k, "v": chance.randbytes(chance.randint(1, 4000)).hex(), "n": 1, "p": chance.choice("ab")}
            for k in range(250 * megabytes)]


def attempt(api, table, body, media=JSON):
    """Returns the status, or None if the connection broke."""
    with contextlib.suppress(OSError, http.client.HTTPException):
        return post(api, table, body, media, key="key")[0]
    return None


def segments(directory, table):
    return find(directory, f"**/{table}-*/**/*.log")


def log_bytes(directory, table):
    return sum(path.stat().st_size for path in segments(directory, table))


def await_progress(directory, table, size, tries):
    poll(lambda: log_bytes(directory, table) > size or all(one.done() for one in tries), "nothing is written", limit_s=60)


def assert_stored_once(target, table, rows):
    found = stored(target, table)
    assert [(row["k"], row["n"]) for row in found] == [(row["k"], 1) for row in rows]
    assert all(one == row for one, row in zip(found, rows, strict=True))


@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.full) for seed in range(2, 12))])
def test_retries_after_kills_store_each_row_once(make_server, seed):
    """The quota stretches a load, so that the faults hit it halfway. The larger bodies exceed the writer's buffer."""
    chance, megabytes = random.Random(seed), 16 if seed < 4 else 40
    server = make_server({**WRITABLE, "strom.quota.write-rate": f"{megabytes // 4}mb"}).start()
    table, rows = wide_table(server, *LAYOUTS[seed % len(LAYOUTS)]), random_rows(chance, megabytes)
    text = "k,v,n,p\n" + "".join(",".join(map(str, row.values())) + "\n" for row in rows)
    body, media = chance.choice([(json_lines(rows), JSON), (text.encode(), CSV)])
    statuses = []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for fault in chance.sample(["loader", "kill", "stop"], 2):
            size = log_bytes(server.directory, table) + chance.randrange(len(body) // 8)
            tries = [pool.submit(attempt, Api(server), table, body, media) for _ in range(chance.randint(1, 2))]
            await_progress(server.directory, table, size, tries)
            if fault == "loader":
                for pid in loaders(server):
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL)
            else:
                getattr(server, fault)()
                server.start()
            statuses += [one.result() for one in tries]
        assert set(statuses) <= {None, 200, 500, 503} and set(statuses) != {200}
        cli.strom(server, "cluster", "config", "--set", "strom.quota.write-rate=10gb")
        tries = [pool.submit(post, Api(server), table, body, media, key="key") for _ in range(2)]
        assert [acknowledged(one.result()) for one in tries] == [len(rows)] * 2
    assert_stored_once(server, table, rows)


@pytest.mark.full
@pytest.mark.parametrize("layout", LAYOUTS[1:3])
def test_other_servers_complete_a_request_after_a_failover(make_cluster, tmp_path, layout):
    cluster = make_cluster({**WRITABLE, "default.replication.factor": "3"})
    table, rows = wide_table(cluster, *layout), random_rows(random.Random(66), 40)
    body = json_lines(rows)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first = pool.submit(attempt, Api(cluster, "tablet-2"), table, body)
        await_progress(tmp_path, table, len(body) // 8, [first])
        cluster.kill("tablet-2")
        tries = [pool.submit(post, Api(cluster, name), table, body, key="key") for name in ("coordinator", "tablet-0")]
        assert [acknowledged(one.result()) for one in tries] == [len(rows)] * 2
    assert_stored_once(cluster, table, rows)


def test_another_key_or_body_is_another_request(server):
    api, table = Api(server), new_table(server)
    for key, k in [("a", 1), ("a", 1), ("b", 1), ("a", 2), (None, 3), (None, 3)]:
        assert acknowledged(post(api, table, json_lines([{"k": k}]), key=key)) == 1
    assert [row["k"] for row in stored(server, table)] == [1, 1, 2, 3, 3]


def test_the_stored_identity_of_a_batch_does_not_change(server):
    """If a new version derived another writer ID, a retry across the upgrade would write its rows again."""
    table, body, identity = new_table(server), json_lines([{"k": 1}, {"k": 2}]), b""
    for part in [b"", b"key", b"write", b"1", b"--format=json", body]:
        identity = hashlib.sha256(identity + hashlib.sha256(part).digest()).digest()
    writer = 2**60 + int.from_bytes(hashlib.sha256(identity + b"//0").digest()[:8], "little") % 2**60
    assert attempt(Api(server), table, body) == 200
    [segment] = segments(server.directory, table)
    assert struct.pack("<qi", writer, 2) in segment.read_bytes()


def test_a_late_retry_does_not_undo_newer_writes_even_if_it_changed_nothing(server):
    api, table = Api(server), new_table(server, "--primary-key", "k")
    old, new = [{"k": 1, "v": "old"}], [{"k": 1, "v": "new"}, {"k": 2, "v": "new"}]
    for rows in (old, new):
        cli.write(server, "upsert", table, rows)
        assert acknowledged(post(api, table, json_lines(old), key="a")) == 1
        assert acknowledged(send(api, f"tables/fluss/{table}/rows/delete", '{"k": 2}', key="a")) == 1
        assert stored(server, table) == rows


def test_a_retry_survives_a_new_column_and_a_rescale(server):
    api, table = Api(server), wide_table(server, "--partition-by", "p", "--bucket-by", "k")
    rows = random_rows(random.Random(66), 1)
    assert attempt(api, table, json_lines(rows)) == 200
    cli.strom(server, "table", "alter", table, "--add-column", "extra INT")
    cli.strom(server, "table", "alter", table, "--buckets", 5)
    assert attempt(api, table, json_lines(rows)) == 200
    assert_stored_once(server, table, [{**row, "extra": None} for row in rows])


@pytest.mark.parametrize(("skip", "status"), [("false", 400), ("true", 200)])
def test_a_retry_that_has_other_valid_rows_is_a_conflict(server, skip, status):
    api, table, body = Api(server), new_table(server), json_lines([{"k": 1}, {"k": 2, "extra": 2}])
    first, second = (post(api, table, body, key="a", skip_bad_rows=skip) for _ in range(2))
    assert first == second and first[0] == status
    cli.strom(server, "table", "alter", table, "--add-column", "extra INT")
    assert post(api, table, body, key="a", skip_bad_rows=skip)[0] == 409
    assert acknowledged(post(api, table, body, key="a", skip_rows=1)) == 1
    assert [row["k"] for row in stored(server, table)] == [1, 2]


def test_a_retry_completes_after_a_partition_could_not_be_created(make_server):
    server = make_server({**WRITABLE, "max.partition.num": 1}).start()
    table, rows = wide_table(server, "--partition-by", "p"), random_rows(random.Random(66), 1)
    assert attempt(Api(server), table, json_lines(rows)) == 400
    server.stop()
    server.with_options({"max.partition.num": 2}).start()
    assert attempt(Api(server), table, json_lines(rows)) == 200
    assert_stored_once(server, table, rows)


@pytest.mark.full
def test_a_key_outlives_the_segment_of_its_rows(make_server):
    server = make_server({**WRITABLE, "log.segment.file-size": "1mb", "log.retention.check-interval": "100ms"}).start()
    table, rows = new_table(server, "--set", "table.log.ttl=1s"), random_rows(random.Random(66), 6)
    assert attempt(Api(server), table, '{"k": -1}') == 200
    [first] = segments(server.directory, table)
    assert acknowledged(post(Api(server), table, json_lines(rows), columns="k,v")) == len(rows)
    poll(lambda: not first.exists(), "the first segment has not expired")
    server.kill()
    server.with_options({"log.retention.check-interval": "1h"}).start()
    assert attempt(Api(server), table, '{"k": -1}') == 200
    assert -1 not in [row["k"] for row in stored(server, table)]
