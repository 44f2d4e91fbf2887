"""--evolve adds and retypes columns so that a later file fits, and keeps every stored value."""

import itertools
import shlex

import pytest

import test_load_files
import wire
from cli import failure, run, scan, strom, write
from racing_relay import RacingRelay
from server import Server

tables = test_load_files.tables
KEY = ["--primary-key", "id"]
LAKE = ["--set", "table.datalake.enabled=true"]


def rows_of(tables, table):
    return sorted(scan(tables.server, table), key=lambda row: row["id"])


def evolve(tables, command, table, *arguments):
    """Returns the messages of a load that must succeed."""
    done = run(tables.server, command, table, *arguments, "--evolve")
    assert (done.returncode, done.stdout) == (0, ""), done.stderr
    return done.stderr


def filled(tables, columns, rows, *arguments):
    table = tables.create(columns, *arguments)
    write(tables.server, "upsert" if "--primary-key" in arguments else "append", table, rows)
    return table


def test_a_log_keeps_earlier_values_in_the_old_columns(tables):
    table = tables.name()
    strom(tables.server, "table", "create", table, "--from", tables.file("a.csv", "id,price,zip\n1,10,12345\n"))
    path = tables.file("b.csv", "id,price,zip,note\n2,10.5,01234,x\n")
    said = evolve(tables, "append", table, path)
    assert "earlier rows are null in price, and keep their values in price__old" in said
    assert "restart the table's writers; until then their values for price go to price__old" in said
    first = {"id": 1, "price__old": 10, "zip__old": 12345, "price": None, "zip": None, "note": None}
    second = {"id": 2, "price__old": None, "zip__old": None, "price": 10.5, "zip": "01234", "note": "x"}
    assert rows_of(tables, table) == [first, second]
    assert evolve(tables, "append", table, path).count("\n") == 1  # Only the summary is left.
    assert rows_of(tables, table) == [first, second, second]


@pytest.mark.parametrize(
    ("kind", "stored", "name", "content", "copied", "loaded"),
    [
        ("BIGINT", 10, "v.csv", "id,v\n0,10.5\n", 10, 10.5),
        ("BIGINT", 12345, "v.csv", "id,v\n0,01234\n", "12345", "01234"),
        ("DECIMAL(8, 2)", "1.50", "v.csv", "id,v\n0,1.234\n", "1.500", "1.234"),
        ("ARRAY<INT>", [1], "v.json", '{"id": 0, "v": [1.5]}', [1], [1.5]),
        ("ROW<a INT>", {"a": 1}, "v.json", '{"id": 0, "v": {"b": "x"}}', {"a": 1, "b": None}, {"a": None, "b": "x"}),
    ],
)
def test_a_primary_key_table_gets_its_values_copied(tables, kind, stored, name, content, copied, loaded):
    ids = range(1, 3000)
    table = filled(tables, ["id INT", f"v {kind}"], [{"id": n, "v": stored} for n in ids], *KEY)
    evolve(tables, "upsert", table, tables.file(name, content))
    earlier = [{"id": n, "v__old": stored, "v": copied} for n in ids]
    assert rows_of(tables, table) == [{"id": 0, "v__old": None, "v": loaded}, *earlier]


def test_only_a_value_that_does_not_fit_widens_its_column(tables):
    table = filled(tables, ["id INT", "n INT", "d DECIMAL(4, 2)", "ok BOOLEAN"], [{"id": 1, "n": 7, "d": "1.50", "ok": False}])
    said = evolve(tables, "append", table, tables.file("w.csv", "id,n,d,ok\n2,3000000000,1234.5,yes\n"))
    assert said.count("widening column") == 2
    assert rows_of(tables, table) == [
        {"id": 1, "n": 7, "d": "1.50", "ok": False},
        {"id": 2, "n": 3_000_000_000, "d": "1234.50", "ok": True},
    ]


def test_parquet_evolves_a_table_too(tables, tmp_path):
    table, path = filled(tables, ["id INT", "n INT"], [{"id": 1, "n": 7}], *KEY), tmp_path / "p.parquet"
    strom(tables.server, "sql", f"COPY (SELECT 2 AS id, 1.25 AS n, 'x' AS note) TO '{path}'")
    assert "--evolve" in failure(tables.server, "upsert", table, path)
    evolve(tables, "upsert", table, path)
    assert [(row["n"], row["note"]) for row in rows_of(tables, table)] == [("7.00", None), ("1.25", "x")]


def test_a_partial_update_adds_only_its_columns(tables):
    table = filled(tables, ["id INT", "n INT"], [{"id": 1, "n": 7}], *KEY)
    evolve(tables, "upsert", table, tables.file("p.csv", "id,n,a,b\n1,0.5,x,y\n"), "--columns", "id,a")
    assert rows_of(tables, table) == [{"id": 1, "n": 7, "a": "x"}]


@pytest.mark.parametrize(
    ("name", "content", "advice"),
    [
        ("r.csv", "id,new\n1,a\n", []),
        ("r.csv", "id,n\n1,1\n2,10.5\n", ["--skip-rows", "1"]),
        ("r.json", '{"id": 1}\n{"id": 2, "user": {"name": "a", "tier": 1}}', ["--skip-rows", "1"]),
    ],
)
def test_a_refusal_names_the_options_that_load_the_rest(tables, name, content, advice):
    table, path = tables.create(["id INT", "n BIGINT", "user ROW<name STRING>"]), tables.file(name, content)
    assert failure(tables.server, "append", table, path).endswith(" ".join(["use --evolve", *advice]) + "\n")
    evolve(tables, "append", table, path, *advice)
    assert [row["id"] for row in rows_of(tables, table)] == ([1, 2] if advice else [1])


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        ("id,n,new\n2,1.5,a\n3,Total,b\n", "line 3: column n"),
        ("id,n,new\n2.5,1,a\n", "part of the primary key"),
        ("id,n,new\n2,1.23457E+15,a\n", "scientific notation"),
        ("id,n,new\n2,10.5,a\n3,1.500,b\n", "--thousands-comma"),
        ("id,__offset\n2,1\n", "is reserved"),
        ("a,b\n2,1\n", "shares no column"),
    ],
)
def test_a_file_that_cannot_fit_changes_nothing(tables, content, cause):
    table = filled(tables, ["id INT", "n INT"], [{"id": 1, "n": 7}], *KEY)
    assert cause in failure(tables.server, "upsert", table, tables.file("b.csv", content), "--evolve")
    assert rows_of(tables, table) == [{"id": 1, "n": 7}]


def test_a_dry_run_a_pipe_and_a_forbidden_layout_change_leave_the_table_alone(tables):
    table = filled(tables, ["id INT"], [{"id": 1}], "--set", "strom.schema.layout-changes=false")
    content = "id,new\n3000000000,a\n"
    path = tables.file("d.csv", content)
    assert "adding column new STRING" in evolve(tables, "append", table, tables.file("e.csv", "id,new\n3,a\n"), "--dry-run")
    assert "save it to a file" in failure(tables.server, "append", table, "--format", "csv", "--evolve", stdin=content)
    for more in ([], ["--dry-run"]):
        assert "strom.schema.layout-changes" in failure(tables.server, "append", table, path, "--evolve", *more)
    assert rows_of(tables, table) == [{"id": 1}]


def test_a_value_that_cannot_be_copied_keeps_the_column(tables):
    table, path = filled(tables, ["id INT", "n BIGINT"], [{"id": 1, "n": 2**53 + 1}], *KEY), tables.file("f.csv", "id,n\n2,0.5\n")
    assert_refused(tables, "upsert", table, f"cannot hold the stored value {2**53 + 1} exactly")
    write(tables.server, "upsert", table, [{"id": 1, "n": 3}])
    evolve(tables, "upsert", table, path)
    assert rows_of(tables, table) == [{"id": 1, "n__old": 3, "n": 3}, {"id": 2, "n__old": None, "n": 0.5}]


def assert_refused(tables, command, table, cause, *arguments):
    """Neither the load nor its dry run accepts a fraction for `n`, and the table stays as it is."""
    before, path = scan(tables.server, table), tables.file("n.csv", "id,n,day,new\n2,0.5,a,x\n")
    for more in ([], ["--dry-run"]):
        said = failure(tables.server, command, table, path, "--evolve", *arguments, *more)
        assert cause in said and "The table was not changed" in said, said
    assert scan(tables.server, table) == before


@pytest.mark.parametrize(
    ("command", "options", "arguments", "cause"),
    [
        ("upsert", ["--primary-key", "id,day", "--partition-by", "day", *LAKE], [], "CREATE OR REPLACE TABLE"),
        ("append", ["--set", "table.statistics.columns=n"], [], "table.statistics.columns"),
        ("append", [], ["--columns", "n"], "--columns must include id"),
        ("upsert", KEY, ["--columns", "n"], "part of the primary key"),
        ("upsert", KEY, ["--columns", "id,n,day,new"], "column day is NOT NULL"),
    ],
)
def test_a_change_or_load_that_cannot_finish_is_refused_first(tables, command, options, arguments, cause):
    table = filled(tables, ["id INT NOT NULL", "n INT", "day STRING NOT NULL"], [{"id": 1, "n": 7, "day": "a"}], *options)
    assert_refused(tables, command, table, cause, *arguments)


def run_remedy(server, message):
    strom(server, *shlex.split(message.split("`strom ")[-1].split("`")[0]))


def test_only_the_unfinished_column_of_a_copy_is_taken_over(tables):
    columns = ["id INT", "n INT", "n__rescaled DOUBLE"]
    own = [{"id": 1, "n": 7, "n__rescaled": 0.7}]
    assert_refused(tables, "upsert", filled(tables, columns, own, *KEY), "it needs the name of column n__rescaled")
    assert_refused(tables, "append", filled(tables, columns, own), "it needs the name of column n__rescaled")
    table = filled(tables, columns, [{"id": 1, "n": 7, "n__rescaled": 7}, {"id": 2, "n": 8}], *KEY)
    evolve(tables, "upsert", table, tables.file("f.csv", "id,n\n3,0.5\n"))
    assert [row["n"] for row in rows_of(tables, table)] == [7, 8, 0.5]


def test_an_aggregated_column_is_not_widened(tables):
    table = filled(tables, ["id INT", "n INT"], [{"id": 1, "n": 7}], *KEY,
                   "--set", "table.merge-engine=aggregation", "--aggregate", "n=sum")
    path = tables.file("w.csv", "id,n\n1,3000000000\n")
    assert "it is aggregated" in failure(tables.server, "upsert", table, path, "--evolve", "--dry-run")


def test_sequence_groups_are_found_after_a_column_was_dropped(tables):
    table = filled(tables, ["id INT", "x INT", "a INT", "ts INT", "b INT"], [{"id": 1, "a": 1, "ts": 1, "b": 1}], *KEY,
                   "--set", "fields.ts.sequence-group=a", "--set", "strom.schema.layout-changes=true")
    strom(tables.server, "table", "alter", table, "--drop-column", "x")
    evolve(tables, "upsert", table, tables.file("s.csv", "id,a,ts\n1,2,2\n"), "--columns", "id,a,ts")
    assert rows_of(tables, table) == [{"id": 1, "a": 2, "ts": 2, "b": 1}]


def test_no_undo_returns_rows_that_the_copy_has_missed(tables):
    table, path = filled(tables, ["id INT", "n INT"], [{"id": 1, "n": 7}], *KEY), tables.file("u.csv", "id,n\n2,0.5\n")
    strom(tables.server, "sql", "--write", f"TRUNCATE {table}")
    assert_refused(tables, "upsert", table, "the rows that an undo can return")
    run_remedy(tables.server, failure(tables.server, "upsert", table, path, "--evolve"))
    evolve(tables, "upsert", table, path)
    assert rows_of(tables, table) == [{"id": 2, "n__old": None, "n": 0.5}]


def test_a_read_only_table_is_not_changed(tables):
    table = filled(tables, ["id INT", "n INT"], [{"id": 1, "n": 7}], *KEY)
    strom(tables.server, "table", "alter", table, "--set", "table.ingest.read-only=true")
    assert_refused(tables, "upsert", table, "table.ingest.read-only")


def test_external_tiering_forbids_a_replacement(make_server):
    own = test_load_files.Tables(make_server({"strom.lake.tiering": "external"}).start())
    table = filled(own, ["id INT", "n INT"], [{"id": 1, "n": 7}], *LAKE)
    assert_refused(own, "append", table, "strom.lake.tiering=external")


@pytest.mark.parametrize("value", ["1.23457E+15", "1.500"])
def test_a_doubtful_integer_never_becomes_a_double(tables, value):
    table = filled(tables, ["id INT", "m INT", "n BIGINT"], [{"id": 1, "m": 1, "n": 7}])
    assert "--evolve" not in failure(tables.server, "append", table, tables.file("d.csv", f"id,n\n2,{value}\n"))
    path = tables.file("d.csv", f"id,m,n\n2,1,0.5\n3,0.5,{value}\n")  # The error of `m` hides that of `n`.
    for more in ([], ["--skip-bad-rows"]):
        assert "line 3: column n" in failure(tables.server, "append", table, path, "--evolve", *more)
    assert rows_of(tables, table) == [{"id": 1, "m": 1, "n": 7}]


def test_a_short_row_hides_no_doubtful_integer(tables):
    table = filled(tables, ["id INT", "n BIGINT", "note STRING"], [{"id": 1, "n": 7, "note": "a"}])
    path = tables.file("d.csv", "id,n,note\n2,10.5,b\n3,1.500\n")
    assert "line 3: column n" in failure(tables.server, "append", table, path, "--evolve", "--pad-rows")
    assert rows_of(tables, table) == [{"id": 1, "n": 7, "note": "a"}]


def test_a_partial_update_that_the_merge_engine_refuses_changes_nothing(tables):
    first_row = ["--set", "table.merge-engine=first_row"]
    table = filled(tables, ["id INT", "a INT", "b INT"], [{"id": 1, "a": 2, "b": 3}], *KEY, *first_row)
    path = tables.file("p.csv", "id,a,new\n2,1,x\n")
    assert "partial updates" in failure(tables.server, "upsert", table, path, "--evolve", "--columns", "id,a,new")
    assert rows_of(tables, table) == [{"id": 1, "a": 2, "b": 3}]


def test_inference_warns_only_of_new_and_retyped_columns(tables):
    table = tables.create(["id INT", "n INT", "kept STRING"])
    path = tables.file("i.csv", "id,n,kept,version,day\n1,1.1,1.1,1.1,12/25/2024\n2,1.10,1.10,1.10,12/26/2024\n")
    said = evolve(tables, "append", table, path)
    assert "column version is a number, so '1.10'" in said and "column n is a number, so '1.10'" in said
    assert "--date-format" in said and "column kept" not in said


def test_an_interrupted_swap_is_found_under_another_spelling(tables):
    table = tables.create(["id INT", "price__old INT", "price__rescaled DOUBLE"])
    said = failure(tables.server, "append", table, tables.file("s.csv", "id,Price\n1,0.5\n"), "--evolve")
    assert "--rename-column price__rescaled=price`" in said


def test_a_leading_zero_retypes_only_its_own_field(tables):
    stored = [{"id": 1, "user": {"zip": 1, "age": 2, "n": 3}}]
    table = filled(tables, ["id INT", "user ROW<zip INT, age INT, n INT>"], stored, *KEY)
    evolve(tables, "upsert", table, tables.file("z.json", '{"id": 2, "user": {"zip": "01234", "age": null, "n": "4"}}'))
    users = [row["user"] for row in rows_of(tables, table)]
    assert users == [{"zip": "1", "age": 2, "n": 3}, {"zip": "01234", "age": None, "n": 4}]


def test_other_writes_are_copied_or_reported(tmp_path):
    with Server(tmp_path) as server, RacingRelay(server) as relay:
        own, keys = test_load_files.Tables(server.start()), itertools.count(2)
        path = own.file("r.csv", "id,n\n0,0.5\n")
        once, always, late = (filled(own, ["id INT", "n INT"], [{"id": 1, "n": 7}], *KEY, "--buckets", 1) for _ in range(3))

        def insert(table):
            return lambda: write(server, "upsert", table, [{"id": next(keys), "n": 8}])

        relay.steps = [insert(once)]
        evolve(own, "upsert", once, path)
        assert [row["n"] for row in rows_of(own, once)] == [0.5, 7, 8]

        relay.always = insert(always)
        said = failure(server, "upsert", always, path, "--evolve")
        assert "stop its writers. It is unchanged" in said

        relay.reset()
        run_remedy(server, said)
        assert rows_of(own, always)[0] == {"id": 1, "n": 7}

        relay.raced_keys, relay.steps = {wire.ALTER_TABLE}, [None, insert(late)]  # The second one is the first rename.
        assert "compare n with n__old" in failure(server, "upsert", late, path, "--evolve")
        assert [row["n__old"] for row in rows_of(own, late)] == [7, 8]

        cleared = filled(own, ["id INT", "n INT"], [{"id": 1, "n": 7}], *KEY, "--buckets", 1)
        relay.steps = [None, lambda: strom(server, "upsert", cleared, own.file("c.csv", "id,n\n1,\n"), "--columns", "id,n")]
        assert "1 of the replaced values are null in the old column only" in evolve(own, "upsert", cleared, path)
