"""--evolve adds and retypes columns so that a later file fits, and keeps every stored value."""

import pytest

import test_load_files
from cli import failure, run, scan, strom, write

tables = test_load_files.tables
KEY = ["--primary-key", "id"]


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
    assert "earlier rows are null in price, and keep their values in price__old" in evolve(tables, "append", table, path)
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
        ("id,n,new\n2.5,1,a\n", "part of a key"),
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
    assert "adding column new STRING" in evolve(tables, "append", table, path, "--dry-run")
    assert "save it to a file" in failure(tables.server, "append", table, "--format", "csv", "--evolve", stdin=content)
    assert "strom.schema.layout-changes" in failure(tables.server, "append", table, path, "--evolve")
    assert rows_of(tables, table) == [{"id": 1}]


def test_a_failed_copy_keeps_the_column_and_can_be_repeated(tables):
    table, path = filled(tables, ["id INT", "n BIGINT"], [{"id": 1, "n": 2**53 + 1}], *KEY), tables.file("f.csv", "id,n\n2,0.5\n")
    assert f"cannot hold the stored value {2**53 + 1} exactly" in failure(tables.server, "upsert", table, path, "--evolve")
    assert [row["n"] for row in rows_of(tables, table)] == [2**53 + 1]
    write(tables.server, "upsert", table, [{"id": 1, "n": 3}])
    evolve(tables, "upsert", table, path)
    assert rows_of(tables, table) == [{"id": 1, "n__old": 3, "n": 3}, {"id": 2, "n__old": None, "n": 0.5}]
