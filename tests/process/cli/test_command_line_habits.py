"""The command line accepts what users of other tools type, and explains what it does not accept."""

import json
import os
import pty
import shlex
import subprocess

import pytest

from cli import failure, run, scan, strom, write
from harness import expect
from ports import free_port
from server import BINARY, command


def create(server, table, *options):
    """Creates a table with the column k, and returns the warnings."""
    done = run(server, "table", "create", table, "--column", "k INT", *options)
    assert done.returncode == 0, done.stderr
    return done.stderr


def info(server, table):
    return json.loads(strom(server, "table", "info", table, "--output", "json"))


@pytest.mark.parametrize(
    ("line", "status", "message"),
    [
        ("tabel list", 109, "strom: unknown command 'tabel'; did you mean 'table'?"),
        ("table lsit", 106, "strom table: unknown command 'lsit'; did you mean 'list'?"),
        ("table frobnicate t", 106, "strom table: unknown command 'frobnicate'; valid commands: list, info,"),
        ("table", 106, "strom table: expected a command: list, info,"),
        ("scan t --limt 1", 109, "strom scan: unknown option '--limt'; did you mean '--limit'?"),
        ("scan t --frobnicate=secret", 109, "strom scan: unknown option '--frobnicate'\n"),
        ("table drop t u", 109, "strom table drop: unexpected argument 'u'"),
        ("scan", 106, "strom scan: TABLE is required"),
    ],
)
def test_a_usage_error_names_the_word_and_the_remedy(line, status, message):
    found, output, error = command(*line.split())
    assert (found, output) == (status, "")
    assert error.startswith(message), error


def test_describe_is_info(server):
    create(server, "t")
    assert strom(server, "table", "describe", "t") == strom(server, "table", "info", "t")
    assert strom(server, "database", "describe", "fluss") == strom(server, "database", "info", "fluss")
    expect(failure(server, "table", "describe", "missing"), r"fluss\.missing")


def test_short_flags(server):
    create(server, "t", "--buckets", 1)
    write(server, "append", "t", [{"k": 1}, {"k": 2}])
    assert json.loads(strom(server, "table", "list", "-o", "json")) == ["t"]
    assert json.loads(strom(server, "scan", "t", "-n", 1, "-o", "json")) == {"k": 1}
    assert scan(server, "t", "--limit", 1) == [{"k": 1}]


def test_type_aliases(server):
    aliases = {
        "VARCHAR(20)": "STRING",
        "text NOT NULL": "STRING NOT NULL",
        "BOOL": "BOOLEAN",
        "DOUBLE PRECISION": "DOUBLE",
        "NUMERIC(8, 2)": "DECIMAL(8, 2)",
        "BLOB": "BYTES",
        "TIMESTAMPTZ": "TIMESTAMP_LTZ(6)",
        "TIMESTAMP(3) WITH TIME ZONE": "TIMESTAMP_LTZ(3)",
        "TIMESTAMP WITHOUT TIME ZONE": "TIMESTAMP(6)",
        "ARRAY<VARCHAR>": "ARRAY<STRING>",
    }
    for table, types in [("aliases", aliases), ("plain", aliases.values())]:
        create(server, table, *(f"--column=c{i} {name}" for i, name in enumerate(types)))
    assert info(server, "aliases")["columns"] == info(server, "plain")["columns"]


def test_a_column_list_is_split_only_between_columns(server):
    create(server, "t", "--column", "a DECIMAL(8, 2), b MAP<STRING, INT> COMMENT 'it''s (x, y', `c,d` INT")
    strom(server, "table", "alter", "t", "--add-column", "e INT, f TEXT")
    columns = info(server, "t")["columns"]
    assert [column["name"] for column in columns] == ["k", "a", "b", "c,d", "e", "f"]
    assert columns[2]["comment"] == "it's (x, y"


def test_scan_from_a_relative_time(server):
    create(server, "t", "--buckets", 1)
    write(server, "append", "t", [{"k": 1}, {"k": 2}])
    assert scan(server, "t", "--from", "-1h") == [{"k": 1}, {"k": 2}]
    assert scan(server, "t", "--from", "-0s") == []
    expect(failure(server, "scan", "t", "--from", "-1fortnight"), "or -1h, found '-1fortnight'")


@pytest.mark.parametrize(
    ("setting", "hint"),
    [
        ("retention.ms=1000", "did you mean table.log.ttl?"),
        ("tabel.log.ttl=1d", "did you mean table.log.ttl?"),
        ("log.ttl=1d", "did you mean table.log.ttl?"),
        ("cleanup.policy=compact", "only Kafka topics have this setting"),
    ],
)
def test_a_mistaken_property_is_stored_with_a_warning(server, setting, hint):
    assert hint in create(server, "t", "--set", setting)
    key, value = setting.split("=")
    assert info(server, "t")["custom_properties"] == {key: value}
    create(server, "u")
    altered = run(server, "table", "alter", "u", "--set", setting)
    assert (altered.returncode, altered.stdout) == (0, "")
    assert hint in altered.stderr


def test_an_intended_property_gets_no_warning(server):
    settings = ["owner=me", "topic=sales", "table.log.ttl=1d", "strom.schema.layout-changes=true"]
    assert create(server, "t", *(f"--set={setting}" for setting in settings)) == ""


def test_info_shows_the_effective_retention(server):
    create(server, "t")
    expect(strom(server, "table", "info", "t"), r"retention +log 7 d \(default\)\n")
    strom(server, "table", "alter", "t", "--set", "table.log.ttl=36h")
    expect(strom(server, "table", "info", "t"), r"retention +log 36 h\n")
    strom(server, "table", "alter", "t", "--set", "table.log.ttl=0ms")
    expect(strom(server, "table", "info", "t"), r"retention +log without an age limit\n")
    create(server, "keyed", "--primary-key", "k")
    expect(strom(server, "table", "info", "keyed"), r"retention +changelog 7 d")


def test_list_all_covers_every_database(server):
    create(server, "t", "--primary-key", "k")
    assert run(server, "table", "list").stderr == ""
    strom(server, "database", "create", "nyc")
    create(server, "nyc.taxis")
    write(server, "append", "nyc.taxis", [{"k": 1}, {"k": 2}])
    default = run(server, "table", "list")
    assert default.stdout == "t\n"
    assert "--all includes nyc" in default.stderr
    assert run(server, "table", "list", "fluss").stderr == ""
    keyed, taxis = json.loads(strom(server, "table", "list", "--all", "-o", "json"))
    assert (keyed["database"], keyed["table"], keyed["type"]) == ("fluss", "t", "primary-key")
    assert taxis["rows"] == 2
    assert taxis["local_bytes"] > 0
    expect(strom(server, "table", "list", "--all"), r"nyc\.taxis +log +2 ")
    assert "excludes" in run(server, "table", "list", "nyc", "--all").stderr


def completer(directory, port, *words, **variables):
    """Returns the arguments and the environment of a bash that prints the candidates for the last word."""
    script = directory / "completion.bash"
    script.write_text(command("completion", "bash")[1])
    line = shlex.join([str(BINARY), *words])
    code = f'source {script}; COMP_WORDS=({line}); COMP_CWORD={len(words)}; _strom; echo "[${{COMPREPLY[*]}}]"'
    environment = {"HOME": str(directory), "PATH": os.environ["PATH"], "STROM_SERVER": f"localhost:{port}"}
    return ["bash", "-c", code], environment | variables


def candidates(directory, port, *words):
    arguments, environment = completer(directory, port, *words)
    done = subprocess.run(arguments, env=environment, capture_output=True, text=True, timeout=30, check=True)
    assert done.stderr == ""
    return sorted(done.stdout.strip("[]\n").split())


def test_completion_offers_table_names(server, tmp_path):
    strom(server, "database", "create", "nyc")
    create(server, "nyc.taxis")
    create(server, "trips")
    assert candidates(tmp_path, server.port, "scan", "") == ["nyc.taxis", "trips"]
    assert candidates(tmp_path, server.port, "table", "describe", "ny") == ["nyc.taxis"]
    assert candidates(tmp_path, server.port, "scan", "--lim") == ["--limit"]
    assert candidates(tmp_path, server.port, "append", "trips", "") == []
    assert candidates(tmp_path, server.port, "table", "create", "") == []


def test_completion_is_silent_without_a_server(tmp_path):
    assert candidates(tmp_path, free_port(), "scan", "") == []


def test_completion_does_not_ask_for_a_password(tmp_path):
    arguments, environment = completer(tmp_path, free_port(), "scan", "", STROM_USER="alice")
    terminal, device = pty.openpty()
    streams = {"stdin": device, "stdout": device, "stderr": device}
    subprocess.run(["setsid", "--ctty", "--wait", *arguments], env=environment, timeout=30, check=True, **streams)
    shown = os.read(terminal, 4096)
    os.close(terminal)
    os.close(device)
    assert shown.strip() == b"[]"


def test_a_refused_property_adds_no_buckets_to_a_topic(listener, topic):
    listener.create(topic)
    server, table = listener.server, f"kafka.{topic}"
    count = info(server, table)["bucket_count"]
    alter = ["table", "alter", table, "--buckets", count + 1, "--set"]
    assert "set table.log.ttl instead" in failure(server, *alter, "retention.ms=1000")
    assert info(server, table)["bucket_count"] == count
    strom(server, *alter, "table.log.ttl=2d")
    altered = info(server, table)
    assert (altered["bucket_count"], altered["properties"]["table.log.ttl"]) == (count + 1, "2d")
