"""`strom ingest`, its supervision and its monitoring, against a real PostgreSQL."""

import contextlib
import itertools
import json
import os
import re
import shutil
import signal

import pytest
from confluent_kafka.admin import NewPartitions

import secured
from cli import run, scan, strom, write
from harness import expect, poll
from http_api import ANY_PORT, Api
from ingest_fixtures import INGEST_OPTIONS, LIMIT_S, Pipeline, worker_pids
from ports import free_port
from postgres import PASSWORD, Postgres
from restoring import ON_DEMAND, restore, storage
from roles import Role
from secured import CANARY, SECURED, SecuredCluster, User, UserApi
from server import Server, command
from status_api import Metrics, await_green, await_issue, issues
from stores import STORE, STORE_ADDRESS, Store

NUMBERS = itertools.count()
UNUSED = f"127.0.0.1:{free_port()}"  # only in commands that are refused before they connect


@pytest.fixture(scope="module")
def postgres():
    with Postgres(max_slot_wal_keep_size=-1) as process:
        yield process.start()


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("ingest")).with_options(INGEST_OPTIONS | ANY_PORT) as server:
        yield server.start()


@pytest.fixture
def source(postgres):
    database = postgres.database(f"shop{next(NUMBERS)}")
    for table in ("orders", "users"):
        database.execute(f"CREATE TABLE {table} (id int PRIMARY KEY, day date)", f"INSERT INTO {table} VALUES (1), (2)")
    return database


@pytest.fixture
def pipeline(shared, source):
    """Not created yet."""
    with Pipeline(shared, source.name) as made:
        yield made


def slots(source):
    return [name for (name,) in source.execute("SELECT slot_name FROM pg_replication_slots WHERE database = current_database()")]


def synced_ids(pipeline, table="orders"):
    pipeline.sync()
    return [row["id"] for row in pipeline.rows(table)]


def listed(target):
    return {one["name"]: one for one in json.loads(strom(target, "ingest", "list", "--output", "json"))["pipelines"]}


def sql_warnings(pipeline, table):
    done = run(pipeline.target, "sql", f"SELECT count(*) FROM {pipeline.name}.{table} a JOIN {pipeline.name}.{table} USING (id)")
    assert done.returncode == 0, done.stderr
    return done.stderr.splitlines()


def apply_remedy(target, message):
    strom(target, *re.search(r"`strom (ingest [^`]*)`", message)[1].split())


def test_a_pipeline_from_its_creation_to_its_drop(shared, source, pipeline):
    checked = pipeline.run("create", *source.arguments, "--dry-run")
    assert [table["source"] for table in checked["tables"]] == ["public.orders", "public.users"]
    assert (listed(shared), slots(source)) == ({}, [])
    pipeline.create(*source.arguments, "--tables", "public.*", "--buckets", 3, "--set", "table.datalake.enabled=true")
    assert "already exists" in pipeline.failure("create", *source.arguments)
    pipeline.create(*source.arguments, "--if-not-exists")
    assert synced_ids(pipeline) == [1, 2]
    assert slots(source) == [pipeline.status()["slot"]]
    expect(strom(shared, "ingest", "status", pipeline.name), r"state +streaming", r"public.orders +orders +streaming +2")
    assert "is in the lake" in strom(shared, "lake", "sync", f"{pipeline.name}.orders")

    pipeline.run("pause")
    assert (worker_pids(shared.process.pid), listed(shared)[pipeline.name]["state"]) == ([], "paused")
    source.execute("INSERT INTO orders VALUES (3)")
    assert f"strom ingest resume {pipeline.name}" in pipeline.failure("sync")
    pipeline.run("resume")
    assert synced_ids(pipeline) == [1, 2, 3]

    pipeline.run("drop")
    assert (listed(shared), slots(source), source.execute("SELECT * FROM pg_publication")) == ({}, [], [])
    assert len(pipeline.rows("orders")) == 3
    assert "not found" in pipeline.failure("status")
    metadata = b"".join(path.read_bytes() for path in (shared.directory / "data/metadata.store").iterdir())
    assert source.url.encode() in metadata and PASSWORD.encode() not in metadata and PASSWORD not in shared.text()


@pytest.mark.parametrize(("arguments", "message"), [
    (["--from", f"postgres://u:{CANARY}@{UNUSED}/d"], "--password-file"),
    (["--from", f"mysql://u@{UNUSED}/d?password={CANARY}"], "--password-file"),
    ([f"postgres://u:{CANARY}@{UNUSED}/d"], "unexpected URL"),
    (["--from", f"kafka://{UNUSED}", "--topics", "t", "--kafka-property", f"sasl.password={CANARY}"], "--password-file"),
    (["--from", f"kafka://{UNUSED}", "--topics", "t", "--kafka-property", f"sasl.password:{CANARY}"], "key=value"),
    (["--topics", "t", "--set", f"iceberg.s3.secret-access-key={CANARY}"], "holds a secret"),
    ([], "expected --topics"),
    (["--tables", "t"], "requires a database"),
    (["--topics", "t", "--format", "avro"], "Use registry"),
    (["--topics", "t", "--database", "__strom"], "invalid --database"),
    (["--topics", "t", "--buckets", "0"], "at least 1"),
    (["--topics", "t", "--set", "table.log.tll=1d"], "table.log.tll"),
    (["--topics", "t", "--set", "table.replication.factor=3"], "could not create its tables"),
    (["--from", f"postgres://{UNUSED}/d", "--mode", "upsert"], "only to topics"),
    (["--topics", "t", "--exclude-columns", "t.c"], "requires a database"),
    (["--from", f"postgres://{UNUSED}/d", "--exclude-columns", "ssn"], "TABLE.COLUMN"),
    (["--from", f"postgres://{UNUSED}/d", "--check-timeout", "2h"], "invalid --check-timeout"),
])
def test_an_invalid_definition_is_refused_without_its_secret(shared, arguments, message):
    done = run(shared, "ingest", "create", "bad", *arguments)
    assert done.returncode != 0 and message in done.stderr
    assert CANARY not in done.stdout + done.stderr + shared.text()
    assert "bad" not in listed(shared)


def test_a_stopped_table_shows_everywhere_until_its_remedy(shared, source, pipeline):
    pipeline.create(*source.arguments).sync()
    source.execute("INSERT INTO orders VALUES (3, 'infinity')", "INSERT INTO users VALUES (3)")
    expect(pipeline.failure("sync"), "orders is stopped", "day", "--on-bad-value null")
    assert len(pipeline.rows("users")) == 3
    assert f"{pipeline.name}.orders" in issues(shared)["ingest_table_stopped"]
    expect(run(shared, "doctor").stdout, "has stopped table", "max_slot_wal_keep_size")
    [warning] = sql_warnings(pipeline, "orders")
    assert "has stopped it" in warning and not sql_warnings(pipeline, "users")
    expect(pipeline.failure("verify"), "orders was not compared", "--on-bad-value null")
    api = Api(shared)
    by_key = api.sql(f"SELECT id FROM {pipeline.name}.orders WHERE id = 1")[1]
    assert (by_key["rows"], by_key["warnings"]) == ([["1"]], [warning.removeprefix("warning: ")])
    [shown] = api.get("pipelines", name=pipeline.name)["pipelines"]
    assert {table["table"]: table["state"] for table in shown["tables"]} == {"orders": "stopped", "users": "streaming"}
    metric = "fluss_coordinator_ingest_stoppedTables"
    poll(lambda: Metrics(api.port).sum(metric, pipeline=pipeline.name) == 1, "no metric shows the stopped table")

    pipeline.run("alter", "--on-bad-value", "null")
    assert synced_ids(pipeline) == [1, 2, 3]
    await_green(shared)
    pipeline.run("drop")
    assert not Metrics(api.port).all(metric)


def test_verify_shows_differences_everywhere_and_changes_nothing(shared, source, pipeline):
    pipeline.create(*source.arguments).sync()
    assert pipeline.run("verify")["equal"]
    write(shared, "delete", f"{pipeline.name}.orders", [{"id": 1}])
    write(shared, "upsert", f"{pipeline.name}.orders", [{"id": key, "day": "2020-01-01"} for key in (2, 8, 9)])
    done = run(shared, "ingest", "verify", pipeline.name, "--full-speed")
    assert done.returncode == 1
    expect(done.stdout, "orders +differs +2 +1 +1 +2", "users +equal +2 +0 +0 +0")
    assert [table["table"] for table in pipeline.run("verify", "public.users")["tables"]] == ["users"]
    assert "has no table 'order'" in pipeline.failure("verify", "order")
    assert [row["id"] for row in pipeline.rows("orders")] == [2, 8, 9]

    counts = "1 row missing, 1 different, 2 extra"
    assert f"{counts}; not repaired" in strom(shared, "ingest", "status", pipeline.name)
    assert f"`strom ingest resync {pipeline.name} orders`" in run(shared, "ingest", "status", pipeline.name).stderr
    assert counts in issues(shared)["ingest_table_differs"] and counts in run(shared, "doctor").stdout
    assert counts in sql_warnings(pipeline, "orders")[0]
    api = Api(shared)
    assert api.get("pipelines", name=pipeline.name)["pipelines"][0]["tables"][0]["last_pass"]["extra"] == "2"
    poll(lambda: Metrics(api.port).sum("fluss_coordinator_ingest_differingTables") == 1, "no metric shows the differences")

    apply_remedy(shared, done.stderr)
    pipeline.sync()
    assert pipeline.rows("orders") == [{"id": 1, "day": None}, {"id": 2, "day": None}]
    poll(lambda: Metrics(api.port).sum("fluss_coordinator_ingest_repairedRows") == 4, "no metric shows the repair")
    await_green(shared)
    pipeline.run("pause")
    assert "is paused" in pipeline.failure("verify")


def test_create_shows_its_plan_and_alter_keeps_its_rules(shared, source, pipeline):
    source.execute("ALTER TABLE users ADD ssn text DEFAULT 'x', ADD fee numeric", "CREATE TABLE clicks (url text)")
    arguments = [*source.arguments, "--exclude-columns", "users.ssn", "--column-type", "users.fee=DECIMAL(38,15)"]
    plan = {table["source"]: table for table in pipeline.run("create", *arguments, "--dry-run")["plan"]}
    assert [table["action"] for _, table in sorted(plan.items())] == ["skip", "mirror", "mirror"]
    assert (plan["public.users"]["key"], plan["public.users"]["excluded_columns"]) == (["id"], ["ssn"])
    text = strom(shared, "ingest", "create", pipeline.name, *arguments, "--dry-run", "--append-only", "clicks")
    expect(text, "clicks: append", r"users: mirror by primary key \(id\)", "left out: ssn", r"fee becomes DECIMAL\(38, 15\)")

    created = run(shared, "ingest", "create", pipeline.name, *arguments)
    apply_remedy(shared, created.stderr.partition("a TRUNCATE")[2])
    pipeline.sync()
    pipeline.run("alter", "--exclude-columns", "orders.day, users.ssn", "--repair-load", "1")
    assert "invalid --exclude-columns" in pipeline.failure("alter", "--exclude-columns", "")
    assert "exclude-columns:users.ssn" in pipeline.failure("alter", "--remove-rule", "users.ssn")
    assert "exists without" in pipeline.failure("create", *arguments, "--if-not-exists", "--exclude-columns", "users.day")
    settings = pipeline.sync()["settings"]
    assert (settings["repair"], settings["on-truncate"], settings["exclude-columns"]) == ("auto", "keep", "users.ssn\norders.day")
    assert [row.get("ssn") for row in pipeline.rows("users")] == [None, None]

    [notice] = pipeline.run("alter", "--remove-rule", "exclude-columns:users.ssn", "--exclude", "orders")["notices"]
    assert notice["message"] == "no longer mirrored: public.orders"
    pipeline.sync()
    assert [row.get("ssn") for row in pipeline.rows("users")] == ["x", "x"]
    assert "--exclude" in pipeline.failure("alter", "--exclude", "*")


def test_large_tables_get_buckets_by_their_size(make_server, source):
    server = make_server(INGEST_OPTIONS).start()
    sizes = {"small": (16e6, 1), "medium": (40e6, 3), "large": (1e9, 16), "huge": (1.2e9, 19)}
    for name, (rows, _) in sizes.items():
        source.execute(f"CREATE TABLE {name} (id int PRIMARY KEY) WITH (autovacuum_enabled = false)")
        source.execute(f"INSERT INTO {name} VALUES (1)")
        source.administer(f"UPDATE pg_class SET reltuples = {rows}, relpages = 1 WHERE relname = '{name}'")
    create = ["ingest", "create", "sized", *source.arguments, "--tables", ",".join(sizes)]
    advice = run(server, *create, "--dry-run").stderr
    expect(advice, "public.medium has about 40000000 rows, which need 3 buckets", "--buckets auto")
    assert "buckets" not in run(server, *create, "--dry-run", "--buckets", 2).stderr
    assert "3 buckets" in strom(server, *create, "--dry-run", "--buckets", "auto")
    assert "a number or auto" in run(server, *create, "--buckets", "many").stderr
    advice = run(server, "ingest", "create", "late", *source.arguments, "--tables", "medium").stderr
    strom(server, "ingest", "sync", "late")
    for remedy in re.findall(r"`strom ([^`]*)`", advice.partition("Add --buckets auto")[2])[:3]:
        strom(server, *remedy.split())
    strom(server, "ingest", "sync", "late")
    assert len(json.loads(strom(server, "table", "info", "late.medium", "--buckets", "--output", "json"))) == 3
    assert scan(server, "late.medium") == [{"id": 1}]
    strom(server, "ingest", "drop", "late")

    strom(server, "cluster", "config", "--set", "strom.defaults=0.5")
    strom(server, *create)
    strom(server, "ingest", "sync", "sized")
    for name, (_, buckets) in sizes.items():
        assert len(json.loads(strom(server, "table", "info", f"sized.{name}", "--buckets", "--output", "json"))) == buckets
        assert scan(server, f"sized.{name}") == [{"id": 1}]
    strom(server, "ingest", "drop", "sized")


def test_a_check_reports_all_its_problems_and_its_timeout(source, pipeline):
    names = [f"a_table_that_belongs_to_another_user_with_the_number_{number}" for number in range(40)]
    source.administer(*(f"CREATE TABLE {name} (id int PRIMARY KEY)" for name in names))
    problems = pipeline.failure("create", *source.arguments)
    assert [name for name in names if name not in problems] == []
    with source.connect("postgres") as connection, connection.transaction():
        connection.execute("LOCK pg_inherits")
        assert "--check-timeout" in pipeline.failure("create", *source.arguments, "--check-timeout", "1s")


@pytest.mark.full
def test_a_repair_and_a_dropped_table_show_until_they_are_settled(shared, source, pipeline):
    source.execute("INSERT INTO orders SELECT generate_series(3, 200000)")
    pipeline.create(*source.arguments, "--repair-load", "0.01").sync()
    source.execute("ALTER TABLE orders ADD paid int DEFAULT 1", "DROP TABLE users")
    await_issue(shared, "ingest_verifying", "orders", "rows so far")
    [worker] = worker_pids(shared.process.pid)
    os.kill(worker, signal.SIGSTOP)
    try:
        expect(strom(shared, "ingest", "status", pipeline.name), "orders: unverified: ", r"orders: repair: \w+ing, \d+")
        expect(strom(shared, "cluster", "health", "--check"), "green +ingest_verifying")
        assert "is unverified" in sql_warnings(pipeline, "orders")[0]
        assert Api(shared).get("pipelines", name=pipeline.name)["pipelines"][0]["tables"][0]["pass"]["repairs"]
    finally:
        os.kill(worker, signal.SIGCONT)
    pipeline.run("alter", "--repair-load", "1")
    pipeline.sync()
    assert not sql_warnings(pipeline, "orders") and "was dropped" in sql_warnings(pipeline, "users")[0]
    assert [table["result"] for table in pipeline.run("verify")["tables"]] == ["equal", "skipped"]
    [issue] = [one for one in Api(shared).get("pipelines")["pipelines"][0]["issues"] if one["code"] == "ingest_table_gone"]
    apply_remedy(shared, issue["remedy"])
    assert (synced_ids(pipeline, "users"), list(pipeline.tables())) == ([1, 2], ["orders"])


def test_a_paused_pipeline_shows_stopped_tables_and_blocks_no_writes(make_server, source):
    server = make_server(INGEST_OPTIONS).start()
    pipeline = Pipeline(server, "shop").create(*source.arguments, "--on-truncate", "stop")
    pipeline.sync()
    source.execute("TRUNCATE orders")
    assert "truncated" in pipeline.failure("sync")
    pipeline.run("pause")
    server.stop()
    source.execute("ALTER TABLE users DROP CONSTRAINT users_pkey")
    server.start()
    assert "truncated" in pipeline.wait_for(lambda status: status["tables"][0]["state"] == "stopped")["tables"][0]["error"]
    assert "is paused" in sql_warnings(pipeline, "users")[0]
    source.execute("DELETE FROM users WHERE id = 1", "ALTER TABLE users ADD PRIMARY KEY (id)")
    pipeline.run("resync", "orders")
    pipeline.run("resume")
    assert synced_ids(pipeline, "users") == [2]
    pipeline.run("drop")


def test_a_resync_copies_only_the_named_table(shared, source, pipeline):
    pipeline.create(*source.arguments).sync()
    for table in ("orders", "users"):
        strom(shared, "upsert", f"{pipeline.name}.{table}", "--format", "json", stdin='{"id": 9, "day": null}')
    assert "has no table 'order'" in pipeline.failure("resync", "order")
    pipeline.run("resync", "public.orders")
    assert (synced_ids(pipeline), synced_ids(pipeline, "users")) == ([1, 2], [1, 2, 9])
    pipeline.run("resync")
    assert synced_ids(pipeline, "users") == [1, 2]


def test_a_table_belongs_to_one_pipeline_and_alter_checks_first(shared, source, pipeline):
    pipeline.create(*source.arguments, "--tables", "orders").sync()
    with Pipeline(shared, "second") as second:
        assert f"belongs to pipeline {pipeline.name}" in second.failure("create", *source.arguments, "--database", pipeline.name)
    assert "missing" in pipeline.failure("alter", "--from", source.url + "missing")
    assert "cannot change" in pipeline.failure("alter", "--from", source.url.replace("postgres", "mysql"))
    assert pipeline.status()["from"] == source.url
    pipeline.run("alter", "--tables", "orders,users", "--from", source.url.replace("127.0.0.1", "localhost"))
    assert synced_ids(pipeline, "users") == [1, 2]


def test_an_unreachable_source_fails_sync_and_drop_with_the_reason(shared, postgres, source, pipeline):
    slot = pipeline.create(*source.arguments).sync()["slot"]
    postgres.kill()
    try:
        await_issue(shared, "ingest_failing", pipeline.name)
        expect(pipeline.failure("sync", "--max-wait", "1ms"), "is retrying: ")
        expect(pipeline.failure("drop"), slot, "--force")
        assert "drop has not finished" in issues(shared)["ingest_paused"]
        [warning] = pipeline.run("drop", "--force")["warnings"]
    finally:
        postgres.start()
    assert (listed(shared), slots(source)) == ({}, [slot])
    source.execute(warning["remedy"].partition("run there: ")[2])
    assert not slots(source)


@pytest.mark.parametrize("fault", [signal.SIGKILL, pytest.param(signal.SIGSTOP, marks=pytest.mark.full)])
def test_a_dead_or_hung_worker_is_replaced(make_server, source, fault):
    server = make_server({"strom.ingest.worker-timeout": "10s"}).start()
    pipeline = Pipeline(server, "shop").create(*source.arguments)
    pipeline.sync()
    [worker] = worker_pids(server.process.pid)
    os.kill(worker, fault)
    source.execute("DELETE FROM orders WHERE id = 1")
    assert synced_ids(pipeline) == [2]
    assert worker not in worker_pids(server.process.pid) and pipeline.status()["worker_failures"] >= 1
    server.stop()


def test_permissions_and_the_secrets_directory(make_server, postgres, source, tmp_path):
    server = secured.start(make_server(SECURED | {"strom.ingest.secrets.dir": postgres.directory, "strom.audit.enabled": "true"}))
    admin, alice, nobody = (User(server, name) for name in ("admin", "alice", "nobody"))
    admin.grant("alice", "describe,create,alter,drop", "--cluster")
    assert "not authorized" in alice.failure("ingest", "create", "shop", *source.arguments)
    outside = shutil.copy(postgres.password_file, tmp_path)
    assert "secrets.dir" in admin.failure("ingest", "create", "shop", "--from", source.url, "--password-file", outside)
    (tmp_path / "login").write_text(secured.password("admin"))
    strom(server, "ingest", "create", "shop", *source.arguments, "--user", "admin", "--login-password-file", tmp_path / "login")
    alice.strom("ingest", "sync", "shop")
    for action in ("alter", "pause", "resume", "resync", "verify", "drop"):
        assert "not authorized" in alice.failure("ingest", action, "shop")
    for action in ("status", "sync"):
        assert "not authorized" in nobody.failure("ingest", action, "shop")
    UserApi(server, "nobody").error(403, "pipelines")
    expect(server.text(), "STROM_ALTER_PIPELINE.*create.*shop")

    key = "987654321"
    source.execute(f"INSERT INTO orders VALUES ({key}, 'infinity')")
    assert key in admin.failure("ingest", "sync", "shop")
    assert "need READ" in alice.failure("ingest", "sync", "shop")
    assert key not in alice.strom("ingest", "status", "shop") + alice.run("doctor").stdout
    assert key not in str(UserApi(server, "alice").get("pipelines"))
    admin.grant("nobody", "read", "--table", "shop.orders")
    assert "has stopped it" in nobody.run("sql", "FROM shop.orders").stderr


def test_a_topic_that_feeds_a_primary_key_table_gets_no_more_partitions(listener):
    def add_partition():
        return listener.admin.create_partitions([NewPartitions("users", 2)])["users"].exception()

    listener.create("users")
    with Pipeline(listener.server, "typed") as pipeline:
        pipeline.create("--topics", "users", "--mode", "upsert").sync()
        assert "through pipeline typed" in str(add_partition())
    assert add_partition() is None


def restored(make_server, directory):
    server = make_server(storage(directory) | ON_DEMAND | INGEST_OPTIONS)
    assert "strom ingest resume shop" in restore(server)["stderr"]
    await_issue(server.start(), "ingest_paused", "restored")
    assert not worker_pids(server.process.pid)
    return Pipeline(server, "shop")


@pytest.fixture
def backed_up(make_server, source, tmp_path):
    """A paused pipeline whose last checkpoint is in the backup."""
    pipeline = Pipeline(make_server(storage(tmp_path) | ON_DEMAND | INGEST_OPTIONS).start(), "shop").create(*source.arguments)
    pipeline.sync()
    pipeline.run("pause")
    strom(pipeline.target, "backup", "now")
    source.execute("INSERT INTO orders VALUES (3)")
    return pipeline


def test_a_restored_pipeline_continues_once_it_is_resumed(make_server, backed_up, tmp_path):
    backed_up.target.kill()
    pipeline = restored(make_server, tmp_path)
    assert "--force" in pipeline.failure("resume")
    pipeline.run("resume", "--force")
    assert synced_ids(pipeline) == [1, 2, 3]


def test_a_restore_that_lost_released_changes_needs_a_resync(make_server, source, backed_up, tmp_path):
    [(written,)] = source.execute("SELECT pg_current_wal_lsn()::text")
    backed_up.run("resume")
    released = f"SELECT 1 FROM pg_replication_slots WHERE database = current_database() AND confirmed_flush_lsn >= '{written}'"
    poll(lambda: source.execute(released), "the slot does not advance", LIMIT_S, 0.1)
    backed_up.target.kill()
    pipeline = restored(make_server, tmp_path)
    assert "--force" in pipeline.failure("resume")
    pipeline.run("resume", "--force")
    assert "strom ingest resync shop" in pipeline.failure("sync")
    pipeline.run("resync")
    assert synced_ids(pipeline) == [1, 2, 3]


@pytest.mark.full
def test_a_restored_pipeline_leaves_the_publication_alone(make_server, source, backed_up, tmp_path):
    backed_up.target.kill()
    source.execute("ALTER TABLE users DROP CONSTRAINT users_pkey")
    restored(make_server, tmp_path).wait_for(lambda status: status["tables"][0]["copied_rows"] == 2)
    assert ("users",) in source.execute("SELECT tablename FROM pg_publication_tables")


def test_dropping_a_restored_pipeline_spares_the_slot_of_the_original(make_server, backed_up, tmp_path):
    backed_up.run("resume")
    pipeline = restored(make_server, tmp_path)
    [warning] = pipeline.run("drop")["warnings"]
    assert "the original may use them" in warning["message"]
    pipeline.target.stop()
    for fence in ("strom/descriptors", "wal/restores"):  # The original takes no writes until these are gone.
        shutil.rmtree(tmp_path / "remote" / fence)
    assert synced_ids(backed_up) == [1, 2, 3]


@pytest.mark.full
def test_an_exported_pipeline_runs_in_a_cluster_and_survives_its_coordinator(server, source, tmp_path):
    slot = Pipeline(server, "shop").create(*source.arguments).sync()["slot"]
    server.stop()
    data, exported = server.options["data.dir"], tmp_path / "metadata.json"
    assert command("metadata", "export", data, exported)[0] == 0
    (tmp_path / "store").mkdir()
    with Store(tmp_path / "store") as store, contextlib.ExitStack() as stack:
        assert command("metadata", "import", f"{STORE}://{store.address}", exported)[0] == 0
        options = INGEST_OPTIONS | {STORE_ADDRESS: store.address, "remote.data.dir": f"{data}/remote.data"}
        active, standby = (stack.enter_context(Role(tmp_path / name, "coordinator", options)) for name in ("active", "standby"))
        tablet = stack.enter_context(Role(tmp_path / "tablet", "tablet", options | {"tablet-server.id": 0, "data.dir": data}))
        for role in (active, tablet, standby):
            role.launch()
            role.wait_for(lambda role=role: "serves Fluss clients" in role.text(), "does not start", LIMIT_S)
        pipeline = Pipeline(tablet, "shop")
        source.execute("INSERT INTO orders VALUES (3)")
        assert synced_ids(pipeline) == [1, 2, 3]
        assert [len(worker_pids(role.process.pid)) for role in (active, standby)] == [1, 0]

        source.execute("INSERT INTO orders VALUES (4)")
        active.kill()
        source.execute("INSERT INTO orders VALUES (5)")
        assert synced_ids(pipeline) == [1, 2, 3, 4, 5]
        assert (len(scan(tablet, "shop.orders", "--changelog")), slots(source)) == (5, [slot])
        pipeline.run("drop")
        assert not slots(source)


@pytest.mark.full
def test_a_secured_cluster_runs_pipelines(source, tmp_path):
    with SecuredCluster(tmp_path / "cluster", 1) as cluster:
        admin = User(cluster, "admin", cluster.home / "security/ca.pem")
        admin.environment["STROM_PASSWORD"] = (cluster.home / "security/admin.password").read_text().strip()
        admin.strom("ingest", "create", "shop", *source.arguments)
        admin.strom("ingest", "sync", "shop")
        assert len(admin.rows("scan", "shop.orders")) == 2
