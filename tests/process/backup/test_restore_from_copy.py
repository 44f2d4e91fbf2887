"""`strom cluster restore --from` makes a new cluster that needs nothing of the original, and changes neither it nor the copy."""

import contextlib
import json
import shutil

import pytest

import iceberg_readers
import paimon_readers
import secured
import sql
from cli import strom, write
from copy_restores import KINDS, SITE, Interrupter, Table, config_of, files_naming, lake_format, on_store, take_copy
from harness import expect, find, poll
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from lake import sync, table_location
from registry_api import REGISTRY, Registry, record
from restoring import (
    COLUMNS,
    by_key,
    fingerprint,
    keys,
    object_of,
    refused_restore,
    restore,
    rows,
    storage,
    try_restore,
    wait_until_green,
)
from role_cluster import RoleCluster
from server import command
from sql_engines import SqlEngine
from stores import Store

full = pytest.mark.full
pytestmark = pytest.mark.timeout(900)  # Every step of some cases starts several processes.


@pytest.fixture
def site(make_server, tmp_path):
    return lambda name, options=None: make_server(storage(tmp_path / name) | SITE | (options or {}))


def check_with_other_engines(tables, warehouse):
    with contextlib.ExitStack() as stack:
        readers = {
            "paimon": [stack.enter_context(paimon_readers.Reader("pypaimon"))],
            "iceberg": [stack.enter_context(iceberg_readers.Reader("pyiceberg")), stack.enter_context(SqlEngine("duckdb"))],
        }
        for table in tables:
            for reader in readers.get(name := lake_format(table.kind), []):
                found = reader.read(table_location(name, warehouse, table.name))
                assert by_key({"k": row["k"], "v": row["v"]} for row in found) == table.expected(), (reader.name, table.name)


@pytest.mark.parametrize(
    "kinds", [["events", "daily", "cloud_orders", "paimon", "iceberg_orders"], pytest.param(list(KINDS), marks=full)], ids=len
)
def test_tables_of_every_kind_live_on_without_their_original(site, tmp_path, kinds):
    prod, vault = tmp_path / "prod", tmp_path / "vault"
    original = site("prod").start()
    strom(original, "cluster", "config", "--set", f"remote.data.dirs={prod}/second")
    tables = [Table(kind).populate(original) for kind in kinds]
    copied = take_copy(original, vault)
    original.stop()
    before = fingerprint(prod, vault)
    hidden = prod.rename(tmp_path / "hidden")

    server = site("new", {"remote.data.dirs": f"{tmp_path}/new/a,{tmp_path}/new/b"})
    planned = restore(server, "--from", vault, "--dry-run")
    assert not (tmp_path / "new").exists() and not (server.directory / "data").exists()
    report = restore(server, "--from", vault)
    assert (report["recovery_point"], report["tables"]) == (copied["recovery_point"], planned["tables"])
    assert [table["table"] for table in report["tables"]] == sorted(f"fluss.{kind}" for kind in kinds)
    assert report["cluster"] not in (hidden / "remote/.strom_cluster").read_text()
    expect(report["stderr"], "dynamic option remote.data.dirs")
    assert find(tmp_path, "new/a/log/*") and find(tmp_path, "new/b/log/*")
    assert command("metadata", "export", server.directory / "data", server.directory / "export")[0] == 0
    assert files_naming(prod, tmp_path / "new", server.directory) == []
    assert files_naming(vault, tmp_path / "new") == []

    wait_until_green(server.start())
    for table in tables:
        table.check_and_continue(server)
        assert sql.rows(server, f"SELECT k, v FROM {table.name} ORDER BY k") == table.expected()
    check_with_other_engines(tables, tmp_path / "new/remote/warehouse")
    hidden.rename(prod)
    take_copy(server, tmp_path / "vault2")
    for table in tables:
        strom(server, "table", "drop", table.name, "--purge")

    def is_clean():
        strom(server, "backup", "now")
        return not find(tmp_path, "new/*/log/fluss/*") + find(tmp_path, "new/*/kv/fluss/*")

    poll(is_clean, "the dropped tables' files stay", 90, 0.5)
    server.stop()
    assert fingerprint(prod, vault) == before

    third = site("third")
    restore(third, "--from", tmp_path / "vault2")
    third.start()
    for table in tables:
        table.check(third)


def test_users_rules_topics_groups_and_schemas_return(site, tmp_path):
    def start(name):
        server = with_kafka_listener(site(name, secured.ACCOUNTS | REGISTRY))
        return server.with_options({"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"})

    def kafka(server):
        login = {"sasl.mechanism": "PLAIN", "sasl.username": "admin", "sasl.password": secured.password("admin")}
        return Clients(server.kafka_address, server, {"security.protocol": "SASL_PLAINTEXT", **login})

    original = secured.start(start("prod"))
    admin = secured.User(original, "admin")
    admin.fill("t", rows(0, 5), "--buckets", 1)
    (tmp_path / "password").write_text(secured.password("erin"))
    admin.strom("user", "create", "erin", "--new-password-file", tmp_path / "password")
    admin.grant("erin", "READ", "--table", "t")
    assert len(admin.rows("scan", "t", "--group", "readers", "--limit", 2)) == 2
    kafka(original).create("clicks")
    kafka(original).produce("clicks", [b"a", b"b"])
    Registry(original, "admin").register("clicks-value", record("a"))
    schemas = Registry(original, "admin").content()
    admin.strom("backup", "copy", tmp_path / "vault", "--config", config_of(original))
    original.stop()

    server = start("new")
    restore(server, "--from", tmp_path / "vault")
    secured.start(server)
    assert secured.User(server, "erin").rows("scan", "t") == rows(0, 5)
    expect(secured.User(server, "erin").failure("scan", "clicks"), "not authorized|does not exist")
    assert secured.User(server, "admin").rows("scan", "t", "--group", "readers") == rows(2, 5)
    assert kafka(server).produce("clicks", [b"c"]) == [2]
    assert kafka(server).values("clicks") == [b"a", b"b", b"c"]
    assert Registry(server, "admin").content() == schemas
    assert Registry(server, "admin").register("other", record("b")) > 1
    assert files_naming(secured.CANARY, tmp_path / "new/remote") == files_naming("stored_key", tmp_path / "new/remote") == []


def test_a_time_selects_a_checkpoint_and_nothing_unsafe_is_restored(site, tmp_path):
    vault, original = tmp_path / "vault", site("prod").start()
    table = Table("orders").populate(original)
    first, early = take_copy(original, vault), table.copy()
    table.fill(original)
    take_copy(original, vault)
    original.stop()
    before = fingerprint(tmp_path / "prod", original.directory / "data")
    server = site("new")
    (tmp_path / "used").mkdir()
    (tmp_path / "used/notes").touch()
    for setting, message in {
        f"remote.data.dir={tmp_path}/prod/remote": "belongs to cluster",
        f"strom.backup.dir={tmp_path}/prod/backup": "belongs to cluster",
        f"data.dir={original.directory}/data": "belongs to cluster",
        f"remote.data.dirs={tmp_path}/used": "contains notes",
        f"remote.data.dir={vault}/inner": "inside the copy",
    }.items():
        expect(refused_restore(server, "--from", vault, "-D", setting), message)
    expect(refused_restore(server, "--from", vault, "--at", "2020-01-01"), "no checkpoint from before")
    expect(refused_restore(server, "--from", vault, "--at", "yesterday"), "--at: expected a time")
    expect(refused_restore(server, "--from", tmp_path / "used"), "has no checkpoint")
    for damaged in (object_of(vault, r"\.log$"), object_of(vault, r"\.manifest$"), max(find(vault, "checkpoints/*"))):
        content = damaged.read_bytes()
        damaged.write_bytes(content[:-1] + bytes([content[-1] ^ 1]))
        expect(refused_restore(server, "--from", vault), str(damaged))
        damaged.write_bytes(content[:-1])
        expect(refused_restore(server, "--from", vault), str(damaged))
        damaged.write_bytes(content)
    assert not (tmp_path / "new").exists() and not (server.directory / "data").exists()
    assert fingerprint(tmp_path / "prod", original.directory / "data") == before

    assert restore(server, "--from", vault, "--at", first["checkpoint"])["recovery_point"] == first["recovery_point"]
    expect(refused_restore(server, "--from", vault, "--at", "-0s"), "holds a restore of cluster")
    early.check_and_continue(server.start())
    server.stop()
    shutil.rmtree(server.directory / "data")
    expect(refused_restore(server, "--from", vault), "has been started")


@full
def test_a_damaged_copy_is_restored_if_the_loss_is_accepted(site, tmp_path):
    vault, original = tmp_path / "vault", site("prod").start()
    intact = Table("orders").populate(original)
    Table("events").populate(original)
    Table("iceberg").populate(original)
    take_copy(original, vault)
    lost = [object_of(vault, r"events-.*\.log$"), object_of(vault, r"\.parquet$")]
    for path in lost:
        path.unlink()
    server = site("new")
    expect(refused_restore(server, "--from", vault), *(f"{path} is missing" for path in lost), "--accept-loss")
    expect(restore(server, "--from", vault, "--accept-loss")["stderr"], *(f"{path} is missing" for path in lost))
    intact.check_and_continue(server.start())


def test_every_bucket_serves_what_is_left_after_an_accepted_loss(site, tmp_path):
    # A snapshot would keep the lost rows, and the first one may be due early in any interval.
    vault, original = tmp_path / "vault", site("prod", {"kv.snapshot.interval": "0s"}).start()
    keyed, log = ["--primary-key", "k"], []
    iceberg = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.format=iceberg"]
    diskless = ["--set", "table.storage=object"]
    first, middle, last, manifest = r"/0+\.log", r"/0+2\.log", r"/0+4\.log", r"\.manifest"
    cases = [  # the table's flags, its lost files, and the keys that are left
        (keyed, [first], [2, 3, 4, 5]),
        (keyed, [middle], [0, 1, 4, 5]),
        (keyed, [last, manifest], [0, 1, 2, 3]),
        (keyed, [first, middle, last], []),
        (keyed + diskless, [first], []),
        (keyed + iceberg, [middle], [0, 1, 4, 5]),
        (log, [first], [2, 3, 4, 5]),
        (log, [middle], [4, 5]),
        (log, [last], [0, 1, 2, 3]),
        (log, [first, middle, last], []),
        (log, [manifest], [0, 1, 2, 3, 4, 5]),
        (log + diskless, [first], []),
        (log + iceberg, [first, middle, last], []),
        (log + iceberg, [first], [2, 3, 4, 5]),
    ]
    tables = {f"t{number}": case for number, case in enumerate(cases)}

    def add(server, name, first, end):
        write(server, "upsert" if "k" in tables[name][0] else "append", name, rows(first, end))

    for name, (flags, _, _) in tables.items():
        strom(original, "table", "create", name, *COLUMNS, "--buckets", 1, *flags)
    for start in (0, 2, 4):
        for name, (flags, _, _) in tables.items():
            if start == 0 or diskless[1] not in flags:  # Small segments of diskless tables are merged.
                add(original, name, start, start + 2)
        strom(original, "backup", "now")
    take_copy(original, vault)
    original.stop()
    for name, (_, lost, _) in tables.items():
        for pattern in lost:
            object_of(vault, rf"/{name}-.*{pattern}$").write_bytes(b"corrupt")
    server = site("new")
    for _ in range(2):
        warnings = restore(server, "--from", vault, "--accept-loss")["stderr"]
        expect(warnings, "t1: the changes at offsets 2 to 3 are left out", "`strom lake repair fluss.t13 --accept-loss`")
    strom(server.start(), "lake", "repair", "fluss.t13", "--accept-loss", "--yes")
    for name in ("t5", "t12", "t13"):
        sync(server, name)
    wait_until_green(server)
    for name, (_, _, left) in tables.items():
        add(server, name, 9, 10)
        assert sorted(keys(server, name)) == [*left, 9], name
        assert sql.rows(server, f"SELECT count(*) AS n FROM {name}") == [{"n": len(left) + 1}], name
    take_copy(server, tmp_path / "vault2")


def test_queries_by_key_find_the_lost_changes_that_the_lake_has(site, tmp_path):
    vault, original = tmp_path / "vault", site("prod", {"kv.snapshot.interval": "0s"}).start()
    lake = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.format=iceberg"]
    strom(original, "table", "create", "t", *COLUMNS, "--buckets", 1, "--primary-key", "k", *lake)
    for start in (0, 2, 4):
        write(original, "upsert", "t", rows(start, start + 2))
        strom(original, "backup", "now")
    sync(original, "t")
    take_copy(original, vault)
    original.stop()
    object_of(vault, r"/t-.*/0+2\.log$").write_bytes(b"corrupt")
    server = site("new")
    expect(restore(server, "--from", vault, "--accept-loss")["stderr"], "offsets 2 to 3 are left out")
    wait_until_green(server.start())
    assert sorted(keys(server, "t")) == list(range(6))
    assert sql.values(server, "SELECT k FROM t WHERE k IN (1, 2, 7) ORDER BY k") == [(1,), (2,)]
    write(server, "upsert", "t", rows(2, 3))  # The KV store takes it for an insert.
    sync(server, "t")
    assert sql.values(server, 'SELECT count(*) FROM t UNION ALL SELECT count(k) FROM "t$lake"') == [(6,), (6,)]


def test_a_changelog_or_a_lake_makes_up_for_lost_files(site, tmp_path):
    vault, original = tmp_path / "vault", site("prod").start()
    lost = {"orders": "/shared/.*", "cloud_orders": "/_METADATA", "iceberg_orders": r"/0+\.log", "paimon": r"-p1/0/.*/0+\.log"}
    tables = [Table(kind).populate(original) for kind in lost]
    poll(lambda: all(find(tmp_path, f"prod/remote/kv/fluss/{name}-*/*/*/_METADATA") for name in list(lost)[:3]), "no snapshot")
    take_copy(original, vault)
    original.stop()
    for name, pattern in lost.items():
        object_of(vault, rf"^(?=.*/{name}-).*{pattern}$").unlink()
    server = site("new")
    restore(server, "--from", vault, "--accept-loss")
    wait_until_green(server.start())
    for table in tables:
        table.check_and_continue(server)


@pytest.mark.parametrize("kills", ["one", pytest.param("at every write", marks=full)])
def test_a_killed_restore_resumes_and_sends_no_request_to_the_original(make_server, minio, kills):
    with Interrupter(minio) as relay:
        original, vault = make_server(on_store(relay, "prod")).start(), minio.root("vault")
        kinds = ["orders", "cloud"] if kills == "one" else ["daily", "cloud_orders", "paimon", "iceberg_orders"]
        tables = [Table(kind).populate(original) for kind in kinds]
        take_copy(original, vault)
        server = make_server(on_store(relay, "new"))
        words = ["cluster", "restore", "--from", vault, "--config", config_of(server)]
        assert not relay.run(*words, skipped=6 if kills == "one" else 0)
        # A later checkpoint must not be mixed with the files of the first.
        tables[0].copy().fill(original)
        take_copy(original, vault)
        original.stop()
        written = {f"/{minio.bucket}/{key}" for key in minio.objects("new/data/log") + minio.objects("new/data/kv")}
        relay.requests.clear()
        if kills == "one":
            assert written
            for refusal in (server.refusal(), refused_restore(server), refused_restore(server, "-D", "strom.backup.dir=")):
                expect(refusal, "repeat `strom cluster restore --from COPY`")
            relay.requests.clear()
        else:
            while not relay.run(*words):
                pass
        restore(server, "--from", vault)
        server.start()
        for table in tables:
            table.check_and_continue(server, "--config", config_of(server))
        strom(server, "backup", "now")
        server.stop()
        assert len(relay.requests) > 50
        assert [request.head for request in relay.requests if "prod" in request.head.split()[1]] == []
        assert not written & set(relay.take_writes())


@pytest.mark.parametrize("servers", [2, pytest.param(0, marks=full)])
def test_a_cluster_is_restored_on_other_servers(site, tmp_path, servers):
    def make_cluster(name, ids):
        options = storage(tmp_path / name) | SITE | {"default.replication.factor": len(ids)}
        cluster = stack.enter_context(RoleCluster(tmp_path / f"{name}-roles", store, options))
        cluster.tablets = [cluster.tablet(number) for number in ids]
        return cluster

    def start(cluster):
        cluster.start(cluster.coordinator, *cluster.tablets)
        count, status = len(cluster.tablets), ["cluster", "status", "--output", "json"]
        poll(lambda: len(json.loads(strom(cluster, *status))["tablet_servers"]) == count, "a server has not registered")
        return cluster

    with contextlib.ExitStack() as stack:
        store = stack.enter_context(Store(tmp_path))
        original = start(make_cluster("prod", [0, 1, 2]))
        tables = [Table(kind).populate(original) for kind in ("events", "daily", "cloud")]
        take_copy(original, tmp_path / "vault", config_of(original.coordinator))
        if servers:
            target = make_cluster("new", [7, 8])
            taken = {key: value for key, value in original.options.items() if key.endswith(".root")}
            done = try_restore(target.coordinator.options | taken, "--from", tmp_path / "vault", "--dry-run", directory=tmp_path)
            expect(done.stderr, "the metadata store belongs to cluster")
            report = restore(target.coordinator, "--from", tmp_path / "vault", "--servers", "7,8")
            start(target)
        else:
            report = restore(target := site("new"), "--from", tmp_path / "vault")
            target.start()
        expect(report["stderr"], f"fluss.daily had 3 replicas, and is restored with {servers or 1}")
        wait_until_green(target)
        for table in tables:
            table.check_and_continue(target)
        write(original, "append", "events", rows(1000, 1001))
        assert keys(original, "events")[-1] == 1000


@full
def test_a_pipeline_is_paused_and_then_applies_each_record_once(site, tmp_path):
    def produce(server, first, end):
        Clients(server.kafka_address, server).produce("clicks", [json.dumps(row).encode() for row in rows(first, end)])

    original = with_kafka_listener(site("prod")).start()
    Clients(original.kafka_address, original).create("clicks")
    produce(original, 0, 5)
    strom(original, "ingest", "create", "feed", "--topics", "clicks")
    strom(original, "ingest", "sync", "feed")
    take_copy(original, tmp_path / "vault")
    server = with_kafka_listener(site("new"))
    expect(restore(server, "--from", tmp_path / "vault")["stderr"], "pipeline feed is restored paused")
    produce(server.start(), 5, 8)
    expect(strom(server, "ingest", "list"), "feed .*paused")
    strom(server, "ingest", "resume", "feed", "--force")
    strom(server, "ingest", "sync", "feed")
    assert (keys(server, "feed.clicks"), keys(original, "feed.clicks")) == (list(range(8)), list(range(5)))
