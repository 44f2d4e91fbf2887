"""The shell of `strom sql`, driven through a pseudo-terminal."""

import pathlib
import random
import re
import signal
import stat
import subprocess

import pytest
from wcwidth import wcswidth

import cli
import sql
from server import BINARY, Server
from terminal import ALT_ENTER, CTRL_C, CTRL_D, CTRL_R, CTRL_U, DOWN, LEFT, PROMPT, UP, Terminal

HISTORY = ".local/state/strom/sql_history"


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("shell")) as server:
        server.start()
        cli.strom(server, "database", "create", "sales")
        sql.create(server, "readers", ["id BIGINT", "name STRING", "group INT"], "--primary-key", "id")
        sql.create(server, "sales.orders", ["order_id INT", "order_day DATE", "amount INT"])
        cli.write(server, "upsert", "readers", [{"id": 1, "name": "Ada", "group": 7}, {"id": 2, "name": "東京", "group": None}])
        yield server


@pytest.fixture
def shell(shop, tmp_path):
    with Terminal(shop, tmp_path) as terminal:
        yield terminal


def cells(line):
    return [cell.strip() for cell in line.split("│")[1:-1]]


def test_a_result_has_types_and_a_row_count(shell):
    assert shell.run("FROM readers ORDER BY id;") == [
        "┌────────┬─────────┬─────────┐",
        "│     id │ name    │   group │",
        "│ BIGINT │ VARCHAR │ INTEGER │",
        "├────────┼─────────┼─────────┤",
        "│      1 │ Ada     │       7 │",
        "│      2 │ 東京    │    NULL │",
        "└────────┴─────────┴─────────┘",
        "2 rows",
    ]
    assert shell.run("FROM readers WHERE id = 3;")[-1] == "0 rows"
    assert any("PROJECTION" in line.upper() for line in shell.run("EXPLAIN SELECT range + 1 FROM range(9);"))


def test_random_results_fit_the_terminal_and_show_their_ends(shell, tmp_path):
    rng = random.Random(51)
    for _ in range(30):
        width, limit, count = rng.randint(16, 150), rng.randint(1, 12), rng.choice([1, 2, 7, 12, 13, 16385, 40000])
        texts = ["".join(rng.choices("ab é東😀", k=rng.choice([0, 3, 15, 200]))).strip() for _ in range(rng.randint(0, 12))]
        columns = "".join(f", '{text}' AS c{number}" for number, text in enumerate(texts))
        (tmp_path / "q").write_text(f".maxrows {limit}\nSELECT range AS n{columns} FROM range({count});")
        shell.wait_for_prompt()
        shell.clear()
        shell.resize(width, 60)
        lines = shell.submit(".read q")[1:]
        end = next(number for number, line in enumerate(lines) if line.startswith("└"))
        case = f"width {width}:\n" + "\n".join(lines)
        assert len({wcswidth(line) for line in lines[:end + 1]}) == 1 and lines[0].endswith("┐"), case
        numbers = [*map(str, range(count))]
        shown = numbers if count <= limit else [*numbers[:(limit + 1) // 2], "⋮", *numbers[count - limit // 2:]]
        assert [cells(line)[0] for line in lines[4:end]] == shown, case
        assert lines[end + 1].startswith(f"{count} row"), case
        names = cells(lines[1])
        for name, cell in zip(names[1:], cells(lines[4])[1:], strict=True):
            text = "…" if name == "…" else texts[int(name[1:])]
            assert cell == text or (cell.endswith("…") and text.startswith(cell[:-1])), case
        assert ("…" in names) == (len(set(names) - {"…"}) <= len(texts)) == ("column" in "".join(lines[end:])), case


def test_a_large_result_takes_little_memory(shell):
    def peak_kib():
        return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{shell.process.pid}/status").read_text())[1])

    shell.run("SELECT repeat('x', 200) FROM range(100_000);")
    before = peak_kib()
    assert shell.run("SELECT repeat('x', 200) FROM range(3_000_000);")[-1] == "3000000 rows (40 shown)"
    assert peak_kib() - before < 300_000  # The values alone have twice this size.


@pytest.mark.parametrize("mode", ["box", "line", "table", "csv", "json"])
def test_control_characters_do_not_reach_the_terminal(shell, mode):
    shell.run(f".mode {mode}")
    shell.run("SET VARIABLE v = chr(27) || ']0;owned' || chr(7) || chr(155) || '2J';")
    value = "getvariable('v')"
    for statement in [f"SELECT {value} AS a, [a] AS b;", f"SELECT error({value});", f"PIVOT (SELECT {value} AS a) ON a;"]:
        assert "owned" in "".join(shell.run(statement))
        assert not re.search("\x1b]|\x07|\x9b", shell.raw.decode())


def test_only_a_terminal_gets_a_box(shop, tmp_path):
    query, plain = "SELECT id, name FROM readers WHERE id = 1;", "id  name\n--  ----\n 1  Ada\n"
    with Terminal(shop, tmp_path, query) as terminal:
        assert (terminal.finish(), cells(terminal.lines()[4]), terminal.lines()[-1]) == (0, ["1", "Ada"], "1 row")
    with Terminal(shop, tmp_path, "--output", "table", query) as terminal:
        assert (terminal.finish(), terminal.lines()) == (0, plain.splitlines())
    assert cli.strom(shop, "sql", query) == plain
    with open(tmp_path / "out", "wb") as out, Terminal(shop, tmp_path, stdout=out) as terminal:
        assert terminal.run(query) == []
    assert (tmp_path / "out").read_text() == plain


def test_tab_completes_stored_views_and_their_columns(server, tmp_path):
    sql.rows(server, "--write", "CREATE VIEW revenue AS SELECT 1 AS turnover")
    with Terminal(server, tmp_path) as shell:
        shell.wait_for_prompt()
        shell.press("FROM reven\t", f"{PROMPT} FROM revenue")
        shell.press(" WHERE turn\t", f"{PROMPT} FROM revenue WHERE turnover")


def test_tab_completes_keywords_tables_columns_and_files(shell, tmp_path):
    (tmp_path / "readings.csv").write_text("a\n1\n")
    cases = {
        "SEL": "SELECT", "from rea": "from readers", "FROM sal": "FROM sales.", "FROM sales.": "FROM sales.orders",
        "FROM readers wher": "FROM readers where", "FROM readers WHERE NA": "FROM readers WHERE name",
        "FROM readers r, sales.orders o WHERE o.a": "FROM readers r, sales.orders o WHERE o.amount",
        "FROM readers r WHERE r.g": 'FROM readers r WHERE r."group"', 'FROM "rea': 'FROM "readers"', "USE sa": "USE sales",
        "SELECT am FROM sales.orders" + LEFT * 18: "SELECT amount FROM sales.orders", "SELECT date_tru": "SELECT date_trunc(",
        "FROM 'rea": "FROM 'readings.csv'",
        "FROM readers; FROM sales.orders SELECT 'é', am": "FROM readers; FROM sales.orders SELECT 'é', amount",
        ".tab": ".tables", ".mode j": ".mode json", ".schema rea": ".schema readers", ".read rea": ".read readings.csv",
    }
    for typed, completed in cases.items():
        shell.clear()
        shell.press(typed + "\t", f"{PROMPT} {completed}")
        shell.send(CTRL_C)
    shell.clear()
    shell.send("FROM sales.orders WHERE order_\t")
    shell.expect("order_day  order_id")
    shell.send(CTRL_C)
    shell.run("CREATE TEMP TABLE scratch AS SELECT 1 AS first_one;")
    shell.press("FROM scr\t", f"{PROMPT} FROM scratch")
    shell.press(" SELECT fi\t", f"{PROMPT} FROM scratch SELECT first_one")


def test_an_earlier_line_of_a_statement_can_be_edited(shell):
    shell.run(".mode csv")
    shell.clear()
    shell.press("SELECT 1\r", "")
    shell.press("+ 20000;", "       + 20000;")
    shell.press(UP + "00", f"{PROMPT} SELECT 100")
    assert "20100" in shell.submit()
    shell.clear()
    shell.press(UP, "       + 20000;")
    shell.press(UP, f"{PROMPT} .mode csv")
    shell.press(DOWN, "       + 20000;")
    shell.press(LEFT + ALT_ENTER, "       ;")
    assert "20103" in shell.submit("+ 3")
    shell.clear()
    shell.press("SELECT length('a;\r", "")
    assert "4" in shell.submit("b');")  # A line inside a string is not indented.


@pytest.mark.parametrize("term", ["xterm", "dumb"])
def test_a_pasted_statement_may_be_longer_than_the_screen(shop, tmp_path, term):
    with Terminal(shop, tmp_path, "--output", "csv", rows=10, TERM=term, LC_ALL="C") as shell:
        shell.clear()
        shell.send("SELECT 'sum ' || (length('é\t東')\r" + "\t+\t1\r" * 40 + ");\r")
        shell.expect("sum 43")


def test_ctrl_c_cancels_a_statement_that_shows_progress(shell):
    shell.clear()
    shell.send(f"{sql.ENDLESS}; SELECT 'not' || ' run';\r")
    shell.wait(lambda: re.match(r"Running, [\d.]+ s +\d+%", shell.cursor_line()))
    shell.send(CTRL_C)
    shell.wait_for_prompt()
    assert shell.lines()[-2] == "the query was cancelled" and not re.search("Running|not run", "".join(shell.lines()))
    shell.clear()
    shell.press("SELECT 'half\r", "")
    shell.send(CTRL_C)
    assert "does not exist" in shell.run("FROM nope;")[0]
    assert cells(shell.run("SELECT 6 * 7;")[4]) == ["42"]
    shell.process.send_signal(signal.SIGCONT)
    shell.send(CTRL_D)
    assert shell.finish() == 0


@pytest.mark.parametrize("flags", [[], ["--write"]])
def test_a_script_dies_of_the_signal_that_stops_it(shop, flags):
    large = "WITH t AS (FROM range(1_000_000)) FROM t"  # It fills the pipe, so the signal arrives while it runs.
    command = [BINARY, "sql", *flags, "--output", "csv", large, "--server", f"localhost:{shop.port}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            process.terminate()
            if flags:  # The statement may be a write, so it has to end first.
                process.communicate(timeout=60)
            assert process.wait(60) == -signal.SIGTERM
        finally:
            process.kill()


def test_the_history_is_private_and_shared_between_shells(shop, tmp_path):
    with Terminal(shop, tmp_path) as first, Terminal(shop, tmp_path) as second:
        first.clear()
        first.submit("SELECT '\\n',\r1;")
        second.run("SELECT 2;")
        for unsaved in ["SELECT 2;", " SELECT 3;", "SELECT 'PASSWORD';",
                        "SELECT 'postgres://u:p@h/d';", "SELECT '?X-Amz-Signature=1';"]:
            first.run(unsaved)
    assert (tmp_path / HISTORY).read_text() == "SELECT '\\\\n',\\n1;\nSELECT 2;\n"
    assert stat.S_IMODE((tmp_path / HISTORY).stat().st_mode) == 0o600
    with Terminal(shop, tmp_path) as shell:
        shell.clear()
        shell.press(UP, f"{PROMPT} SELECT 2;")
        shell.press(CTRL_U, PROMPT)
        shell.send(CTRL_C)
        shell.clear()
        shell.send(CTRL_R + "1;")
        shell.expect("SELECT '\\n',")


@pytest.mark.parametrize(("entries", "size", "kept"), [(3000, 10, 1000), (60, 50_000, 21)])
def test_the_history_is_bounded(shop, tmp_path, entries, size, kept):
    file, old = tmp_path / "history", [f"{number:0{size}}" for number in range(entries)]
    file.write_bytes("\n".join(old).encode() + b"\n\xff\n\0\n")
    with Terminal(shop, tmp_path, STROM_SQL_HISTORY=str(file)) as shell:
        shell.run("SELECT 1;")
    assert file.read_text().splitlines() == [*old, "SELECT 1;"][-kept:]
    assert stat.S_IMODE(file.stat().st_mode) == 0o600


def test_the_shell_works_without_a_history_file(shop, tmp_path):
    with Terminal(shop, tmp_path, STROM_SQL_HISTORY=str(tmp_path)) as shell:
        shell.expect("warning: the history is not saved")
        assert shell.run("SELECT 1;")[-1] == "1 row"
    with Terminal(shop, tmp_path, STROM_SQL_HISTORY="") as shell:
        assert shell.run("SELECT 1;")[-1] == "1 row"
    assert not list(tmp_path.iterdir())


def test_dot_commands(shell, tmp_path):
    assert any(line.startswith(".maxrows") for line in shell.run(".help"))
    assert shell.run(".databases") == ["fluss  sales"]
    assert shell.run(".tables") == ["fluss.readers  sales.orders"]
    assert shell.run(".tables ORD") == ["sales.orders"]
    assert cells(shell.run(".schema sales.orders")[5])[:2] == ["order_day", "DATE"]
    assert shell.run(".schema")[0] == "readers"
    assert shell.run(".mode line") + shell.run(".mode") == ["line"]
    assert shell.run("SELECT 1 AS a, NULL AS long;") == ["   a = 1", "long = NULL"]
    assert shell.lines()[-2].startswith("Time: ")
    shell.run(".timer off")
    shell.run("SELECT 1 AS a;")
    assert shell.lines()[-2] == "a = 1"
    (tmp_path / "loop").write_text(".read loop\n")
    errors = {".nope": "unknown command", ".mode x": "expected one of", ".maxrows 0": "expected 1 to",
              ".read missing": "No such file", ".read .": "Is a directory", ".read loop": "nested", ".timer": "on or off",
              ".maxwidth 3": "expected 0", ".schema a) b": "name of a table", ".schema nope": "does not exist"}
    for command, error in errors.items():
        assert error in "".join(shell.run(command))
    shell.send(".quit\r")
    assert shell.finish() == 0


def test_a_script_may_have_dot_commands_between_statements(shop):
    script = ".mode csv\nSELECT ('a')\n.upper() AS x, '\n.quit' AS y;\n-- comment\n.mode json\nSELECT 1 AS z;\n.quit\nFROM nope;"
    assert cli.strom(shop, "sql", stdin=script) == 'x,y\nA,"\n.quit"\n{"z":1}\n'
    indented = "  .mode csv\n\t.tables absent\n  SELECT ('a')\n    .upper() AS x;"
    assert cli.strom(shop, "sql", stdin=indented).endswith("x\nA\n")
    assert "not supported" in cli.failure(shop, "sql", "--output", "parquet", ".tables")
