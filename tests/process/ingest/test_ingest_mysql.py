"""A table of MariaDB or MySQL arrives exactly, or stops with the reason while the others go on."""
# ruff: noqa: F811 (imported fixtures)

import itertools
import pathlib
import random
import re
import shutil

import pytest

from certificates import Authority
from harness import expect
from ingest_fixtures import ingest_server, worker_pids  # noqa: F401
from ingest_model import SEED, assert_same
from ingest_model_run import run_model
from ingest_values import canonical
from mysql_dialect import MySqlDialect, types_of
from mysql_servers import FLAVORS, PARTITIONS, PASSWORD, Site, SourceServer

pytestmark = pytest.mark.timeout(900)
SITE_NUMBERS = itertools.count()
MANUAL = ("--repair", "manual", "--on-truncate", "stop")


@pytest.fixture(scope="module", params=FLAVORS)
def source(request, tmp_path_factory):
    with SourceServer(tmp_path_factory.mktemp(request.param), request.param) as server:
        yield server.start()


@pytest.fixture
def site(ingest_server, source):
    with Site(ingest_server, source, f"site{next(SITE_NUMBERS)}") as created:
        yield created


@pytest.fixture
def restarted(source):
    """Restores the source's settings after the test."""
    yield
    source.restart()


def test_the_copy_and_the_stream_give_the_values_of_the_source(site):
    chance = random.Random(SEED)
    columns = {f"c{number}": kind for number, kind in enumerate(types_of(site.source))}
    site.execute(f"CREATE TABLE t (id INT PRIMARY KEY, {', '.join(f'{name} {kind.source}' for name, kind in columns.items())})")
    rows = [[id_, *(None if chance.random() < 0.1 else kind.make(chance) for kind in columns.values())] for id_ in range(100)]
    with site.source.session(site.name) as session:
        session.cursor().executemany(f"INSERT INTO t VALUES (%s{', %s' * len(columns)})", rows)

    def by_id(rows):
        return {
            id_: {kind.source: canonical(value, kind.strom) for kind, value in zip(columns.values(), values, strict=True)}
            for id_, *values in rows
        }

    def compare(what):
        expected = site.execute(f"SELECT id, {', '.join(kind.read.format(name) for name, kind in columns.items())} FROM t")
        assert_same(what, by_id(row.values() for row in site.rows("t")), by_id(expected))

    site.start()
    compare("copied row")
    site.execute("UPDATE t SET id = id + 1000")
    site.sync()
    compare("streamed row")


@pytest.mark.full
def test_every_type_of_key_is_copied_once_looked_up_and_deleted_by_the_stream(site):
    chance, counts = random.Random(SEED), {}
    kinds = {
        f"t{number}": kind
        for number, kind in enumerate(types_of(site.source))
        if not re.search("json|geometry|compressed", kind.source)
    }
    with site.source.session(site.name) as session, session.cursor() as cursor:
        for name, kind in kinds.items():
            part = ("k(20)" if re.search("text|blob", kind.source) else "k") + chance.choice(["", "", " DESC"])
            cursor.execute(f"CREATE TABLE {name} (k {kind.source.removesuffix(' null')}, n INT, PRIMARY KEY ({part}, n))")
            keys = [kind.make(chance) for _ in range(20)]
            counts[name] = cursor.executemany(
                f"INSERT IGNORE INTO {name} VALUES (%s, %s)", list(itertools.product(keys, range(3)))
            )
            cursor.execute(f"CREATE TABLE single_{name} (k {kind.source.removesuffix(' null')}, PRIMARY KEY ({part}))")
            cursor.execute(f"INSERT IGNORE INTO single_{name} SELECT k FROM {name}")
    site.start()
    copied = {name: table["copied_rows"] for name, table in site.tables().items()}
    assert not [(kind.source[:50], copied[name], counts[name]) for name, kind in kinds.items() if copied[name] != counts[name]]
    assert site.run("verify", "--full-speed")["equal"]
    site.execute(*(f"DELETE FROM {name} WHERE n > 0" for name in kinds))
    site.sync()
    assert not [kind.source for name, kind in kinds.items() if len(site.rows(name, "n")) != counts[name] // 3]


def test_the_copy_misses_no_key_that_the_index_orders_differently_from_comparisons(site):
    """The index pads a CHAR with spaces, whereas comparisons under these collations do not. The first page has four rows."""
    collations = (
        ["utf8mb4_nopad_bin", "latin1_swedish_nopad_ci"] if site.source.is_mariadb else ["utf8mb4_0900_bin", "utf8mb4_0900_ai_ci"]
    )
    for name in collations:
        site.execute(
            f"CREATE TABLE {name} (id CHAR(4) COLLATE {name} PRIMARY KEY)",
            rf"INSERT INTO {name} VALUES ('1'), ('2'), ('3'), ('a\t'), ('a\n'), ('a'), ('b')",
        )
    members = tuple(f"m{number}" for number in range(64))
    site.execute(
        f"CREATE TABLE members (id SET{members} PRIMARY KEY)",
        "INSERT INTO members VALUES ('m0'), ('m1'), ('m2'), ('m60'), ('m0,m60'), ('m63'), ('m0,m63')",
    )
    site.start()
    assert {name: len(site.rows(name)) for name in site.tables()} == dict.fromkeys([*collations, "members"], 7)
    assert site.run("verify", "--full-speed")["equal"]


def test_the_statements_of_the_check_make_the_source_ready(site):
    site.add_table("t")
    site.execute(
        f"CREATE USER newcomer IDENTIFIED BY '{PASSWORD}'",
        "SET GLOBAL binlog_row_metadata = MINIMAL, GLOBAL binlog_format = MIXED",
    )
    arguments = site.source.arguments(site.name, "newcomer")
    try:
        message = site.failure("create", *arguments)
        site.execute(*re.findall(r"run (.*?);", message), f"REVOKE LOCK TABLES ON {site.name}.* FROM newcomer")
        expect(message, "binlog_row_metadata is MINIMAL", "binlog_format is MIXED", "REPLICATION SLAVE")
        site.execute(*re.findall(r"run (GRANT SELECT, LOCK.*?);", site.failure("create", *arguments)))
        site.execute(
            "CREATE TABLE keyless (id INT)",
            "CREATE TABLE volatile (id INT PRIMARY KEY) ENGINE=MEMORY",
            "CREATE TABLE child (id INT PRIMARY KEY, CONSTRAINT fk FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)",
        )
        refusing = site.source.arguments(site.name + "?cascades=refuse", "newcomer")
        expect(site.failure("create", *refusing), "ENGINE=InnoDB", "cascading foreign key fk")
        site.execute("DROP TABLE keyless, volatile")
        expect(site.failure("create", *site.source.arguments(site.name + "?sslmode=require")), "valid parameters: ssl-mode")
        site.create(*site.source.arguments(site.name + "?cascades=ignore", "newcomer"))
    finally:
        site.execute("SET GLOBAL binlog_row_metadata = FULL, GLOBAL binlog_format = 'ROW'")
    assert "cascading foreign key" in str(site.sync())
    site.assert_mirrors("t")
    assert PASSWORD not in site.target.text()


# A table's name, the type of its column v, the statements that stop it, and a part of the reason.
BREAKS = [
    ("truncated", "INT", "/* why */ truncate {}", "truncated"),
    ("recreated", "INT", "DROP TABLE {}; CREATE TABLE {} (id INT PRIMARY KEY, v INT)", "dropped"),
    ("swapped", "INT", "RENAME TABLE {} TO away; DELETE FROM away; RENAME TABLE away TO {}", "renamed"),
    ("emptied", "INT", "ALTER TABLE {} DROP v; ALTER TABLE {} ADD v INT", "column v was dropped"),
    ("filled", "INT", "ALTER TABLE {} ADD w INT DEFAULT 1; ALTER TABLE {} ALTER w SET DEFAULT NULL", "added with a default"),
    (
        "rounded",
        "DECIMAL(5,2)",
        "UPDATE {} SET v = 1.25; ALTER TABLE {} MODIFY v INT; ALTER TABLE {} MODIFY v DECIMAL(5,2)",
        "redefined",
    ),
    ("fleeting", "INT", "ALTER TABLE {} ADD w TEXT; UPDATE {} SET w = 'a '; ALTER TABLE {} MODIFY w CHAR(5)", "redefined"),
    ("dated", "SMALLINT", "ALTER TABLE {} MODIFY v YEAR", "redefined"),
    ("padded", "BINARY(2)", "ALTER TABLE {} MODIFY v BINARY(3)", "redefined"),
    ("relabelled", "ENUM('1','a')", "UPDATE {} SET v = 'a'; ALTER TABLE {} MODIFY v ENUM('1','A')", "redefined"),
    ("lenient", "INT", "UPDATE {} SET v = NULL; SET sql_mode = ''; ALTER TABLE {} MODIFY v INT NOT NULL", "redefined"),
    ("partitioned", "INT", f"ALTER TABLE {{}} {PARTITIONS}; ALTER TABLE {{}} DROP PARTITION p", "partition"),
    (
        "child",
        "INT",
        "ALTER TABLE {} ADD FOREIGN KEY (v) REFERENCES parent (id) ON DELETE SET NULL; DELETE FROM parent",
        "cascade",
    ),
    ("minimal", "INT", "SET binlog_row_image = MINIMAL; INSERT INTO {} (id) VALUES (2)", "binlog_row_image=FULL"),
    (
        "nameless",
        "INT",
        "SET GLOBAL binlog_row_metadata = MINIMAL; DELETE FROM {}; SET GLOBAL binlog_row_metadata = FULL",
        "binlog_row_metadata",
    ),
    ("prepared", "INT", "XA START 'x'; DELETE FROM {}; XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'", "XA transaction"),
]
UNDONE = (
    "undone",
    "INT",
    "BEGIN; UPDATE {} SET v = 2; SAVEPOINT s; DELETE FROM {}; DELETE FROM plain; ROLLBACK TO s; COMMIT",
    "rolled them back",
)
PARTIAL_JSON = (
    "patched",
    "JSON",
    "UPDATE {} SET v = JSON_ARRAY(1, REPEAT('x', 99)); SET binlog_row_value_options = PARTIAL_JSON; "
    "UPDATE {} SET v = JSON_SET(v, '$[0]', 2)",
    "binlog_row_value_options",
)


def test_without_automatic_repair_unlogged_changes_stop_only_their_table(site):
    """The pipeline is paused meanwhile, so it cannot see the steps in the catalog."""
    cases = [*BREAKS, UNDONE] + ([] if site.source.is_mariadb else [PARTIAL_JSON])
    site.add_table("kept")
    site.add_table("parent")
    site.add_table("plain", clause="ENGINE=MyISAM")
    for name, value_type, _, _ in cases:
        site.add_table(name, value_type)
    site.start(*MANUAL, "--repair-load", 1)
    site.pause()
    for name, _, statements, _ in cases:
        site.execute(*statements.replace("{}", name).split("; "))
    site.execute(
        "ALTER TABLE kept ADD w TEXT FIRST, ADD INDEX (v), MODIFY v BIGINT",
        "OPTIMIZE TABLE kept",
        "ANALYZE TABLE kept",
        "FLUSH LOGS",
        "BEGIN",
        "UPDATE kept SET v = 1 << 40",
        "SAVEPOINT s",
        "UPDATE kept SET v = 0",
        "ROLLBACK TO s",
        "COMMIT",
        "CREATE TABLE derived (PRIMARY KEY (id)) SELECT id, v FROM kept",
    )
    site.run("resume")
    errors = site.errors()
    if not site.source.is_mariadb:  # MySQL removes the rolled-back rows from its binlog.
        cases.remove(UNDONE)
        site.assert_mirrors("undone")
    assert errors.keys() == {name for name, *_ in cases}
    assert not [errors[name] for name, _, _, reason in cases if reason not in errors[name]]
    for name in ("kept", "plain", "derived", "parent"):
        site.assert_mirrors(name)

    site.execute("SET binlog_format = STATEMENT", "INSERT INTO plain VALUES (2, 2)")
    expect(site.errors()["plain"], "binlog_format=ROW", "resync")


def test_values_that_have_no_equivalent_stop_the_table_or_become_null(site):
    values = {
        "zero": ("DATE", "0000-00-00"),
        "partial": ("DATETIME", "2024-00-01 01:02:03"),
        "leap": ("DATE", "2023-02-29"),
        "epoch": ("TIMESTAMP NULL", "0000-00-00 00:00:00"),
        "days": ("TIME", "24:00:00"),
        "negative": ("TIME(2)", "-00:00:00.01"),
    }
    site.execute(*(f"CREATE TABLE {name} (id INT PRIMARY KEY, v {kind})" for name, (kind, _) in values.items()))
    site.start()
    site.execute(
        "SET sql_mode = ALLOW_INVALID_DATES",
        *(f"INSERT INTO {name} VALUES (7, '{value}')" for name, (_, value) in values.items()),
    )
    streamed = site.errors()
    for name, (_, value) in values.items():
        if value.startswith("0000-00-00"):
            assert site.rows(name) == [{"id": 7, "v": None}]
        else:
            expect(streamed[name], value, "id=7")
    site.run("alter", "--on-bad-value", "null", *site.source.arguments(site.name + "?time-type=string"))
    site.run("resync")
    site.sync()
    assert [site.rows(name)[0]["v"] for name in values] == [None] * 4 + ["24:00:00", "-00:00:00.01"]


def test_alter_refuses_another_database(site):
    other = f"{site.name}_other"
    site.source.create_database(other)
    site.add_table("t")
    site.add_table(f"{other}.t")
    site.start()
    expect(site.failure("alter", *site.source.arguments(other)), f"its tables are in database {site.name}", "resync", "deletes")


def test_compressed_events_and_columns_that_the_server_computes(site):
    index = "UNIQUE (v)" if site.source.is_mariadb else "INDEX ((id + 1))"
    site.execute(
        f"CREATE TABLE t (id INT PRIMARY KEY, v TEXT, a INT AS (id * 2) VIRTUAL, b INT AS (id * 3) STORED, "
        f"c INT DEFAULT 4 INVISIBLE, j JSON, {index})"
    )
    site.add_table("ordinary", "TEXT")
    site.start()
    setting = "log_bin_compress" if site.source.is_mariadb else "binlog_transaction_compression"
    document = (
        "JSON_ARRAY(-1.50, DATE '2024-02-29', TIME '-30:01:02.5', TIMESTAMP '2024-02-29 01:02:03', "
        "CAST(REPEAT('a', 70) AS BINARY), 1e15, 1e-15, -0e0)"
    )
    site.execute(f"SET GLOBAL {setting} = ON, GLOBAL binlog_checksum = NONE")
    site.execute(
        f"ALTER TABLE t COMMENT '{'x' * 500}'",
        *(f"INSERT INTO t (id, v, j) VALUES ({id_}, REPEAT({id_}, 9000), {document})" for id_ in range(3)),
        "UPDATE t SET c = 5 WHERE id = 1",
        "UPDATE t SET id = 7 WHERE id = 2",
        "DELETE FROM t WHERE id = 0",
        "INSERT INTO ordinary VALUES (2, REPEAT(2, 9000))",
        "UPDATE ordinary SET v = REPEAT(3, 9000)",
        "DELETE FROM ordinary WHERE id = 1",
        f"SET GLOBAL {setting} = OFF, GLOBAL binlog_checksum = CRC32",
    )
    site.sync()
    site.assert_mirrors("ordinary")
    assert [tuple(row.values()) for row in site.rows("t")] == site.execute("SELECT id, v, a, b, c, j FROM t ORDER BY id")


@pytest.mark.full
def test_the_copy_waits_for_a_prepared_transaction(site):
    site.add_table("a")
    site.add_table("b")
    site.execute("XA START 'y'", "UPDATE a SET v = 2", "XA END 'y'", "XA PREPARE 'y'")
    site.create(*site.source.arguments(site.name))
    site.wait_for(lambda status: any(table["state"] == "streaming" for table in status["tables"]))
    site.execute("XA COMMIT 'y'")
    site.sync()
    site.assert_mirrors("a")


@pytest.mark.full
def test_a_lost_history_stops_the_pipeline_until_a_resync(site, source, restarted, tmp_path):
    def reset_and_refill():
        source.restart()
        site.execute("RESET MASTER" if source.is_mariadb else "RESET BINARY LOGS AND GTIDS", *["UPDATE t SET v = v + 1"] * 20)

    def roll_back():
        source.kill()
        shutil.rmtree(source.data)
        shutil.move(tmp_path / "backup", source.data)
        source.restart()

    def replace():
        (source.data / "auto.cnf").unlink(missing_ok=True)
        source.restart("--server-id=2")
        if source.is_mariadb:  # With its GTIDs, this would be a failover.
            site.execute("RESET MASTER")

    site.add_table("t")
    source.kill()
    shutil.copytree(source.data, tmp_path / "backup", ignore=shutil.ignore_patterns("*.sock"))
    source.restart()
    site.execute("UPDATE t SET v = v + 1")
    site.start(*MANUAL)
    for fault, reason in [
        (roll_back, "rolled back"),
        (site.source.purge_binlog, "has purged"),
        (reset_and_refill, "does not exist"),
        (reset_and_refill, "not the file"),
        (replace, "was replaced:"),
    ]:
        site.pause()
        site.execute("UPDATE t SET v = v + 1")
        fault()
        expect(site.failure("alter", "--exclude", "none"), "cannot continue", reason)
        site.run("resume")
        expect(site.errors()["t"], reason, "resync")
        site.run("resync")
        site.sync()
        site.assert_mirrors("t")


@pytest.mark.full
def test_a_purge_repairs_only_the_tables_that_are_behind(site):
    site.add_table("current")
    site.execute("CREATE TABLE behind (id INT PRIMARY KEY, v TIME)")
    site.start()
    site.execute("INSERT INTO behind VALUES (1, '25:00:00')")
    site.source.purge_binlog()
    expect(site.errors()["behind"], "25:00:00")
    site.run("alter", "--on-bad-value", "null")
    site.execute("UPDATE current SET v = 2")
    site.sync()
    assert site.rows("behind") == [{"id": 1, "v": None}]
    assert not site.tables()["current"].get("last_pass")
    site.assert_mirrors("current")


@pytest.mark.full
def test_a_selected_table_that_the_user_cannot_see_is_reported(site):
    site.add_table("t")
    site.create(*site.source.arguments(""), "--tables", f"{site.name}.*,hidden.*").sync()
    site.execute("CREATE DATABASE hidden")
    site.add_table("hidden.u")
    site.wait_for(lambda status: "GRANT SELECT, LOCK TABLES ON `hidden`.*" in str(status))


@pytest.mark.full
def test_a_server_that_does_not_log_every_change_is_refused(site, source, restarted):
    site.add_table("t")
    site.start()
    source.restart(f"--binlog-ignore-db={site.name}", "--log-slave-updates=OFF")
    expect(site.errors()["t"], f"without the option binlog_ignore_db={site.name}", "resync")
    site.run("drop")
    command, prefix, role = ("MASTER", "MASTER", "SLAVE") if source.is_mariadb else ("REPLICATION SOURCE", "SOURCE", "REPLICA")
    site.execute(f"CHANGE {command} TO {prefix}_HOST = '127.0.0.1', {prefix}_PORT = {source.port}")
    expect(site.failure("create", *source.arguments(site.name)), "does not log what it replicates")
    site.execute(f"RESET {role} ALL")
    source.restart("--skip-log-bin")
    expect(site.failure("create", *source.arguments(site.name)), "the binlog is off")


@pytest.mark.full
def test_tls(site, source, restarted, tmp_path):
    site.add_table("t")
    ca, other = Authority(tmp_path), Authority(tmp_path, "other")
    arguments, client = source.arguments(site.name), ca.issue("client")

    def serve(identity):
        source.restart(f"--ssl-ca={ca.path}", f"--ssl-cert={identity.certificate}", f"--ssl-key={identity.key}")

    source.restart(*([] if source.is_mariadb else ["--tls-version="]))
    expect(site.failure("create", *source.arguments(site.name + "?ssl-mode=required")), "TLS")
    expect(
        site.failure("create", *arguments, "--source-cert-file", client.certificate, "--source-key-file", client.key),
        "not offer TLS",
    )
    site.execute("FLUSH PRIVILEGES")  # MySQL then asks for the whole password, and accepts it only if it is encrypted.
    site.start()
    site.run("drop")
    serve(ca.issue("source", hosts=["other.invalid"]))
    expect(site.failure("create", *arguments, "--source-ca-file", ca.path), "TLS")
    serve(ca.issue("source"))
    expect(site.failure("create", *arguments, "--source-ca-file", other.path), "TLS")
    expect(site.failure("create", *source.arguments(site.name + "?ssl-mode=verify_identity")), "TLS")
    site.execute("ALTER USER strom REQUIRE X509", "RENAME TABLE t TO u")
    try:
        expect(site.failure("create", *arguments), "Access denied")
        site.start("--source-ca-file", ca.path, "--source-cert-file", client.certificate, "--source-key-file", client.key)
        site.execute("UPDATE u SET v = 2")
        site.sync()
        site.assert_mirrors("u")
    finally:
        site.execute("ALTER USER strom REQUIRE NONE")


@pytest.mark.full
def test_memory_does_not_grow_with_a_transaction(site):
    def peak_kib_after(thousands):
        insert = "INSERT INTO t SELECT id + {}000, REPEAT(UUID(), 200) FROM t WHERE id < 1000"
        site.execute("BEGIN", *map(insert.format, thousands), "COMMIT")
        site.sync()
        [pid] = worker_pids(site.target.process.pid)
        return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1])

    site.add_table("t", "BLOB")
    site.execute("INSERT INTO t (id) VALUES " + ",".join(f"({id_})" for id_ in range(2, 1000)))
    site.start()
    small = peak_kib_after(range(1, 3))
    assert peak_kib_after(range(3, 23)) < small + 64 * 1024
    assert site.tables()["t"]["changes"] == 22 * 999


@pytest.mark.full
def test_random_transactions_under_every_fault(make_cluster, tmp_path, source):
    run_model(make_cluster, tmp_path, MySqlDialect(source), rounds=1)
