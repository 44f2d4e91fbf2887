"""An ordinary file gives the rows of a clean one, or a message that names the cause and the option that settles it."""

import json
import subprocess

import pytest

import test_load_files
from cli import failure, run, scan, strom
from server import BINARY
from sql import NOTICES
from test_load_files import PEOPLE

tables = test_load_files.tables
written = test_load_files.written


def create_from(tables, path, *arguments):
    """Returns the rows of a table created from the file, and the command's output without the notice of its expiry."""
    table = tables.name()
    done = run(tables.server, "table", "create", table, "--from", path, *arguments)
    assert done.returncode == 0, done.stderr
    done.stderr = NOTICES.sub("", done.stderr)
    return scan(tables.server, table), done


def create(tables, name, content, *arguments):
    """Returns the rows of a table created from the content, and the command's messages."""
    rows, done = create_from(tables, tables.file(name, content), *arguments)
    return rows, done.stderr


def refusal(tables, name, content, *arguments):
    """Returns the error of a command that must leave no table, and that --dry-run must foresee."""
    table, path = tables.name(), tables.file(name, content)
    said = failure(tables.server, "table", "create", table, "--from", path, *arguments)
    assert table not in strom(tables.server, "table", "list").replace(".", " ").split()
    assert failure(tables.server, "table", "create", table, "--from", path, "--dry-run", *arguments) == said
    return said


@pytest.mark.parametrize(("one", "other"), [("t", "T"), ("user_id", "user-id")])
def test_each_json_key_is_a_column(tables, one, other):
    rows, _ = create(tables, "k.jsonl", "\n".join(map(json.dumps, [{one: 1}, {other: 2}, {one: 3, other: 4}])))
    assert rows == [{one: 1, other: None}, {one: None, other: 2}, {one: 3, other: 4}]


def test_json_has_nan_and_infinities(tables):
    values = [float("nan"), None, float("inf"), float("-inf"), 1.5]
    rows, _ = create(tables, "n.jsonl", "\n".join(json.dumps({"s": 'a" NaN null', "n": None, "v": v}) for v in values))
    assert rows == [{"s": 'a" NaN null', "n": None, "v": v} for v in ["NaN", None, "Infinity", "-Infinity", 1.5]]


def test_nan_among_json_strings_can_mean_null(tables):
    text = '{"s": "a"}\n{"s": NaN}\n'
    assert "--null NaN" in create(tables, "n.jsonl", text)[1]
    assert create(tables, "n.jsonl", text, "--null", "NaN")[0] == [{"s": "a"}, {"s": None}]


@pytest.mark.parametrize("text", ["price;count\n7,75;1.500\n20,25;12\n", 'count,price\n1.500,7\n12,"1.020,25"\n'])
def test_a_point_is_ambiguous_beside_decimal_commas(tables, text):
    rows, said = create(tables, "p.csv", text)
    assert [row["count"] for row in rows] == ["1.500", "12"]
    assert "column count is a STRING because '1.500' is ambiguous" in said
    assert [row["count"] for row in create(tables, "p.csv", text, "--decimal-comma")[0]] == [1500, 12]


@pytest.mark.parametrize("text", ["a;v\nx;1.500\ny;2.250\n", "a;v\n7,75;1.500\n1;2.25\n", 'a,v\n"1,234",1.500\n1,2.250\n'])
def test_a_point_is_otherwise_decimal(tables, text):
    assert [row["v"] for row in create(tables, "p.csv", text)[0]] == [1.5, 2.25]


def test_a_quote_that_swallows_tsv_rows_is_reported(tables):
    text = 'id\tname\n1\t"Open\n2\tb\n3\t12"\n'
    assert "line 2: a quoted field contains lines that look like rows; use --no-quotes" in create(tables, "q.tsv", text)[1]
    rows, said = create(tables, "q.tsv", text, "--no-quotes")
    assert [row["name"] for row in rows] == ['"Open', "b", '12"']
    assert "warning" not in said
    assert tables.load(PEOPLE, "q.tsv", text, "--no-quotes") == rows


def test_a_tsv_field_may_start_with_a_quote(tables):
    rows, _ = create(tables, "q.tsv", 'id\tname\n1\t"Best" of\n2\t"Open\n3\t12" single\n')
    assert [row["name"] for row in rows] == ['"Best" of', '"Open', '12" single']


def test_broken_csv_quoting_names_the_option(tables):
    text = 'id,name\n1,"Best" of\n'
    assert "--no-quotes" in refusal(tables, "q.csv", text)
    assert create(tables, "q.csv", text, "--no-quotes")[0] == [{"id": 1, "name": '"Best" of'}]


@pytest.mark.parametrize("text", ["17,2.5,2024-01-02\n18,3.5,2024-01-03\n", "Ann,31\nBob,45\n", "5\n6\n"])
def test_a_first_row_of_data_is_not_taken_as_the_header(tables, text):
    assert "--no-header" in refusal(tables, "h.csv", text)
    assert len(create(tables, "h.csv", text, "--no-header")[0]) == 2
    assert len(create(tables, "h.csv", text, "--header")[0]) == 1


def test_years_may_name_columns(tables):
    assert create(tables, "y.csv", "land,2020,2021\nNO,5,6\n")[0] == [{"land": "NO", "2020": 5, "2021": 6}]


def test_a_skipped_title_is_quoted(tables):
    text = "name\nSmith, John\nDoe, Jane\n"
    assert "above the header in line 2: 'name'; if it is the header" in create(tables, "o.csv", text)[1]
    assert create(tables, "o.csv", text, "--delimiter", "tab")[0] == [{"name": "Smith, John"}, {"name": "Doe, Jane"}]


@pytest.mark.parametrize(
    ("text", "index"),
    [
        (",v\n2024-01-02,7\n2024-01-03,8\n", ["2024-01-02", "2024-01-03"]),
        ('"","v"\n"Mazda",7\n"Fiat",8\n', ["Mazda", "Fiat"]),
        (",v\n0,7\n5,8\n", [0, 5]),
        (",v\n0,7\n1,8\n", [None, None]),
        ('"","v"\n"1",7\n"2",8\n', [None, None]),
    ],
)
def test_a_csv_index_is_kept_unless_it_counts_the_rows(tables, text, index):
    rows, _ = create(tables, "i.csv", text)
    assert [(row.get("row_index"), row["v"]) for row in rows] == list(zip(index, [7, 8], strict=True))


def test_a_kept_index_avoids_the_names_of_the_file(tables):
    assert create(tables, "i.csv", ",row_index\na,7\n")[0] == [{"row_index_": "a", "row_index": 7}]


@pytest.mark.parametrize(
    ("name", "index"),
    [
        ("dates", ["2024-01-02 00:00:00", "2024-01-03 00:00:00"]),
        ("years", [2020, 2021]),
        ("counter", [None, None]),
        ("stored-counter", [None, None]),
    ],
)
def test_a_parquet_index_is_kept_unless_it_counts_the_rows(tables, written, name, index):
    rows, _ = create_from(tables, written / f"unusual/index-{name}.parquet")
    assert [row.get("row_index") for row in rows] == index


def test_short_rows_can_be_padded(tables):
    text = "id;name;city\n1;a;Oslo\n2;b\n3\n"
    said = refusal(tables, "s.csv", "id,name,city\n1,a,Oslo\n2,b\n")
    assert "line 3: expected 3 fields, found 2; use --pad-rows" in said
    rows, _ = create(tables, "s.csv", text, "--pad-rows")
    assert [list(row.values()) for row in rows] == [[1, "a", "Oslo"], [2, "b", None], [3, None, None]]
    assert tables.load([*PEOPLE, "city STRING"], "s.csv", text, "--pad-rows") == rows


@pytest.mark.parametrize(
    ("text", "warning"),
    [
        ("id,name\n1,a,\n2,b,\n", None),
        ("id,name,\n1,a\n2,b\n", None),
        ("id,name\n1,a\n2,b,\n", "line 3: ignoring an empty field"),
        ("# station 7, hourly\n# units: mm\nid,name\n1,a\n2,b\n", "line 3: '# station 7, hourly', '# units: mm'"),
        ("# age, name\nid,name\n1,a\n2,b\n", "above the header in line 2"),
        ("# note\n" * 150 + "id;name\n1;a\n2;b\n", "above the header in line 151"),
    ],
    ids=range(6),
)
def test_trailing_delimiters_and_leading_comments_are_ignored(tables, text, warning):
    rows, said = create(tables, "c.csv", text)
    assert rows == [{"id": 1, "name": "a"}, {"id": 2, "name": "b"}]
    assert warning in said if warning else "warning" not in said
    assert tables.load(PEOPLE, "c.csv", text) == rows


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ("#id,name\n1,a\n", [{"#id": 1, "name": "a"}]),
        ("#tag,name\n#x,a\ny,b\n", [{"#tag": "#x", "name": "a"}, {"#tag": "y", "name": "b"}]),
        ("# one column\nv\n1\n", [{"v": 1}]),
    ],
)
def test_a_header_is_told_from_a_comment(tables, text, rows):
    assert create(tables, "c.csv", text)[0] == rows


@pytest.mark.parametrize("far", ["9999-12-31 23:59:59.9999999", "0001-01-01 00:00:00.0000000"])
def test_an_inferred_timestamp_holds_distant_years(tables, far):
    rows, done = create_from(tables, tables.file("t.csv", f"at\n2024-01-02 03:04:05.1234567\n{far}\n"))
    assert done.stdout == "at TIMESTAMP(6)\n"
    assert "more precise than their column" in done.stderr
    assert [row["at"][:19] for row in rows] == ["2024-01-02 03:04:05", far[:19]]


@pytest.mark.parametrize(
    ("name", "content", "arguments", "cause"),
    [
        ("b.csv", "id,city\n1,Oslo\n2,New York\n", ["--partition-by", "city"], "partition by another column"),
        ("b.csv", "id,city\n1,Oslo\n2,\n", ["--partition-by", "city"], "line 3"),
        ("b.jsonl", '{"id": 1, "city": "a"}\n{"id": 2, "city": "b c"}\n', ["--partition-by", "city"], "line 2"),
        ("b.csv", "id,city\n1,Oslo\n,Rome\n", ["--primary-key", "id"], "line 3: column id"),
        ("b.csv", "id\n1\n300\n", ["--column", "id TINYINT"], "out of range"),
        ("b.csv", "id,name\n1,a\n2,Zoë\n".encode("cp1252"), [], "--encoding"),
    ],
    ids=range(6),
)
def test_a_bad_row_is_found_before_the_table_is_created(tables, name, content, arguments, cause):
    assert cause in refusal(tables, name, content, *arguments)
    assert len(create(tables, name, content, *arguments, "--skip-bad-rows")[0]) == 1


@pytest.mark.parametrize(
    ("values", "advice"),
    [
        (["1/2/2024", "12/25/2024"], "use --date-format %m/%d/%Y"),
        (["25-12-2024 13:00"], "use --date-format %d-%m-%Y"),
        (["1/2/2024"], "give their order with --date-format"),
        (["1,234", "12,345,678"], "--thousands-comma"),
        (["1", "2", "Total"], "because it has 'Total'; most of its values have another type"),
        (["#DIV/0!", "1.5", "2"], "because it has '#DIV/0!'"),
        (["2024-01-02", "soon", "2024-01-03"], "because it has 'soon'"),
    ],
)
def test_a_string_column_names_the_option_for_its_type(tables, values, advice):
    rows, said = create(tables, "v.csv", "id,v\n" + "".join(f'1,"{value}"\n' for value in values))
    assert [row["v"] for row in rows] == values
    assert advice in said


def test_codes_and_text_are_strings_without_a_warning(tables):
    assert "warning" not in create(tables, "z.csv", "zip,title\n10115,1984\n01234,Emma\n20095,Ulysses\n")[1]


def test_an_empty_file_and_a_footer_are_explained(tables):
    assert "it is empty" in refusal(tables, "e.csv", "")
    assert "--skip-bad-rows if the line is a note" in refusal(tables, "f.csv", "id,name\n1,a\n(1 row)\n")


@pytest.mark.parametrize("output", ["arrow-stream", "arrow", "parquet"])
def test_content_determines_a_binary_format(tables, output):
    table, address = tables.create(PEOPLE), ["--server", f"localhost:{tables.server.port}"]
    strom(tables.server, "append", table, tables.file("a.csv", "id,name\n1,a\n"))
    content = subprocess.check_output([BINARY, "scan", table, "--output", output, *address])
    path = tables.file("rows.unknown", content)
    assert create_from(tables, path)[0] == [{"id": 1, "name": "a"}]
    subprocess.run([BINARY, "append", table, *address], input=content, check=True, timeout=60)
    with path.open("rb") as redirected:
        subprocess.run([BINARY, "append", table, *address], stdin=redirected, check=True, timeout=60)
    assert scan(tables.server, table) == [{"id": 1, "name": "a"}] * 3


def test_append_warns_of_a_column_that_no_record_has(tables):
    table = tables.create(PEOPLE)

    def messages(name, content, *arguments):
        return run(tables.server, "append", table, tables.file(name, content), *arguments).stderr

    assert "lacks name, which becomes null" in messages("l.csv", "id\n1\n")
    assert "lacks name, which becomes null" in messages("l.jsonl", '{"id": 1}\n')
    assert "warning" not in messages("l.jsonl", '{"id": 1}\n{"name": "a"}\n')
    assert "warning" not in messages("l.csv", "id\n1\n", "--columns", "id")


def test_a_single_column_with_delimiters_in_its_name_is_reported(tables):
    assert "the single column 'id,name'; use --delimiter" in create(tables, "commas.tsv", "id,name\n1,a\n")[1]


@pytest.mark.parametrize("name", ["book.xlsx", "BOOK.XLS", "book.ods"])
def test_a_workbook_is_recognized_by_its_name(tables, name):
    assert "is a workbook" in refusal(tables, name, "<html><table>")


@pytest.mark.parametrize("content", [b"PK\x03\x04\x14\0\0\0", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1"], ids=["zip", "ole"])
def test_a_workbook_is_recognized_by_its_content(tables, content):
    assert "save the sheet as CSV" in refusal(tables, "book.csv", content)
    command = [BINARY, "append", tables.create(PEOPLE), "--server", f"localhost:{tables.server.port}"]
    for options in ([], ["--format", "csv"]):
        done = subprocess.run([*command, *options], input=content, capture_output=True, check=False, timeout=60)
        assert done.returncode == 1
        assert b"save the sheet as CSV" in done.stderr


def test_backslash_escapes_need_the_option_that_the_error_names(tables):
    text = 'id,name\n1,"say \\"hi\\", ok"\n2,a\\,b\\\\\n3,"C:\\temp"\n4,\\N\n'
    assert "--escape '\\'" in refusal(tables, "e.csv", text)
    rows, _ = create(tables, "e.csv", text, "--escape", "\\", "--null", "\\N")
    assert [row["name"] for row in rows] == ['say "hi", ok', "a,b\\", "C:\\temp", None]
    assert tables.load(PEOPLE, "e.csv", text, "--escape", "\\", "--null", "\\N") == rows
    assert "no delimiter" in refusal(tables, "e.csv", text, "--escape", ",")


def test_versions_that_would_become_one_number_get_a_warning(tables):
    text = "version,price\n1.1,9.50\n1.10,20.25\n"
    _, said = create(tables, "v.csv", text)
    assert "column version is a number, so '1.10' loses its trailing zero" in said
    assert "column price" not in said
    rows, said = create(tables, "v.csv", text, "--column", "version STRING")
    assert [row["version"] for row in rows] == ["1.1", "1.10"]
    assert "trailing zero" not in said


def test_repeated_and_empty_names_are_numbered(tables):
    table, path = tables.name(), tables.file("n.csv", "id,total,total,,note,,\n1,2,3,x,y,z,\n")
    row = {"id": 1, "total": 2, "total_2": 3, "column4": "x", "note": "y", "column6": "z"}
    for command in (["table", "create", table, "--from"], ["append", table]):
        said = run(tables.server, *command, path).stderr
        assert said.count("reading field 3 as total_2, field 4 as column4, field 6 as column6\n") == 1, said
    assert scan(tables.server, table) == [row, row]
