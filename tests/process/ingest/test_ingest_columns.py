"""A target follows its source's columns, has the types that the user chose, and never gets an excluded value."""

import contextlib
import json
import re
import shlex
import signal
import subprocess

import pytest

import cli
from harness import expect, poll
from ingest_fixtures import INGEST_OPTIONS, LIMIT_S
from lake import lake_options
from mirrored import MYSQL, POSTGRES, new_mirror, on
from server import BINARY, Server

SECRET = "s3cr3t"
PAUSED = pytest.mark.parametrize("pauses", [True, pytest.param(False, marks=pytest.mark.full)], ids=["paused", "running"])


@contextlib.contextmanager
def paused(mirror, pauses=True):
    if pauses:
        mirror.pause()
    yield
    if pauses:
        mirror.run("resume")


def migrate(mirror, table, steps):
    """Runs each ALTER TABLE clause, SET clause or (column, type), and logs a row under every definition."""
    statements = [f"UPDATE {table} SET v = v + 1 WHERE id = 0"]
    for step in steps:
        if isinstance(step, tuple):
            statements.append(mirror.retype(table, *step))
        else:
            statements.append(f"{'UPDATE' if step.startswith('SET') else 'ALTER TABLE'} {table} {step}")
        statements.append(statements[0])
    mirror.execute(*statements)


def rename(old, new):
    return f"RENAME COLUMN {old} TO {new}"


def error_of(mirror, table):
    mirror.failure("sync")
    return mirror.tables()[table]["error"]


def warnings_of(result, code):
    return [f"{warning['message']}; {warning.get('remedy')}" for warning in result["warnings"] if warning["code"] == code]


def run_printed(mirror, message, containing=""):
    commands = [command for command in re.findall(r"`strom ([^`]*)`", message) if containing in command]
    assert commands, message
    for command in commands:
        cli.strom(mirror.target, *shlex.split(command))


# Each table starts with the columns id, v, a and b. The second item lists the target's columns after v.
CHANGES = {
    "defaulted": (["ADD c int NOT NULL DEFAULT 7", "ALTER c DROP DEFAULT"], "a b c"),
    "renamed": ([rename("a", "c")], "c b"),
    "swapped": ([rename("a", "x"), rename("b", "a"), rename("x", "b")], "b a"),
    "dropped": (["DROP a", "ADD c int"], "a b c"),
    "readded": (["DROP a", "ADD a int"], "a b"),
    "fleeting": (["ADD c int", "SET c = 5", "DROP c", "ADD c int"], "a b c"),
    "replaced": (["DROP a", rename("b", "a")], "a__old a"),
    "widened": ([("a", "bigint"), "SET a = 5000000000 WHERE id = 1"], "a b"),
    "narrowed": (["SET a = 70000", "SET a = id", ("a", "smallint")], "a__old b a"),
    "retyped": (["SET b = '1.5'", ("b", "decimal(14,4)")], "a b__old b"),
    "rekeyed": ([("id", "bigint"), "SET id = 9 WHERE id = 3"], "a b"),
}


def add_changing_tables(mirror, names):
    for name in names:
        mirror.add_table(name, 4, "a int DEFAULT 3, b varchar(20)")
        mirror.execute(f"UPDATE {name} SET b = 'text'")


def assert_changes_arrived(mirror, names):
    mirror.assert_equal()
    assert {name: " ".join(mirror.column_types(name)) for name in names} == {name: f"id v {CHANGES[name][1]}" for name in names}


@PAUSED
def test_changes_of_columns_are_followed_and_a_resync_drops_the_leftovers(mirror, pauses):
    add_changing_tables(mirror, CHANGES)
    mirror.start()
    with paused(mirror, pauses):
        for name, (steps, _) in CHANGES.items():
            migrate(mirror, name, steps)
    assert_changes_arrived(mirror, CHANGES)
    assert [row["c"] for row in mirror.changelog("renamed")] == [3] * 8  # It has the copy, and two updates.
    logged = mirror.changelog_length("retyped")
    mirror.run("resync", "retyped")
    mirror.assert_equal("retyped")
    assert mirror.column_types("retyped") == {"id": "INT", "v": "INT", "a": "INT", "b": "DECIMAL(14, 4)"}
    assert mirror.changelog_length("retyped") == logged


@pytest.mark.full
def test_a_running_reader_keeps_its_column(mirror, tmp_path):
    mirror.add_table("t", 4, "a int DEFAULT 1, b int DEFAULT 2, c int DEFAULT 3")
    mirror.start()
    output = tmp_path / "rows"
    command = [BINARY, "scan", f"{mirror.name}.t", "--changelog", "--follow", "--columns=c", "--output=json"]
    command.append(f"--server=localhost:{mirror.target.port}")
    with output.open("w") as file, subprocess.Popen(command, stdout=file) as reader:
        try:
            poll(output.read_text, "the reader has not started", LIMIT_S, 0.05)
            with mirror.writing("t", range(4)), mirror.looking_up("t", range(4)):
                migrate(mirror, "t", ["DROP a", ("b", "varchar(9)"), rename("c", "d")])
                mirror.sync()
            mirror.execute("UPDATE t SET d = 77 WHERE id = 0")
            poll(lambda: ":77" in output.read_text(), "the reader misses the last change", LIMIT_S, 0.05)
        finally:
            reader.kill()
    assert {json.loads(line)["c"] for line in output.read_text().splitlines()} == {3, 77}
    mirror.assert_equal()


@pytest.mark.full
def test_a_worker_may_die_after_any_alteration(mirror):
    names = ["swapped", "replaced", "retyped", "defaulted"]
    add_changing_tables(mirror, names)
    mirror.start()
    for name in names:
        with paused(mirror):
            migrate(mirror, name, CHANGES[name][0])
        altered = f"table={mirror.name}.{name} added="
        poll(lambda line=altered: line in mirror.target.text(), "the target is not altered", LIMIT_S, 0.002)
        mirror.signal_worker(signal.SIGKILL)
    assert_changes_arrived(mirror, names)


@pytest.mark.full
@on("postgres")
def test_an_empty_target_from_an_interrupted_start_follows_the_source(mirror):
    mirror.add_table("other")
    mirror.start()
    cli.strom(mirror.target, "table", "create", f"{mirror.name}.t", "--column=id INT", "--column=gone INT", "--primary-key=id")
    mirror.add_table("t")
    mirror.assert_equal()


@pytest.mark.full
def test_a_widened_key_stops_only_at_a_value_that_does_not_fit(mirror):
    mirror.add_table("t")
    mirror.start()
    migrate(mirror, "t", [("id", "bigint")])
    assert "(id BIGINT) in the source" in warnings_of(mirror.sync(), "narrow_key")[0]
    mirror.execute("INSERT INTO t VALUES (5000000000, 1)")
    error = error_of(mirror, "t")
    assert "5000000000" in error and len(mirror.rows("t")) == 10
    run_printed(mirror, error)
    mirror.assert_equal()


@pytest.mark.full
def test_a_target_without_layout_changes_gets_a_wider_successor_and_nulls(mirror):
    add_changing_tables(mirror, ["t"])
    mirror.start("--set", "strom.schema.layout-changes=false")
    migrate(mirror, "t", CHANGES["widened"][0])
    mirror.run("alter", "--exclude-columns", "t.b")
    mirror.assert_equal(without=["t.b"])
    mirror.run("resync")
    mirror.assert_equal(without=["t.b"])
    assert list(mirror.column_types("t")) == ["id", "v", "a__old", "b", "a"]


@pytest.mark.full
def test_manual_repair_gives_up_no_column_without_a_resync(mirror):
    names = ["renamed", "dropped", "narrowed"]
    add_changing_tables(mirror, names)
    mirror.start("--repair", "manual")
    for name in names:
        migrate(mirror, name, CHANGES[name][0])
    for name in names:
        assert "column 'a'" in error_of(mirror, name)
        assert list(mirror.column_types(name)) == ["id", "v", "a", "b"]
        assert None not in [row["a"] for row in mirror.rows(name)]
    mirror.run("resync", *names)
    mirror.assert_equal()


@pytest.mark.full
@on("postgres")
@pytest.mark.parametrize("lake", ["paimon", "iceberg"])
def test_a_lake_takes_the_changes_and_any_column_name(tmp_path, shared_source, source_kind, lake):
    names = ["swapped", "replaced", "retyped", "widened", "readded"]
    options = {**INGEST_OPTIONS, **lake_options(lake, tmp_path / "lake")}
    with Server(tmp_path).with_options(options) as server, new_mirror(server.start(), shared_source(source_kind)) as mirror:

        def assert_tiered():
            for name in [*names, "odd"]:
                cli.strom(server, "lake", "sync", f"{mirror.name}.{name}")
                query = f'SELECT * FROM {mirror.name}."{name}$lake" ORDER BY id'
                tiered = [json.loads(line) for line in cli.strom(server, "sql", query, "--output", "json").splitlines()]
                rows = mirror.rows(name)
                assert [{column: row[column] for column in rows[0]} for row in tiered] == rows

        add_changing_tables(mirror, names)
        mirror.add_table("odd", 1, 'ssn int DEFAULT 9, rowkind int DEFAULT 1, "_KEY_id" int DEFAULT 2, " " int DEFAULT 3')
        mirror.start("--set", "table.datalake.enabled=true")
        assert_tiered()
        with paused(mirror):
            mirror.run("alter", "--exclude-columns", "odd.ssn")
            mirror.execute("ALTER TABLE odd ADD id_bucket int DEFAULT 4, ADD __offset int DEFAULT 5")
            for name in names:
                migrate(mirror, name, CHANGES[name][0])
        mirror.assert_equal(*names)
        odd = {"rowkind_": 1, "__KEY_id": 2, " _": 3, "id_bucket_": 4, "__offset_": 5}
        assert mirror.rows("odd") == [{"id": 0, "v": 0, "ssn": None, **odd}]
        assert_tiered()


def add_private_table(mirror, name):
    mirror.add_table(name, 3, "ssn varchar(20), note varchar(20)")
    mirror.execute(f"UPDATE {name} SET ssn = '{SECRET}', note = 'public'")


def assert_private(mirror):
    status = mirror.status()
    for table in status["tables"]:
        assert SECRET not in json.dumps(mirror.changelog(table["table"])), table
    assert SECRET not in json.dumps(status) + mirror.target.text()


def swap_in_a_renamed_column(mirror, name):
    """Does what gh-ost does to rename `ssn` to `tax`."""
    ghost, old = f"_{name}_gho", f"_{name}_del"
    like, swap = f"LIKE {name}", f"RENAME TABLE {name} TO {old}, {ghost} TO {name}"
    if mirror.is_postgres:
        like, swap = f"({like} INCLUDING ALL)", f"ALTER TABLE {name} RENAME TO {old}; ALTER TABLE {ghost} RENAME TO {name}"
    copy = f"INSERT INTO {ghost} SELECT * FROM {name}"
    mirror.execute(f"CREATE TABLE {ghost} {like}", f"ALTER TABLE {ghost} {rename('ssn', 'tax')}", copy, swap, f"DROP TABLE {old}")
    migrate(mirror, name, [])


# The second item lists the columns that end up left out.
DISGUISES = {
    "extended": (["ADD c int DEFAULT 1"], "ssn"),
    "renamed": ([rename("ssn", "tax"), "ADD c int DEFAULT 1"], "tax"),
    "swapped": ([rename("ssn", "x"), rename("note", "ssn"), rename("x", "note")], "ssn note"),
    "inherited": (["DROP note", rename("ssn", "note")], "note"),
    "removed": (["DROP ssn"], ""),
}


@PAUSED
def test_an_excluded_column_stays_out_under_any_name(mirror, pauses):
    names = [*DISGUISES, "ghosted", "moved"]
    for name in names:
        add_private_table(mirror, name)
    mirror.start(*(f"--exclude-columns={name}.ssn" for name in names))
    with paused(mirror, pauses):
        for name, (steps, _) in DISGUISES.items():
            migrate(mirror, name, steps)
        swap_in_a_renamed_column(mirror, "ghosted")
        mirror.execute("ALTER TABLE moved RENAME TO people")
    hidden = [f"{name}.{column}" for name, (_, columns) in DISGUISES.items() for column in columns.split()]
    hidden += ["ghosted.tax", "people.ssn"]
    mirror.assert_equal(without=hidden)
    mirror.run("resync")
    warnings = warnings_of(mirror.sync(), "withheld_column")
    assert_private(mirror)
    [warning] = [text for text in warnings if ".ghosted is left out" in text]
    run_printed(mirror, warning, "--column-type")
    mirror.assert_equal("ghosted")


@pytest.mark.full
@pytest.mark.parametrize("repair", ["auto", "manual"])
def test_a_later_exclusion_clears_the_values_even_if_the_column_is_renamed_first(mirror, repair):
    add_private_table(mirror, "t")
    mirror.start("--repair", repair)
    with paused(mirror):
        mirror.run("alter", "--exclude-columns", "t.ss*")
        migrate(mirror, "t", [rename("ssn", "tax")])
    mirror.assert_equal(without=["t.tax"])
    assert list(mirror.column_types("t")) == ["id", "v", "ssn", "note"]
    assert_private(mirror)
    run_printed(mirror, warnings_of(mirror.status(), "withheld_column")[0], "--exclude-columns")
    assert warnings_of(mirror.sync(), "withheld_column") == []


@pytest.mark.full
def test_an_append_only_table_follows_renames_and_keeps_its_exclusion(mirror):
    insert = f"INSERT INTO t VALUES (0, '{SECRET}', 1)"
    mirror.execute("CREATE TABLE t (v int, ssn varchar(20), a int)", insert)
    mirror.start("--append-only", "t", "--exclude-columns", "t.ssn")
    with paused(mirror):
        mirror.execute(insert, f"ALTER TABLE t {rename('ssn', 'tax')}", insert, f"ALTER TABLE t {rename('a', 'b')}", insert)
    mirror.sync()
    assert cli.scan(mirror.target, f"{mirror.name}.t") == [{"v": 0, "b": 1}] * 4


@pytest.mark.full
def test_an_exclusion_can_end_and_begin_again(mirror):
    add_private_table(mirror, "t")
    mirror.start("--exclude-columns", "t.ssn")
    for _ in range(2):
        mirror.run("alter", "--remove-rule", "exclude-columns:t.ssn")
        mirror.assert_equal()
        mirror.run("alter", "--exclude-columns", "t.ssn")
        mirror.assert_equal(without=["t.ssn"])
        assert_private(mirror)


@pytest.mark.full
def test_a_later_table_without_the_excluded_column_gets_only_its_key(mirror):
    mirror.add_table("other")
    mirror.start("--exclude-columns", "t.snn")
    add_private_table(mirror, "t")
    [warning] = warnings_of(mirror.sync(), "withheld_column")
    assert list(mirror.column_types("t")) == ["id"]
    run_printed(mirror, warning.replace("`,", " --exclude-columns t.ssn`"))
    mirror.assert_equal(without=["t.ssn"])


def test_rules_are_checked_and_a_chosen_type_never_rounds(mirror):
    mirror.add_table("t", 3, "n decimal(40,15), f decimal(50,20), _change_type int DEFAULT 1")
    mirror.execute("UPDATE t SET n = 9.5 * id, f = 0.1")
    wrong = ["--exclude-columns", "t.i*", "--column-type", "t.v=DATE", "--null-bad-values", "t.m"]
    expect(mirror.failure("create", *mirror.arguments, *wrong), "part of its key", "from INT to DATE", "'t.m' names no column")
    assert "valid columns: id, v" in mirror.failure("create", *mirror.arguments, "--exclude-columns", "t.snn")
    types = ["--column-type=t.f=DOUBLE", "--column-type=t.v=STRING", "--column-type=t.id=BIGINT"]
    plan = mirror.run("create", *mirror.arguments, *types, "--dry-run")
    [flag] = set(re.findall(r"--column-type '[^']*'", json.dumps(plan)))
    mirror.start(*types, *shlex.split(flag))
    assert list(mirror.column_types("t").values()) == ["BIGINT", "STRING", "DECIMAL(38, 15)", "DOUBLE", "INT"]
    mirror.execute("UPDATE t SET f = 0.12345678901234567891 WHERE id = 2")
    error = error_of(mirror, "t")
    expect(error, "column 'f' of the row with id=2", "DOUBLE cannot hold")
    run_printed(mirror, error, "--null-bad-values")
    mirror.sync()
    mirror.run("resync")
    mirror.sync()
    assert mirror.rows("t")[1:] == [
        {"id": 1, "v": "1", "n": "9.500000000000000", "f": 0.1, "_change_type_": 1},
        {"id": 2, "v": "2", "n": "19.000000000000000", "f": None, "_change_type_": 1},
    ]
    mirror.execute("UPDATE t SET n = 1e24")
    assert "column 'n'" in error_of(mirror, "t")


@pytest.mark.full
def test_a_type_from_an_existing_target_or_a_later_rule_survives_renames_and_resyncs(mirror):
    mirror.add_table("t", 1, "n decimal(40,15) DEFAULT 9.5, m decimal(40,15) DEFAULT 20")
    cli.strom(mirror.target, "database", "create", mirror.name)
    definition = ["--column=id INT", "--column=n DECIMAL(9,2)", "--primary-key=id"]
    cli.strom(mirror.target, "table", "create", f"{mirror.name}.t", *definition)
    mirror.start()
    mirror.run("alter", "--column-type", "t.m=DECIMAL(9,1)")
    mirror.sync()
    migrate(mirror, "t", [rename("m", "k")])
    mirror.sync()
    mirror.run("resync")
    mirror.sync()
    assert mirror.rows("t") == [{"id": 0, "n": "9.50", "v": 2, "k": "20.0"}]


@pytest.mark.full
@on(*POSTGRES)
def test_the_printed_remedy_stores_arrays_of_any_shape(mirror):
    mirror.add_table("t", 0, "a text[]")
    mirror.execute(r"""INSERT INTO t VALUES (1, 1, ARRAY['a', 'b c', NULL, 'null', '', '"\'])""")
    mirror.start()
    mirror.execute("INSERT INTO t VALUES (2, 2, '{{a},{b}}'), (3, 3, '[0:0]={a}')")
    run_printed(mirror, error_of(mirror, "t"), "--column-type")
    mirror.assert_equal()


@pytest.mark.full
@on(*MYSQL)
def test_zero_dates_become_null_in_the_copy_and_in_the_stream(mirror):
    mirror.add_table("t", 0, "d date, dt datetime, ts timestamp NULL")
    mirror.execute("SET sql_mode = ''", "INSERT INTO t VALUES (1, 1, 0, 0, 0)")
    mirror.start()
    mirror.execute("SET sql_mode = ''", "INSERT INTO t VALUES (2, 2, 0, 0, 0)")
    assert mirror.sync()["tables"][0]["nulled_values"] == 6
    mirror.assert_equal()


@pytest.mark.full
@on("postgres")
def test_a_bad_value_before_a_widening_leaves_no_earlier_value(mirror):
    mirror.execute("CREATE TABLE t (id int PRIMARY KEY, v numeric(5, 2))", "INSERT INTO t VALUES (1, 1)")
    mirror.start("--null-bad-values", "t.v")
    with paused(mirror):
        mirror.execute("UPDATE t SET v = 'NaN'", "ALTER TABLE t ALTER v TYPE numeric(9, 2)")
    mirror.sync()
    assert mirror.rows("t") == [{"id": 1, "v": None}]


@pytest.mark.full
@on("mariadb")
def test_dropping_an_excluded_column_and_adding_one_withholds_no_other(mirror):
    mirror.execute("CREATE TABLE t (id int PRIMARY KEY, ssn text, v int)", f"INSERT INTO t VALUES (0, '{SECRET}', 1)")
    mirror.start("--exclude-columns", "t.ssn")
    with paused(mirror):
        migrate(mirror, "t", ["DROP ssn", "ADD note text"])
    mirror.sync()
    assert [row["v"] for row in mirror.rows("t")] == [4]


@pytest.mark.full
@on("postgres")
def test_a_renamed_table_passes_its_exclusion_to_no_similar_one(mirror):
    for table, column, value in (("users", "ssn", SECRET), ("shops", "city", "Oslo")):
        mirror.execute(f"CREATE TABLE {table} (id int PRIMARY KEY, v int, {column} text)")
        mirror.execute(f"INSERT INTO {table} VALUES (0, 1, '{value}')")
    mirror.start("--exclude-columns", "users.ssn")
    with paused(mirror):
        mirror.execute("ALTER TABLE users RENAME TO people", "CREATE TABLE fresh (LIKE shops INCLUDING ALL)")
        mirror.execute("INSERT INTO fresh TABLE shops", "DROP TABLE shops", "ALTER TABLE fresh RENAME TO shops")
    mirror.assert_equal("shops")
    assert mirror.rows("people") == [{"id": 0, "v": 1}]
