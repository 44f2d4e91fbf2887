"""A standalone server grows into a cluster by the steps of docs/operations/deployment.md, and survives its own loss."""

import contextlib
import pathlib

from cli import failure, run, scan, strom, write
from harness import expect, find, poll
from roles import Role
from server import command
from status_api import health, wait_for_health
from stores import STORE, STORE_ADDRESS, Store

COLUMNS = ["--column", "k INT", "--column", "v STRING", "--buckets", 2]
TABLES = {
    "log": ("append", []),
    "keyed": ("upsert", ["--primary-key", "k"]),
    "parted": ("append", ["--partition-by", "v"]),
}


def fill(target, first, end):
    for table, (verb, _) in TABLES.items():
        write(target, verb, table, [{"k": k, "v": f"p{k // 50}"} for k in range(first, end)])


def set_factor(factor):
    return ["--set", f"table.replication.factor={factor}"]


def test_a_standalone_server_grows_into_a_cluster(make_server, tmp_path):
    server = make_server({"kv.snapshot.interval": "200ms"}).start()
    data = pathlib.Path(server.options["data.dir"])
    for table, (_, arguments) in TABLES.items():
        strom(server, "table", "create", table, *COLUMNS, *arguments)
    fill(server, 0, 100)
    expect(failure(server, "table", "alter", "log", *set_factor(3)), r"factor of fluss\.log to 3: .*tablet servers is 1")
    for wrong in ("0", "-1", "x", "3000000000"):
        assert "table.replication.factor" in failure(server, "table", "alter", "log", *set_factor(wrong))
    poll(lambda: find(data, "remote.data/kv/**/_METADATA"), "no snapshot")
    server.stop()

    (tmp_path / "store").mkdir()
    with Store(tmp_path / "store") as store, contextlib.ExitStack() as stack:
        assert command("metadata", "export", str(data), str(tmp_path / "metadata.json"))[0] == 0
        assert command("metadata", "import", f"{STORE}://{store.address}", str(tmp_path / "metadata.json"))[0] == 0
        shared = {STORE_ADDRESS: store.address, "remote.data.dir": str(data / "remote.data")}
        coordinator = stack.enter_context(Role(tmp_path / "coordinator", "coordinator", shared)).start()
        own = [{"tablet-server.id": str(number), **({} if number else {"data.dir": str(data)})} for number in range(3)]
        tablets = [stack.enter_context(Role(tmp_path / f"tablet-{n}", "tablet", shared | own[n])).start() for n in range(3)]
        for table in TABLES:
            poll(lambda table=table: run(coordinator, "table", "alter", table, *set_factor(3)).returncode == 0, "refused", 60)
        fill(coordinator, 100, 150)  # with a new partition
        strom(coordinator, "cluster", "rebalance", "status", "--follow")
        wait_for_health(coordinator, "green")
        assert (health(coordinator)["buckets"], health(coordinator)["replicas"]) == (10, 30)
        strom(coordinator, "cluster", "config", "--set", "log.replica.min-in-sync-replicas-number=2")
        assert "writes need 2 in-sync replicas" in failure(coordinator, "table", "alter", "log", *set_factor(1))

        tablets[0].kill()
        fill(coordinator, 150, 160)
        for table in TABLES:
            assert sorted(row["k"] for row in scan(coordinator, table)) == list(range(160))
            strom(coordinator, "table", "alter", table, *set_factor(2))
        strom(coordinator, "cluster", "rebalance", "status", "--follow")
        assert (health(coordinator)["buckets"], health(coordinator)["replicas"]) == (12, 24)
        tablets[0].start()
        poll(lambda: not find(data, "fluss/**/log-*"), "the removed replicas are not deleted", 60)
        for table in TABLES:
            assert sorted(row["k"] for row in scan(coordinator, table)) == list(range(160))
