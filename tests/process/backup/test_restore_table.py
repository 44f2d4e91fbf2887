"""`strom table restore` adds one table of a copy to a running cluster, and changes nothing if it refuses."""

import json
import shutil
import time

import pytest

import secured
from cli import failure, run, scan, strom, write
from copy_restores import (
    KINDS,
    SITE,
    Interrupter,
    Table,
    config_of,
    files_naming,
    on_store,
    refused_table,
    restore_table,
    take_copy,
)
from harness import expect, find, poll
from kafka_clients import Clients
from kafka_fixtures import with_kafka_listener
from registry_api import REGISTRY, Registry, record
from restoring import COLUMNS, fingerprint, object_of, restore, rows, storage, wait_until_green
from short_writers import DAY_MS, set_clock

full = pytest.mark.full
pytestmark = pytest.mark.timeout(900)  # Every step of some cases starts several processes.


@pytest.fixture
def site(make_server, tmp_path):
    return lambda name, options=None: make_server(storage(tmp_path / name) | SITE | (options or {}))


@pytest.fixture
def vault(tmp_path):
    return tmp_path / "vault"


def table_names(server):
    return strom(server, "table", "list").split()


@pytest.mark.parametrize(
    "kinds", [["daily", "cloud", "iceberg", "paimon_orders"], pytest.param(list(KINDS), marks=full)], ids=len
)
def test_an_earlier_state_returns_beside_the_table(site, vault, kinds):
    server = site("prod").start()
    tables = [Table(kind).populate(server) for kind in kinds]
    first, restored = take_copy(server, vault), [table.copy(f"{table.name}_old") for table in tables]
    tables[0].fill(server)
    take_copy(server, vault)
    before = fingerprint(vault)
    for table, old in zip(tables, restored, strict=True):
        report = restore_table(server, table.name, vault, "--at", first["checkpoint"], "--as", old.name)
        assert (report["table"], report["recovery_point"]) == (f"fluss.{old.name}", first["recovery_point"])
        assert report["readers"] == "everyone"
        old.check_and_continue(server)
    wait_until_green(server)
    assert fingerprint(vault) == before
    for table in tables:
        table.check(server)
        strom(server, "table", "drop", table.name, "--purge")
    take_copy(server, vault)
    server.kill()
    shutil.rmtree(server.directory / "data")
    restore(server)
    server.start()
    for old in restored:
        old.check(server)


@pytest.mark.parametrize("kind", ["iceberg_orders", pytest.param("paimon", marks=full)])
def test_a_dropped_table_is_restored_under_its_name_and_can_still_be_undropped(site, vault, kind):
    server = site("prod").start()
    table = Table(kind).populate(server)
    take_copy(server, vault)
    restored = table.copy()
    table.fill(server)
    expect(refused_table(server, kind, vault), "already exists", "--as")
    strom(server, "table", "drop", kind)
    assert restore_table(server, kind, vault, "--dry-run")["restored"] is False
    assert table_names(server) == []
    restore_table(server, kind, vault)
    restored.check_and_continue(server)
    strom(server, "table", "drop", kind, "--purge")
    strom(server, "table", "undrop", kind)
    table.check_and_continue(server)


@full
def test_tables_move_to_a_cluster_that_uses_their_ids(site, make_cluster, vault, tmp_path):
    original = site("prod").start()
    strom(original, "database", "create", "shop", "--comment", "the shop")
    tables = [Table(kind, f"shop.{kind}").populate(original) for kind in KINDS]
    strom(original, "table", "alter", "shop.events", "--set", "note=kept")
    take_copy(original, vault)
    original.stop()
    before = fingerprint(tmp_path / "prod", vault)
    options = storage(tmp_path / "new") | SITE | {"strom.lake.tiering": "builtin"}
    cluster = make_cluster(options, 2)
    (config := tmp_path / "new.yaml").write_text("".join(f"{key}: {value}\n" for key, value in options.items()))
    own = [Table(kind).populate(cluster) for kind in ("daily", "orders")]
    for table in tables:
        restore_table(cluster, table.name, vault, config=config)
    assert files_naming(tmp_path / "prod", tmp_path / "new/remote/kv", tmp_path / "new/remote/warehouse") == []
    expect(strom(cluster, "table", "info", "shop.events"), "note=kept")
    for table in tables + own:
        table.check_and_continue(cluster)
    for table in tables:
        strom(cluster, "table", "drop", table.name, "--purge")
    for table in own:
        table.check(cluster)
    assert fingerprint(tmp_path / "prod", vault) == before


def test_columns_and_generated_ids_continue(site, vault):
    server = site("prod").start()
    strom(server, "table", "create", "t", *COLUMNS, "--column", "n BIGINT", "--primary-key", "k", "--auto-increment", "n")
    write(server, "upsert", "t", rows(0, 3))
    strom(server, "table", "alter", "t", "--add-column", "w INT")
    write(server, "upsert", "t", [{"k": 3, "v": "x", "w": 1}])
    take_copy(server, vault)
    restore_table(server, "t", vault, "--as", "other.u")
    assert scan(server, "other.u") == scan(server, "t")
    write(server, "upsert", "other.u", rows(4, 9))
    assert len({row["n"] for row in scan(server, "other.u")}) == 9


def test_rows_that_have_expired_since_can_be_kept(site, vault, tmp_path):
    clock = set_clock(tmp_path, int(time.time() * 1000) - 2 * DAY_MS)
    server = site("prod", clock | {"log.retention.check-interval": "50ms"}).start()
    strom(server, "table", "create", "t", *COLUMNS, "--set", "table.log.ttl=1d")
    write(server, "append", "t", rows(0, 3))
    take_copy(server, vault)
    set_clock(tmp_path, int(time.time() * 1000))
    expect(refused_table(server, "t", vault, "--as", "u", "--set", "table.storage=object"), "invalid key")
    expect(refused_table(server, "t", vault, "--as", "u", "--set", "table.log.ttl=soon"), "soon")
    restore_table(server, "t", vault, "--as", "kept", "--set", "table.log.ttl=0s")
    done = run(server, "table", "restore", "t", "--from", vault, "--as", "u", "--config", config_of(server))
    expect(done.stderr, "rows of the copy are older", "--set table.log.ttl=0s")
    poll(lambda: scan(server, "u") == [], "the rows do not expire")
    assert scan(server, "kept") == rows(0, 3)


def test_a_refusal_changes_nothing(site, make_server, vault, tmp_path):
    original = site("prod").start()
    Table("paimon").populate(original)
    take_copy(original, vault)
    server = site("new").start()
    Table("events").create(server)
    # The lake table of another cluster has the name.
    shutil.copytree(tmp_path / "prod/remote/warehouse/fluss.db/paimon", tmp_path / "new/remote/warehouse/fluss.db/foreign")
    strom(server, "backup", "now")
    before = fingerprint(tmp_path / "new/remote/log", tmp_path / "new/remote/warehouse", tmp_path / "new/remote/lake")
    expect(refused_table(server, "missing", vault), "has no table fluss.missing", "--at")
    expect(refused_table(server, "paimon", vault, "--as", "events"), "fluss.events already exists")
    expect(refused_table(server, "paimon", vault, "--as", "foreign"), "Nothing was changed", "--as")
    expect(refused_table(server, "paimon", vault, "--as", "__strom.t"), "internal|invalid")
    expect(refused_table(server, "paimon", vault, "--as", "../t"), "invalid")
    expect(refused_table(make_server().start(), "paimon", vault), "set remote.data.dir")
    for pattern in (r"\.log$", r"\.offsets$", r"\.parquet$"):
        damaged = object_of(vault, pattern)
        aside = damaged.rename(tmp_path / "aside")
        expect(refused_table(server, "paimon", vault, "--as", "fresh.t"), f"{damaged} is missing", "nothing was changed")
        aside.rename(damaged)
    assert fingerprint(tmp_path / "new/remote/log", tmp_path / "new/remote/warehouse", tmp_path / "new/remote/lake") == before
    assert "fresh" not in strom(server, "database", "list")
    restore_table(server, "paimon", vault)
    assert find(tmp_path, "new/remote/log/fluss/paimon-1"), "a refusal has taken an ID"


def test_a_topic_brings_its_schemas(site, vault):
    def start(name):
        server = with_kafka_listener(site(name, REGISTRY)).start()
        return server, Clients(server.kafka_address, server), Registry(server)

    original, kafka, registry = start("prod")
    kafka.create("web.clicks")
    kafka.produce("web.clicks", [b"a", b"b"])
    ids = [registry.register("web.clicks-value", record(*fields)) for fields in ("a", "ab")]
    registry.ok("DELETE", "/subjects/web.clicks-value/versions/1")
    registry.ok("PUT", "/config/web.clicks-value", {"compatibility": "FULL"})
    registry.register("shared", record("s"))
    key = registry.register("web.clicks-key", '["null", "Row"]', references=[{"name": "Row", "subject": "shared", "version": 1}])
    registry.register("unrelated-value", record("u"))
    take_copy(original, vault)
    assert restore_table(original, "web.clicks", vault, "--as", "old")["subjects"] == "old-key, old-value"
    assert (kafka.values("old"), registry.get("/subjects/old-value/versions/latest")["id"]) == ([b"a", b"b"], ids[1])

    server, kafka, registry = start("new")
    restore_table(server, "web.clicks", vault)
    assert kafka.produce("web.clicks", [b"c"]) == [2]
    assert kafka.values("web.clicks") == [b"a", b"b", b"c"]
    assert registry.get("/subjects") == ["shared", "web.clicks-key", "web.clicks-value"]
    assert [registry.schema(number) for number in ids] == [record("a"), record("a", "b")]
    assert registry.get("/subjects/web.clicks-value/versions") == [2]
    assert registry.get("/config/web.clicks-value") == {"compatibilityLevel": "FULL"}
    assert registry.register("web.clicks-value", record("a", "b", "c")) > key

    server, kafka, registry = start("other")
    registry.register("own-value", record("z"))
    expect(refused_table(server, "web.clicks", vault), "belongs to another schema", "--skip-schemas")
    assert table_names(server) == []
    restore_table(server, "web.clicks", vault, "--skip-schemas")
    assert (kafka.values("web.clicks"), registry.get("/subjects")) == ([b"a", b"b"], ["own-value"])


def test_only_an_administrator_restores_and_learns_who_can_read(site, vault):
    server = secured.start(site("prod", secured.SECURED))
    admin, alice, bob = (secured.User(server, name) for name in ("admin", "alice", "bob"))
    admin.strom("database", "create", "open")
    admin.fill("t", rows(0, 3))
    admin.grant("alice", "ALL", "--database", "open")
    admin.grant("alice", "ALL", "--table", "t")
    admin.grant("bob", "ALL", "--cluster")
    admin.grant("carol", "READ", "--table", "open.u")
    admin.grant("dave", "READ", "--table", "t")
    admin.grant("nobody", "WRITE", "--database", "open")
    admin.strom("backup", "copy", vault, "--config", config_of(server))
    words = ["table", "restore", "t", "--from", vault, "--as", "open.u", "--config", config_of(server)]
    expect(alice.failure(*words), "not authorized")
    assert json.loads(bob.strom(*words, "--output", "json"))["readers"] == "User:alice, User:bob, User:carol, super users"
    assert secured.User(server, "carol").rows("scan", "open.u") == rows(0, 3)
    secured.User(server, "dave").failure("scan", "open.u")


def restore_words(server, relay, table, name):
    """Only the command's requests go through the relay."""
    source = ["--from", relay.minio.root("vault"), "--config", config_of(server), "-D", f"s3.endpoint={relay.endpoint}"]
    return ["table", "restore", table, "--as", name, *source, "--server", f"localhost:{server.port}"]


def start_on_store(make_server, relay, options=None):
    return make_server(on_store(relay, "prod") | {"s3.endpoint": relay.minio.endpoint} | (options or {})).start()


@full
@pytest.mark.parametrize("kind", ["daily", "paimon", "iceberg_orders"])
def test_a_restore_is_killed_at_every_write(make_server, minio, kind):
    with Interrupter(minio) as relay:
        server = start_on_store(make_server, relay)
        table = Table(kind).populate(server)
        take_copy(server, minio.root("vault"))
        kills = 0
        while not relay.run(*restore_words(server, relay, kind, "again")):
            assert table_names(server) == [kind]
            if (kills := kills + 1) == 2:
                server.kill()
                server.start()
        assert kills > 2
        assert len({key.split("/")[4] for key in minio.objects("prod/data/log/fluss/again-")}) == 1
        table.copy("again").check_and_continue(server, "--config", config_of(server))


def test_a_killed_restore_resumes_and_an_abandoned_one_is_deleted(make_server, minio, tmp_path):
    now = int(time.time() * 1000)
    with Interrupter(minio) as relay:
        server = start_on_store(make_server, relay, set_clock(tmp_path, now) | {"strom.backup.interval": "100ms"})
        table = Table("orders").populate(server)
        take_copy(server, minio.root("vault"))
        for name in ("resumed", "abandoned"):
            assert not relay.run(*restore_words(server, relay, "orders", name), skipped=len(relay.seen) + 3)
        strom(server, "backup", "now")  # A reservation reaches the backup only after the interval.
        server.kill()
        shutil.rmtree(server.directory / "data")
        restore(server)
        server.start()
        written = {f"/{minio.bucket}/{key}" for key in minio.objects("prod/data") if "/resumed-" in key}
        relay.take_writes()
        assert relay.run(*restore_words(server, relay, "orders", "resumed"), skipped=10**6)
        assert written and not written & set(relay.take_writes())
        assert [key for key in minio.objects("prod/data") if "/abandoned-" in key]
        set_clock(tmp_path, now + DAY_MS + 1000)
        poll(lambda: not [key for key in minio.objects("prod/data") if "/abandoned-" in key], "the files stay", 60, 0.2)
        table.copy("resumed").check_and_continue(server, "--config", config_of(server))
        failure(server, "scan", "abandoned")


@full
def test_a_purge_spares_the_lake_table_of_an_unfinished_restore(make_server, minio):
    with Interrupter(minio) as relay:
        server = start_on_store(make_server, relay)
        table = Table("paimon").populate(server)
        take_copy(server, minio.root("vault"))

        def copied():
            return {key for key in minio.objects("prod/data/warehouse") if "/again/" in key}

        relay.is_fatal = lambda method, path: method == "PUT" and path.endswith(".parquet")
        assert not relay.run(*restore_words(server, relay, "paimon", "again"))
        del relay.is_fatal
        before = copied()
        assert any(key.endswith(".parquet") for key in before)
        expect(failure(server, "table", "purge", "again"), "not found")
        assert copied() >= before
        assert relay.run(*restore_words(server, relay, "paimon", "again"), skipped=10**6)
        table.copy("again").check_and_continue(server, "--config", config_of(server))


@full
@pytest.mark.parametrize("kind", ["paimon", "iceberg"])
def test_a_restore_replaces_an_interrupted_one_of_another_checkpoint(make_server, minio, kind):
    with Interrupter(minio) as relay:
        server = start_on_store(make_server, relay)
        table = Table(kind).populate(server)
        take_copy(server, minio.root("vault"))
        while not [key for key in minio.objects("prod/data/warehouse") if "/again/" in key and key.endswith(".parquet")]:
            assert not relay.run(*restore_words(server, relay, kind, "again"))
        table.fill(server)
        take_copy(server, minio.root("vault"))
        assert relay.run(*restore_words(server, relay, kind, "again"), skipped=10**6)
        table.copy("again").check_and_continue(server, "--config", config_of(server))
