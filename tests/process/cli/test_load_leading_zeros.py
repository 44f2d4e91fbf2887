"""A text that loses its leading zeros in a column of numbers is stored with one warning, in every format."""

import pytest

import test_load_files
from cli import run, scan, strom

tables = test_load_files.tables
WARNING = "column zip holds numbers, so '01234' loses its leading zeros"


def warnings_of(tables, *arguments):
    done = run(tables.server, *arguments)
    assert done.returncode == 0, done.stderr
    return done.stderr.count(WARNING)


@pytest.mark.parametrize("command", ["append", "upsert"])
@pytest.mark.parametrize(
    ("kind", "name", "content", "stored"),
    [
        ("BIGINT", "z.csv", "id,zip\n1,01234\n2,01234\n", 1234),
        ("DOUBLE", "z.csv", "id,zip\n1,01234\n", 1234),
        ("DECIMAL(8, 0)", "z.csv", "id,zip\n1,01234\n", "1234"),
        ("ARRAY<INT>", "z.csv", 'id,zip\n1,"[7, ""01234""]"\n', [7, 1234]),
        ("INT", "z.json", '{"id": 1, "zip": "01234"}', 1234),
        ("ROW<code INT>", "z.json", '{"id": 1, "zip": {"code": "01234"}}', {"code": 1234}),
    ],
)
def test_a_text_file_warns_once(tables, command, kind, name, content, stored):
    table = tables.create(["id INT", f"zip {kind}"], *(["--primary-key", "id"] if command == "upsert" else []))
    assert warnings_of(tables, command, table, tables.file(name, content)) == 1
    assert scan(tables.server, table)[0]["zip"] == stored


def test_parquet_directories_and_sql_warn(tables, tmp_path):
    source, table = tables.create(["id INT", "zip STRING"]), tables.create(["id INT", "zip INT"])
    path = tables.file("z.csv", "id,zip\n1,01234\n")
    strom(tables.server, "append", source, path)
    strom(tables.server, "sql", f"COPY (FROM {source}) TO '{tmp_path}/z.parquet'")
    (tmp_path / "zip=01234").mkdir()
    (tmp_path / "zip=01234/a.csv").write_text("id\n1\n")
    assert warnings_of(tables, "append", table, tmp_path / "z.parquet") == 1
    assert warnings_of(tables, "append", table, tmp_path / "zip=01234") == 1
    assert warnings_of(tables, "append", table, path, tmp_path / "z.parquet") == 1
    assert warnings_of(tables, "sql", "--write", f"COPY {table} FROM '{path}' (HEADER)") == 1
    assert scan(tables.server, table) == [{"id": 1, "zip": 1234}] * 5


@pytest.mark.parametrize(("kind", "value"), [("INT", "'01234'"), ("ARRAY<INT>", "['01234']"), ("ROW<c INT>", "{'c': '01234'}")])
def test_sql_warns_at_any_depth(tables, kind, value):
    table = tables.create(["id INT", f"zip {kind}"])
    assert warnings_of(tables, "sql", "--write", f"INSERT INTO {table} VALUES (1, {value})") == 1


def test_a_zero_that_is_kept_needs_no_warning(tables):
    path = tables.file("z.csv", "n,zip\n0,01234\n0.5,0\n-0.25,00\n")
    assert "warning" not in run(tables.server, "append", tables.create(["n DOUBLE", "zip STRING"]), path).stderr
