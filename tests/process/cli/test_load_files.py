"""Files as people save them give the same rows as clean ones, or one message with the line and the cause."""

import gzip
import itertools
import json
import random
import resource
import signal
import subprocess

import pytest

from cli import failure, run, scan, strom, write
from harness import poll
from saved_files import CSV_HABITS, as_csv, as_python_json, fits_without_quotes, save_in_parts
from server import BINARY, ROOT, Server

PEOPLE = ["id BIGINT", "name STRING"]
ROWS = [{"id": 1, "name": "Zoë"}, {"id": 2, "name": "b"}]


class Tables:
    """Creates numbered tables on one server, and loads files into them."""

    def __init__(self, server):
        self.server, self.numbers = server, itertools.count()

    def name(self):
        return f"t{next(self.numbers)}"

    def create(self, columns, *arguments):
        table = self.name()
        strom(self.server, "table", "create", table, *(word for column in columns for word in ("--column", column)), *arguments)
        return table

    def file(self, name, content):
        path = self.server.directory / name
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return path

    def load(self, columns, name, content, *arguments):
        return self.append(columns, self.file(name, content), *arguments)

    def append(self, columns, *arguments):
        table = self.create(columns)
        strom(self.server, "append", table, *arguments)
        return scan(self.server, table)

    def refusal(self, columns, name, content, *arguments):
        said = failure(self.server, "append", self.create(columns), self.file(name, content), *arguments)
        assert said.count("\n") == 1, said
        assert len(said) < 600, said[:1000]
        return said


@pytest.fixture(scope="module")
def tables(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("server")).start() as server:
        yield Tables(server)


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    directory, here = tmp_path_factory.getbasetemp() / "written-files", ROOT / "tests/process/cli/files"
    if directory.exists():  # Another module has written them.
        return directory
    venv = subprocess.check_output(
        [ROOT / "tools/python_env", ROOT / "tests/support/sql/sql_clients/requirements.txt"], text=True
    ).strip()
    subprocess.run([f"{venv}/bin/python", here / "write_files.py", directory], check=True)
    return directory


SAME_ROWS = {
    "PEOPLE.CSV": " ID ,Name\n1,Zoë\n2,b",
    "mac.csv": "id,name\r1,Zoë\r2,b\r",
    "semicolons.csv": "sep=;\r\nid;name\r\n1;Zoë\r\n\r\n2;b\r\n",
    "titled.csv": "People of 2024,\n,\nid,name\n1,Zoë\n2,b\n",
    "trailing.csv": "id,name,,\n1,Zoë,,\n2,b,,\n",
    "padded.csv": 'id, name\n 1, "Zoë"\n2.0, b\n',
    "people.tsv": "\ufeffid\tname\n1\tZoë\n2\tb\n",
    "wide.csv": "id,name\n1,Zoë\n2,b\n".encode("utf-16"),
    "wide-unmarked.csv": "id,name\n1,Zoë\n2,b\n".encode("utf-16-be"),
    "people.csv.gz": gzip.compress("id,name\n1,Zoë\n".encode()) + gzip.compress(b"2,b\n"),
    "array.json": json.dumps(ROWS),
    "indented.json": "\ufeff" + "\n".join(json.dumps(row, indent=2) for row in ROWS),
}


@pytest.mark.parametrize("name", SAME_ROWS)
def test_a_saved_file_gives_the_clean_rows(tables, name):
    assert tables.load(PEOPLE, name, SAME_ROWS[name]) == ROWS


@pytest.mark.parametrize(
    ("kind", "text", "arguments", "value"),
    [
        ("DECIMAL(8, 2)", "1.2E+03", [], "1200.00"),
        ("DECIMAL(8, 2)", "1.230", [], "1.23"),
        ("DECIMAL(8, 2)", '"1,234.50"', [], "1234.50"),
        ("DECIMAL(8, 2)", '"1.234,5"', ["--decimal-comma"], "1234.50"),
        ("INT", '"1,234"', ["--thousands-comma"], 1234),
        ("INT", '""', [], None),
        ("INT", "NA", ["--null", "NA"], None),
        ("STRING", '"NA"', ["--null", "NA"], "NA"),
        ("STRING", '"a\r\nb"', [], "a\r\nb"),
        ("BOOLEAN", "t", [], True),
        ("DATE", "29.02.2024", [], "2024-02-29"),
        ("DATE", "01/02/2024", ["--date-format", "%d/%m/%Y"], "2024-02-01"),
        ("TIMESTAMP(3)", "1/2/2024 1:05 PM", ["--date-format", "%m/%d/%Y"], "2024-01-02 13:05:00"),
        ("TIMESTAMP(3)", "-1.5", ["--epoch", "s"], "1969-12-31 23:59:58.500"),
        ("TIMESTAMP_LTZ(6)", "2024-02-29 13:00:00+00", [], "2024-02-29 13:00:00Z"),
        ("TIMESTAMP_LTZ(6)", "2024-02-29T13:00:00+0130", [], "2024-02-29 11:30:00Z"),
    ],
)
def test_a_value_with_one_meaning_is_read(tables, kind, text, arguments, value):
    assert tables.load(["id INT", f"v {kind}"], "v.csv", f"id,v\n1,{text}\n", *arguments) == [{"id": 1, "v": value}]


@pytest.mark.parametrize(
    ("kind", "text", "cause"),
    [
        ("DOUBLE", '"1,234"', "--thousands-comma"),
        ("DOUBLE", '"1,5"', "--decimal-comma"),
        ("BIGINT", "1.000", "--decimal-comma"),
        ("BIGINT", "1.23457E+15", "lost digits"),
        ("BIGINT", "NA", "--null 'NA'"),
        ("DECIMAL(8, 2)", "1.234", "too many digits"),
        ("FLOAT", "1e300", "out of range"),
        ("DATE", "01/02/2024", "--date-format"),
        ("DATE", "45351", "spreadsheet's day number"),
        ("TIMESTAMP(3)", "45351.5", "spreadsheet's day number"),
        ("TIMESTAMP(3)", "1700000000", "--epoch"),
        ("TIMESTAMP(3)", "2024-02-29T13:00:00Z", "TIMESTAMP_LTZ"),
        ("TIMESTAMP(9)", "9999-01-01 00:00:00", "out of range"),
        ("BINARY(2)", "00", "expected 2 bytes"),
        ("INT", "\x1b[2J", "'\\x1b[2J'"),
        ("INT", "x" * 100_000, "…"),
    ],
    ids=lambda value: value[:20],
)
def test_a_bad_or_ambiguous_value_is_named(tables, kind, text, cause):
    said = tables.refusal(["id INT", f"v {kind}"], "v.csv", f"id,v\n1,\n2,{text}\n")
    assert "line 3: column v: " in said
    assert cause in said
    assert "The 1 row before it was" in said


@pytest.mark.parametrize(
    ("name", "content", "cause"),
    [
        ("excel.csv", "id,name\n1,Zoë\n".encode("cp1252"), "line 2: column name: 'Zo\\xeb' is not UTF-8"),
        ("twice.csv", "id,name,Name\n1,a,b\n", "'Name' appears twice"),
        ("twice.json", '{"id": 1, "id": 2}', "'id' appears twice"),
        ("headless.csv", "1,a\n2,b\n", "--no-header"),
        ("unnamed.csv", "id,name,\n1,a,b\n", "field 3 has the value 'b'"),
        ("open.csv", 'id,name\n1,"a\n2,b\n', "line 2: unterminated quote"),
        ("deep.jsonl", '{"name": ' + "[" * 100_000, "deeper than 100"),
        ("long.jsonl", '{"id": 1}\n{"name": "' + "x" * 2_000_000 + '"x}', "line 2: expected a JSON object, found a syntax error"),
        ("cut.json", '[{"id": 1},\n', "not closed"),
        ("cut.csv.gz", gzip.compress(b"id,name\n1,abcdef\n")[:-10], "decompress"),
        ("wrong.parquet", "id,name\n", "corrupt or of another format"),
        ("book.xlsx", b"PK\x03\x04rest", "save the sheet as CSV"),
    ],
    ids=lambda value: str(value[:12]),
)
def test_a_bad_file_is_named(tables, name, content, cause):
    assert cause in tables.refusal(PEOPLE, name, content)


def test_an_encoding_can_be_given(tables):
    assert tables.load(PEOPLE, "e.csv", "id,name\n1,Zoë\n2,b\n".encode("cp1252"), "--encoding", "windows-1252") == ROWS


def test_json_numbers_keep_their_digits(tables):
    rows = tables.load(["v DECIMAL(38, 18)"], "v.jsonl", '{"v": 98765432109876.54}\n{"v": 0.00001}\n')
    assert [row["v"].rstrip("0") for row in rows] == ["98765432109876.54", "0.00001"]


def test_empty_rows_and_cut_times_are_reported(tables):
    table, path = tables.create(["id INT", "at TIMESTAMP(0)"]), tables.file("e.csv", "id,at\n1,2024-01-01 00:00:00.5\n,\n,\n")
    said = run(tables.server, "append", table, path).stderr
    assert "2 rows have only empty fields" in said
    assert "more precise than their column" in said
    assert "1 row appended to" in run(tables.server, "append", table, path, "--skip-empty-rows").stderr
    assert len(scan(tables.server, table)) == 4


def test_a_partial_update_reads_exactly_its_columns(tables):
    table = tables.create([*PEOPLE, "city STRING"], "--primary-key", "id")
    write(tables.server, "upsert", table, [{"id": 1, "name": "a", "city": "Oslo"}])
    path = tables.file("p.csv", "id,name,extra\n1,b,x\n")
    assert "lacks the column city" in failure(tables.server, "upsert", table, path, "--columns", "id,city")
    strom(tables.server, "upsert", table, path, "--columns", "id,name")
    assert scan(tables.server, table) == [{"id": 1, "name": "b", "city": "Oslo"}]
    assert "lacks city, which becomes null" in run(tables.server, "upsert", table, tables.file("q.csv", "id,name\n1,c\n")).stderr


@pytest.mark.parametrize("command", ["append", "upsert"])
def test_the_count_is_that_of_stored_rows(tables, command):
    key = ["--primary-key", "id,name"] if command == "upsert" else []
    table = tables.create(PEOPLE, "--partition-by", "name", *key)
    path = tables.file("c.csv", "id,name\n" + "".join(f"{n},{'b c' if n == 2500 else 'a'}\n" for n in range(3000)))
    assert "line 2502" in failure(tables.server, command, table, path, "--dry-run")
    assert scan(tables.server, table) == []
    said = failure(tables.server, command, table, path)
    assert "line 2502" in said
    assert "The 2500 rows before it" in said
    said = run(tables.server, command, table, path, "--skip-rows", 2500, "--skip-bad-rows").stderr
    assert "499 rows" in said
    assert "1 bad row skipped" in said
    assert "warning" not in run(tables.server, command, table, path, "--skip-rows", 3000).stderr
    assert "which has 3000 rows" in run(tables.server, command, table, path, "--skip-rows", 3001).stderr
    assert sorted(row["id"] for row in scan(tables.server, table)) == [n for n in range(3000) if n != 2500]


@pytest.mark.parametrize(
    "layout",
    [
        [],
        ["--buckets", "3", "--bucket-by", "id", "--partition-by", "name"],
        ["--buckets", "3", "--bucket-by", "id", "--set", "table.log.format=INDEXED"],
    ],
    ids=["plain", "partitioned", "indexed"],
)
def test_csv_and_json_rows_reach_the_same_buckets_in_order(tables, layout):
    """CSV is written in blocks of columns and JSON row by row. New partitions appear in the middle of blocks."""
    rows = [{"id": n if n % 7 else n * -1000, "name": f"p{n % (1 + n // 2500)}"} for n in range(9000)]
    files = {
        "b.csv": "id,name\n" + "".join(f"{row['id']},{row['name']}\n" for row in rows),
        "b.json": "".join(json.dumps(row) + "\n" for row in rows),
    }
    found = []
    for name, text in files.items():
        table = tables.create(PEOPLE, *layout)
        strom(tables.server, "append", table, tables.file(name, text))
        buckets = [scan(tables.server, table, "--bucket", bucket) for bucket in range(3 if layout else 1)]
        found.append([sorted(bucket, key=lambda row: row["name"]) for bucket in buckets])
    assert sum(map(len, found[0])) == len(rows)
    assert found[0] == found[1]


def test_no_row_is_stored_after_a_refused_one_while_later_ones_are_parsed(make_server):
    tables = Tables(make_server({"max.partition.num": "1"}).start())
    table = tables.create(PEOPLE, "--partition-by", "name")
    lines = [f"{n},{'b' if n == 4500 else 'a'}\n" for n in range(13000)]
    lines[9000] = "x,a\n"
    said = failure(tables.server, "append", table, tables.file("r.csv", "id,name\n" + "".join(lines)), "--skip-bad-rows")
    assert "line 4502" in said
    assert "The 4500 rows before it" in said
    assert "skipping" not in said
    assert [row["id"] for row in scan(tables.server, table)] == list(range(4500))

    command = [BINARY, "append", table, "--format", "csv", "--server", f"localhost:{tables.server.port}"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        process.stdin.write("id,name\n1,b\n")
        process.stdin.flush()
        assert process.wait(60) == 1, "the open pipe must not delay the failure"


def test_a_row_that_the_server_refuses_is_named(make_server):
    server = make_server({"max.partition.num": "1"}).start()
    table = Tables(server).create(PEOPLE, "--partition-by", "name")
    said = failure(server, "append", table, "--format", "csv", stdin="id,name\n1,a\n2,a\n3,b\n4,a\n")
    assert "line 4" in said
    assert "The 2 rows before it" in said


def test_an_interrupt_stores_whole_rows_and_says_how_many(tables):
    table = tables.create(PEOPLE)
    command = [BINARY, "append", table, "--format", "csv", "--server", f"localhost:{tables.server.port}"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        process.stdin.write("id,name\n1,Zoë\n2,b\n3,unfini")
        process.stdin.flush()
        poll(lambda: scan(tables.server, table) == ROWS, "the complete lines were not stored")
        process.send_signal(signal.SIGINT)
        assert process.wait(30) == 1
        assert "The 2 rows before it were appended; resume with --skip-rows 2" in process.stderr.read()
    assert scan(tables.server, table) == ROWS


@pytest.mark.parametrize(
    ("filler", "cause"), [(",", "more than 65536 fields"), ('"' + "x" * 999, "longer than 128 MiB")], ids=["fields", "bytes"]
)
def test_an_endless_record_is_refused_within_a_memory_limit(tables, filler, cause):
    command = [BINARY, "append", tables.create(PEOPLE), "--format", "csv", "--server", f"localhost:{tables.server.port}"]
    text = "id,name\n" + filler + filler[-1] * (140 << 20)
    done = subprocess.run(
        command,
        input=text,
        capture_output=True,
        text=True,
        check=False,
        timeout=100,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30)),
    )
    assert done.returncode == 1
    assert cause in done.stderr


def test_the_files_of_data_frame_libraries_give_the_same_rows(tables, written):
    columns = [*PEOPLE, "count INT", "ratio DOUBLE", "price DECIMAL(8, 2)", "active BOOLEAN", "day DATE", "at TIMESTAMP_LTZ(3)"]
    names, at = [column.split()[0] for column in columns], "2024-02-29 13:45:07.123Z"
    expected = [
        [1, "plain", 7, 0.1, "12.30", True, "2024-02-29", at],
        [2, 'Zoë, "the\nsecond"', None, 1e-05, None, False, None, None],
        [3, None, -3, None, "-0.05", None, "1969-12-31", at],
    ]
    paths = sorted((written / "ordinary").iterdir())
    assert len(paths) >= 29
    for path in paths:
        table = tables.create(columns)
        strom(tables.server, "append", table, path)
        assert scan(tables.server, table) == [dict(zip(names, row, strict=True)) for row in expected], path.name
        inferred = tables.name()
        created = strom(tables.server, "table", "create", inferred, "--from", path)
        kept_index = ["row_index"] if path.name == "pandas-index.parquet" else []  # It does not count the rows.
        assert [line.split()[0] for line in created.splitlines()] == names + kept_index, path.name
        assert [row["name"] for row in scan(tables.server, inferred)] == [row[1] for row in expected], path.name


def test_arrow_types_convert_without_loss(tables, written):
    table = tables.name()
    strom(
        tables.server,
        "table",
        "create",
        table,
        "--from",
        written / "unusual/types.arrows",
        "--column",
        "point ROW<lat DOUBLE, lon DOUBLE>",
        "--column",
        "large ARRAY<INT>",
        "--column",
        "unsigned DOUBLE",
    )
    assert scan(tables.server, table)[0] == {
        "unsigned": 255.0,
        "huge": str(2**64 - 1),
        "half": 1.5,
        "nothing": None,
        "small": "1.5",
        "day": "2024-02-29",
        "runs": "same",
        "large": [1, None],
        "fixed": [1, 2],
        "tags": {"a": 1},
        "point": {"lat": 52.5, "lon": 13.4},
    }
    said = failure(tables.server, "append", tables.create(["x FLOAT"]), written / "unusual/overflow.arrows")
    assert "row 2: column x: 1e+300 is out of range for FLOAT. The 1 row before it was" in said
    assert "column x: no column type holds duration" in failure(
        tables.server, "table", "create", "d", "--from", written / "unusual/duration.arrows"
    )


def test_inferred_types_keep_every_value(tables):
    text = "Export of 2024\nid;zip;amount;exact;flag;day;at;late;gaps\n"
    text += "1;01234;1.5;98765432109876.543;true;2024-02-29;2024-02-29T13:00:00Z;1;1\n" * 3000
    text += "2;99999;2;1;false;2024-03-01;2024-02-29T13:00:00+01:00;x;NA\n"
    table, path = tables.name(), tables.file("export.csv", text)
    done = run(tables.server, "table", "create", table, "--from", path, "--primary-key", "id")
    assert [line.split(" ", 1)[1] for line in done.stdout.splitlines()] == [
        "BIGINT NOT NULL",
        "STRING",
        "DOUBLE",
        "DECIMAL(38, 3)",
        "BOOLEAN",
        "DATE",
        "TIMESTAMP_LTZ(6)",
        "STRING",
        "STRING",
    ]
    assert "use --null 'NA'" in done.stderr
    assert sorted((row["zip"], row["exact"]) for row in scan(tables.server, table)) == [
        ("01234", "98765432109876.543"),
        ("99999", "1.000"),
    ]
    assert "already exists" in failure(tables.server, "table", "create", table, "--from", path)


@pytest.mark.parametrize(
    ("name", "text", "arguments", "rows"),
    [
        ("t.csv", "Report 2024,\n,\nid,name\n1,a\n", [], [{"id": 1, "name": "a"}]),
        ("t.csv", "sep=;\nid;name\n1;a\n", [], [{"id": 1, "name": "a"}]),
        ("t.csv", "price\n1,5\n2,5\n", ["--decimal-comma"], [{"price": 1.5}, {"price": 2.5}]),
        ("t.csv", "code\n12E3\n", [], [{"code": "12E3"}]),
        ("t.csv", "v\n1.1\n1.10\n", ["--primary-key", "v"], [{"v": "1.1"}, {"v": "1.10"}]),
        ("t.csv", "id\n1\n", ["--column", "ID STRING"], [{"ID": "1"}]),
        ("t.json", '{"Name": "a"}\n{"name": "b"}\n', [], [{"Name": "a", "name": None}, {"Name": None, "name": "b"}]),
    ],
)
def test_inference_finds_the_header_and_keeps_identifiers(tables, name, text, arguments, rows):
    table = tables.name()
    strom(tables.server, "table", "create", table, "--from", tables.file(name, text), *arguments)
    assert sorted(scan(tables.server, table), key=str) == sorted(rows, key=str)


@pytest.mark.parametrize("text", ["id,name\n1,a,x\n2,b,y\n3,c,z\n", "id,name,city\n1,a\n2,b\n3,c\n", "price\n1,5\n2,5\n3,5\n"])
def test_a_ragged_file_creates_no_table(tables, text):
    table = tables.name()
    assert "line 2: expected" in failure(tables.server, "table", "create", table, "--from", tables.file("r.csv", text))
    assert table not in strom(tables.server, "table", "list").split()


def test_uuids_and_distant_dates_keep_their_values(tables, written):
    table = tables.name()
    strom(tables.server, "table", "create", table, "--from", written / "unusual/far.parquet")
    assert scan(tables.server, table) == [{"u": "12345678-9abc-def0-1234-56789abcdef0", "d": "40000-01-01"}]
    dates = [{"d": date} for date in ("5881580-07-11", "-5877641-06-23", "-0044-03-15", "12000-02-29")]
    assert tables.load(["d DATE"], "d.json", json.dumps(dates)) == dates


def test_nested_json_is_inferred(tables):
    rows = [{"p": {"x": 1}, "tags": ["a"], "mixed": 1}, {"p": {"y": 2.5}, "tags": [], "mixed": {"a": [1.50]}}]
    table = tables.name()
    strom(tables.server, "table", "create", table, "--from", tables.file("n.json", json.dumps(rows)))
    assert scan(tables.server, table) == [
        {"p": {"x": 1, "y": None}, "tags": ["a"], "mixed": "1"},
        {"p": {"x": None, "y": 2.5}, "tags": [], "mixed": '{"a":[1.5]}'},
    ]


def test_text_stays_text_on_a_terminal_in_the_log_and_in_a_spreadsheet(tables, make_server, tmp_path):
    table = tables.create(PEOPLE, "--comment", "a\x1b[2Jb")
    write(tables.server, "append", table, [{"id": -1, "name": "=1+1;@x\x9b"}])
    assert "a\\x1b[2Jb" in strom(tables.server, "table", "info", table)
    assert "@x\\u009b" in strom(tables.server, "scan", table)
    assert strom(tables.server, "scan", table, "--output", "csv") == "id,name\n-1,=1+1;@x\x9b\n"
    assert strom(tables.server, "scan", table, "--output", "spreadsheet") == "\ufeffid,name\n-1,'=1+1;'@x\x9b\n"
    assert "two\\nlines" in make_server({"data.dir": tmp_path / "two\nlines"}).start().text()


def random_columns(chance):
    """Column types with functions that draw a value as `scan --output json` prints it."""

    def text():
        return "".join(chance.choices('ab ,;"\r\n\t\\é😀=', k=chance.randrange(6)))

    def day():
        return f"{chance.randrange(1700, 2200)}-{chance.randrange(1, 13):02}-{chance.randrange(1, 29):02}"

    def clock(digits):
        return f"{chance.randrange(24):02}:{chance.randrange(60):02}:07" + (
            f".{chance.randrange(10 ** (digits - 1)):0{digits - 1}}1" if digits else ""
        )

    def integer(bits):
        return lambda: chance.choice([-(2 ** (bits - 1)), 2 ** (bits - 1) - 1, chance.randrange(-100, 100)])

    return {
        "BOOLEAN": lambda: chance.random() < 0.5,
        "TINYINT": integer(8),
        "SMALLINT": integer(16),
        "INT": integer(32),
        "BIGINT": integer(64),
        "FLOAT": lambda: chance.choice([0.1, -2.5, "NaN", "Infinity"]),
        "DOUBLE": lambda: chance.choice([chance.uniform(-1, 1) * 1e200, "-Infinity"]),
        "DECIMAL(38, 10)": lambda: f"{chance.randrange(-(10**27), 10**27)}.{chance.randrange(10**10):010}",
        "DECIMAL(4, 1)": lambda: f"{chance.randrange(1000)}.5",
        "CHAR(5)": text,
        "STRING": text,
        "BINARY(3)": lambda: chance.randbytes(3).hex(),
        "BYTES": lambda: chance.randbytes(chance.randrange(3)).hex(),
        "DATE": day,
        "TIME(0)": lambda: clock(0),
        "TIME(3)": lambda: clock(3),
        "TIME(9)": lambda: clock(3),
        "TIMESTAMP(0)": lambda: f"{day()} {clock(0)}",
        "TIMESTAMP(9)": lambda: f"{day()} {clock(9)}",
        "TIMESTAMP_LTZ(6)": lambda: f"{day()} {clock(6)}Z",
        "ARRAY<STRING>": lambda: [text(), None][: chance.randrange(3)],
        "MAP<STRING, DATE>": lambda: {text(): day()},
        "ROW<a ARRAY<DOUBLE>, b DECIMAL(4, 1)>": lambda: {"a": [chance.random()], "b": chance.choice([None, "1.5"])},
    }


@pytest.mark.parametrize("seed", [1, 2])
def test_every_type_survives_every_format(tables, tmp_path, seed):
    chance = random.Random(seed)
    kinds = random_columns(chance)
    columns = [f"c{n} {kind}" for n, kind in enumerate(kinds)]
    rows = [{f"c{n}": draw() if chance.random() < 0.8 else None for n, draw in enumerate(kinds.values())} for _ in range(100)]
    source = tables.create(columns)
    write(tables.server, "append", source, rows)
    assert scan(tables.server, source) == rows
    for output, name in (
        ("csv", "r.csv"),
        ("json", "r.json"),
        ("arrow", "r.arrow"),
        ("arrow-stream", "r.arrows"),
        ("parquet", "r.parquet"),
    ):
        content = subprocess.check_output(
            [BINARY, "scan", source, "--output", output, "--server", f"localhost:{tables.server.port}"]
        )
        assert tables.load(columns, name, content) == rows, output
        assert tables.load(columns, f"{name}.gz", gzip.compress(content)) == rows, output
        (tmp_path / name).write_bytes(content)
    assert tables.append(columns, tmp_path) == rows * 5

    names = list(rows[0])
    for habit in CSV_HABITS:
        some = [row for row in rows if habit != "no-quotes" or fits_without_quotes(row)]
        text, options = as_csv(chance, names, some, habit)
        assert some
        assert tables.load(columns, "saved.csv", text, *options) == some, habit
    assert tables.load(columns, "python.jsonl", as_python_json(names, rows)) == rows
    for keys in ([], chance.sample(names[:-3], 5)):
        directory = tmp_path / f"with-{len(keys)}-keys"
        save_in_parts(chance, directory, rows[:30], keys)
        assert tables.append(columns, directory) == rows[:30], keys


@pytest.mark.parametrize("seed", range(4))
def test_inferred_types_do_not_depend_on_the_split_into_files(tables, tmp_path, seed):
    chance = random.Random(seed)
    numbers = ["1", "2.5", "1.500", "98765432109876.543", str(2**63 - 1), "1e+300", "007", "NA", "true"]
    times = ["2024-02-29", "2024-02-29 13:00:00.123456789", "9999-12-31 00:00:00", "2024-02-29T13:00:00Z", "12/25/2024"]
    pools = {f"c{n}": [None, *chance.sample(chance.choice([numbers, times]), 2)] for n in range(40)}
    pools["comma"] = [None, "7,75" if seed % 2 else None]
    rows = [{"id": n} | {name: chance.choice(pool) for name, pool in pools.items()} for n in range(12)]
    save_in_parts(chance, tmp_path, rows, formats=["csv"])
    found = []
    for path in (tables.file("whole.csv", as_csv(chance, list(rows[0]), rows)[0]), tmp_path):
        table = tables.name()
        columns = strom(tables.server, "table", "create", table, "--from", path)
        found.append((sorted(columns.splitlines()), scan(tables.server, table)))
    assert found[0] == found[1]
