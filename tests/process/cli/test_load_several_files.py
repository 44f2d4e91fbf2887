"""Several files, globs and directories load as one input: every row once, or an error that says how to go on."""

import contextlib
import gzip
import os
import pty
import re
import resource
import subprocess

import pytest

import test_load_files
from cli import failure, run, scan, strom
from server import BINARY
from test_load_files import PEOPLE, Tables
from test_load_ordinary_files import create_from

tables = test_load_files.tables
written = test_load_files.written


@pytest.fixture
def save(tmp_path, monkeypatch):
    """Returns a function that writes {path: content} below the working directory, which is temporary."""
    monkeypatch.chdir(tmp_path)

    def write_all(files):
        for name, content in files.items():
            path = tmp_path / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content.encode() if isinstance(content, str) else content)

    return write_all


def people(*ids):
    return "id,name\n" + "".join(f"{n},n{n}\n" for n in ids)


def append(tables, *arguments, columns=PEOPLE):
    """Returns the rows that are appended to a new table, as lists, and the command's messages."""
    table = tables.create(columns)
    done = run(tables.server, "append", table, *arguments)
    assert done.returncode == 0, done.stderr
    return [list(row.values()) for row in scan(tables.server, table)], done.stderr


def refusal(tables, *arguments):
    """Returns the error of `table create --from`, which must leave no table."""
    table = tables.name()
    said = failure(tables.server, "table", "create", table, "--from", *arguments)
    assert table not in strom(tables.server, "table", "list").split()
    return said


@pytest.mark.parametrize(
    ("arguments", "ids"),
    [
        ("d", [2, 10, 11, 12]),
        ("d/", [2, 10, 11, 12]),
        ("d/*", [2, 10, 11, 12]),
        ("d/**", [2, 10, 11, 12]),
        ("d/*/", [11, 12]),
        ("d/p*.csv", [2, 10]),
        ("**/p?.csv", [2, 11]),
        ("d/p[0-1]*", [10]),
        ("d/p10.csv d/_SUCCESS d/_temporary d/p2.csv", [10, 2]),
        ("[x].csv", [13]),
        ("d/.*.csv", [98]),
    ],
)
def test_arguments_select_files_in_order(tables, save, arguments, ids):
    save({"d/p10.csv": people(10), "d/p2.csv": people(2), "d/sub/p1.csv": people(11), "[x].csv": people(13)})
    save({"d/sub/q.json": '{"name": "x", "id": 12}', "d/empty.csv": "", "d/header.csv": people()})
    save({"d/_SUCCESS": "", "d/.p2.csv.crc": "x", "d/.p3.csv": people(98), "d/_temporary/p4.csv": people(99)})
    rows, said = append(tables, *arguments.split())
    assert [row[0] for row in rows] == ids
    assert "warning" not in said


@pytest.mark.parametrize(
    ("argument", "cause"),
    [
        ("*.parquet", "no file matches *.parquet"),
        ("empty", "no file found in empty"),
        ("missing.csv", "missing.csv: No such file"),
        ("mixed", "cannot infer the format of mixed/README"),
        ("delta", "delta/_delta_log belongs to a lake table"),
        ("links", "links/gone.csv: No such file"),
    ],
)
def test_an_unusable_argument_loads_nothing(tables, save, tmp_path, argument, cause):
    save({"a.csv": people(1), "empty/_SUCCESS": "", "mixed/README": "x", "links/a.csv": people(2)})
    save({"delta/_delta_log/0.json": "{}", "delta/a.csv": people(3)})
    (tmp_path / "links/gone.csv").symlink_to("nowhere")
    table = tables.create(PEOPLE)
    assert cause in failure(tables.server, "append", table, "a.csv", argument)
    assert scan(tables.server, table) == []


def test_repeated_and_skipped_files_are_reported(tables, save, tmp_path):
    save({"d/a.csv": people(1), "d/_b.csv": people(2)})
    (tmp_path / "d/latest.csv").symlink_to("a.csv")
    (tmp_path / "d/loop").symlink_to(".")
    rows, said = append(tables, "d", "./d/a.csv")
    assert rows == [[1, "n1"]]
    assert said.count("it is loaded once") == 2
    assert "d/_b.csv: skipped" in said


def test_the_last_file_wins_an_upsert_and_all_files_delete(tables, save):
    save({"a.csv": people(1, 2, 3), "b.csv": "name,id\nnew,2\n", "k1.csv": "id\n1\n", "k2.json": '{"id": 3}'})
    table = tables.create(PEOPLE, "--primary-key", "id")
    strom(tables.server, "upsert", table, "a.csv", "b.csv")
    assert "unexpected argument '2'" in run(tables.server, "delete", table, "2", "--file", "k1.csv").stderr
    strom(tables.server, "delete", table, "--file", "k1.csv", "k2.json")
    assert scan(tables.server, table) == [{"id": 2, "name": "new"}]


def test_from_takes_several_files_wherever_the_table_is_named(tables, save):
    save({f"{n}.csv": people(n) for n in range(3)})
    assert [row["id"] for row in create_from(tables, "2.csv", "0.csv", "--from", "1.csv")[0]] == [2, 0, 1]
    strom(tables.server, "table", "create", "--from", "1.csv", "named_later", "--primary-key", "id")
    assert len(scan(tables.server, "named_later")) == 1


@pytest.mark.parametrize(
    ("content", "place", "stored"),
    [(people(3, "x"), "d/b.csv, line 3: column id", 3), ("id,other\n", "d/b.csv, line 1: ", 2), ("PAR1\x15cut", "d/b.csv: ", 2)],
    ids=["row", "header", "file"],
)
def test_a_failed_load_resumes_without_loss_or_duplicates(tables, save, content, place, stored):
    save({"d/a.csv": people(1, 2), "d/b.csv": content, "d/c.csv": people(5)})
    table = tables.create(PEOPLE)
    said = failure(tables.server, "append", table, "d")
    assert place in said
    assert f"The {stored} rows before it were appended, which completes 1 of 3 files" in said
    save({"d/b.csv": people(3, 4)})
    resumed = run(tables.server, "append", table, "d", *re.search(r"--skip-rows \d+", said)[0].split())
    assert f"resuming at d/b.csv, line {stored}" in resumed.stderr
    assert [row["id"] for row in scan(tables.server, table)] == [1, 2, 3, 4, 5]


def test_the_partition_limit_is_checked_and_names_the_file(make_server, save):
    tables = Tables(make_server({"max.partition.num": "2"}).start())
    save({f"d/name={name}/p.csv": "id\n1\n" for name in "abcd"})
    assert "d/name=c/p.csv, line 2: the rows need more than 2 partitions" in refusal(tables, "d", "--partition-by", "name")
    assert len(create_from(tables, "d/name=[ab]", "--partition-by", "name")[0]) == 2
    said = failure(tables.server, "append", tables.create(PEOPLE, "--partition-by", "name"), "d")
    assert "d/name=c/p.csv, line 2" in said
    assert "--skip-rows 2" in said


def test_the_last_file_is_checked_before_the_table_is_created(tables, save):
    save({"a.csv": people(1), "b.csv": "name\nx\n", "c.csv": "id,name\n1\n", "d.json": '{"id": 1, "id": 2}'})
    assert "b.csv, line 2: column id" in refusal(tables, "a.csv", "b.csv", "--primary-key", "id")
    assert "c.csv: line 2: expected 2 fields" in refusal(tables, "a.csv", "c.csv")
    assert "'id' appears twice" in refusal(tables, "a.csv", "d.json")


def test_text_files_unite_their_columns(tables, save):
    save({"a.csv": "id,v,late\n1,2,\n", "b.csv.gz": gzip.compress(b"Title\nlate;v;id\n2024-01-02;2.5;2\n")})
    save({"c.json": '{"id": 3, "p": {"x": 1}}', "d.json": '{"id": 4, "p": {"y": true}}'})
    rows, done = create_from(tables, "*")
    assert done.stdout == "id BIGINT\nv DOUBLE\nlate DATE\np ROW<`x` BIGINT, `y` BOOLEAN>\n"
    assert [list(row.values()) for row in rows] == [
        [1, 2, None, None],
        [2, 2.5, "2024-01-02", None],
        [3, None, None, {"x": 1, "y": None}],
        [4, None, None, {"x": None, "y": True}],
    ]
    assert "a.csv: the input lacks p, which becomes null\n" in done.stderr


def test_typed_files_widen_their_columns(tables, written):
    rows, done = create_from(tables, written / "parts/drift")
    types = ["BIGINT", "DOUBLE", "DECIMAL(8, 3)", "TIMESTAMP(6)", "BIGINT", "ARRAY<BIGINT>", "STRING"]
    assert [line.split(" ", 1)[1] for line in done.stdout.splitlines()] == types
    assert [list(row.values()) for row in rows] == [
        [1, 2, "12345.500", "2024-02-29 00:00:00", None, [], "7"],
        [2**40, 2.5, "0.125", "2024-02-29 13:45:07.123", 5, [6], "x"],
    ]
    assert re.search(r"column code is BIGINT in \S+1.parquet and STRING in \S+2.arrows, so it becomes STRING", done.stderr)


@pytest.mark.parametrize("writer", ["pyarrow-parquet", "pyarrow-csv", "pyarrow-arrow", "polars", "duckdb"])
def test_partitioned_exports_give_their_rows(tables, written, writer):
    rows, done = create_from(tables, written / "parts" / writer)
    assert sorted(rows, key=lambda row: row["id"]) == [
        {"id": 1, "name": "plain", "day": "2024-02-29"},
        {"id": 2, "name": 'Zoë, "the\nsecond"', "day": None},
        {"id": 3, "name": None, "day": "1969-12-31"},
    ]
    assert "day DATE" in done.stdout
    assert "warning" not in done.stderr


@pytest.mark.parametrize(("name", "text"), [("p.csv", "id,name\n1,\n"), ("p.jsonl", '{"id": 1, "name": null}\n')])
def test_a_directory_name_does_not_replace_a_null_in_the_file(tables, save, name, text):
    save({f"name=x/{name}": text})
    rows, said = append(tables, f"name=x/{name}")
    assert rows == [[1, None]]
    assert "column name differs from the directory name" in said


def test_slips_with_files_are_pointed_out(tables, save):
    save({"d/x/a.csv": people(1), "d/x/b.csv": "ID,name\n2,n2\n", "d/README.txt": "name\nDo not edit\n"})
    rows, said = append(tables, "d")
    assert rows == [[1, "n1"], [2, "n2"]]
    assert "README.txt: skipped" in said
    assert "only ** matches" in refusal(tables, "d/*.csv")
    table = tables.name()
    created = run(tables.server, "table", "create", table, "--from", "d", "--primary-key", "name")
    assert "id and ID differ only in case" in created.stderr
    assert "use --file" in run(tables.server, "delete", table, "d/x/a.csv").stderr


def test_directory_names_supply_columns(tables, save):
    save({"run=1/name=a+b%2Fc%/p.csv": "id\n1\n", "run=1/name=x/p.csv": people(2), "run=2/name=NULL/p.csv": "id\n3\n"})
    rows, said = append(tables, "run=1")
    assert rows == [[1, "a+b/c%"], [2, "n2"]]
    assert "ignoring 'run'" in said
    assert "name=x/p.csv: column name differs from the directory name" in said
    assert "no column 'run'" in failure(tables.server, "append", tables.create(PEOPLE), ".")
    assert "use --null NULL" in append(tables, ".", "--columns", "id,name")[1]
    assert append(tables, "run=2", "--null", "NULL", "--no-header", "--skip-lines", 1)[0] == [[3, None]]
    assert "column name, from the directory name: expected INT" in refusal(tables, "run=1", "--column", "name INT")


def test_a_single_file_keeps_its_own_columns(tables, save):
    save({"name=a/p.csv": "id\n1\n", "name=a/q.csv": "2,b\n"})
    assert create_from(tables, "name=a/p.csv")[0] == [{"id": 1}]
    assert append(tables, "name=a/p.csv")[0] == [[1, "a"]]
    assert append(tables, "name=a/q.csv", "--no-header")[0] == [[2, "b"]]


@pytest.mark.parametrize("header", ["id,name\n", '\ufeff"id","name"\r\n'])
def test_a_repeated_header_is_skipped_with_a_warning(tables, save, header):
    save({"all.csv": f"{header}1,a\n{header}2,b\n"})
    rows, done = create_from(tables, "all.csv")
    assert rows == [{"id": 1, "name": "a"}, {"id": 2, "name": "b"}]
    assert "line 3 repeats the header and is skipped; use --keep-header-rows" in done.stderr
    assert "1 repeated header skipped" in done.stderr
    assert len(create_from(tables, "all.csv", "--keep-header-rows")[0]) == 3


def test_a_doubtful_repeated_header_is_not_skipped(tables, save):
    save({"swapped.csv": "id,name\n1,a\nname,id\nb,2\n", "words.csv": "word\na\nword\n", "numbers.csv": "0,1\n0,1\n1,0\n"})
    assert "line 3: the header is repeated in another order" in refusal(tables, "swapped.csv", "--skip-bad-rows")
    rows, done = create_from(tables, "words.csv")
    assert rows == [{"word": "a"}, {"word": "word"}]
    assert "line 3 repeats the header and is read as a row" in done.stderr
    assert len(create_from(tables, "numbers.csv")[0]) == 2


def test_many_files_need_few_descriptors_and_warnings(tables, save):
    save({f"d/{n}.csv": f"id\n{n}\n" for n in range(200)})
    table = tables.create(PEOPLE)
    done = subprocess.run(
        [BINARY, "append", table, "d", "--server", f"localhost:{tables.server.port}"],
        capture_output=True,
        text=True,
        check=True,
        timeout=100,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64)),
    )
    assert "197 more files: the input lacks name" in done.stderr
    assert [row["id"] for row in scan(tables.server, table)] == list(range(200))


@pytest.mark.full
def test_too_many_files_are_refused(tables, save):
    save({f"d/{n}.csv": "" for n in range(100_001)})
    assert "more than 100000 files" in refusal(tables, "d")


@pytest.mark.parametrize(("extension", "files"), [("csv", 1), ("csv", 100), ("json", 2)])
def test_every_pass_shows_progress_on_a_terminal(tables, save, extension, files):
    header, row = ("id\n", "1\n") if extension == "csv" else ("", '{"id": 1}\n')
    save({f"d/{n}.{extension}": header + row * (60_000 // files) for n in range(files)})
    terminal, device = pty.openpty()
    command = [BINARY, "table", "create", tables.name(), "--from", "d", "--server", f"localhost:{tables.server.port}"]
    shown = b""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=device) as process:
        os.close(device)
        with contextlib.suppress(OSError):  # Reading fails once the command has exited.
            while chunk := os.read(terminal, 4096):
                shown += chunk
    os.close(terminal)
    assert process.returncode == 0, shown
    assert set(re.findall(rb"\d+ rows (\w+), \d+/s, \d+ %", shown)) == {b"inspected", b"checked", b"read"}


def test_a_note_beside_the_data_is_refused_but_data_in_a_txt_file_is_not(tables, save):
    save({"d/a.csv": people(1), "d/more.txt": people(2), "d/notes.txt": "Exported on Monday\nAsk the shop\n"})
    assert "d/notes.txt shares no column" in failure(tables.server, "table", "create", tables.name(), "--from", "d")
    assert [row["id"] for row in create_from(tables, "d/**/*.csv")[0]] == [1]
    assert len(create_from(tables, "d", "--format", "csv")[0]) == 3
    os.remove("d/notes.txt")
    assert [row["id"] for row in create_from(tables, "d")[0]] == [1, 2]
