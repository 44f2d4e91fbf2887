"""`strom demo`: every command that it prints works, and its tables stay consistent across runs and outages."""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess

import pytest

import cli
import ddl
import lake
import secured
from harness import poll
from ports import free_port
from server import BINARY, command

TABLES = ["customers", "products", "orders", "page_views"]
BRIEF = ["--history", "2000", "--rows", "0"]
NO_LAKE = {"datalake.enabled": "false"}
STAGES = {"placed": 0, "paid": 1, "shipped": 2, "delivered": 3, "returned": 3}


def drop_as_fluss(server, table):
    """This leaves the table's lake table in the way, as earlier releases did."""
    with server.client() as client:
        ddl.drop_database(client, "demo")
    lake.forget_dropped(server, table)


class Demo:
    """A running `strom demo` whose output goes to a file."""

    def __init__(self, server, log, binary):
        self.log = log
        words = [binary, "demo", "--history", "2000", "--rate", "200", "--seed", "1"]
        environment = {"PATH": "/usr/bin:/bin", "STROM_SERVER": f"localhost:{server.port}"}
        with open(log, "wb") as out:
            self.process = subprocess.Popen(words, env=environment, stdout=out, stderr=subprocess.STDOUT)

    def text(self):
        return self.log.read_text()

    def wait_for(self, phrase):
        poll(lambda: phrase in self.text() or self.process.poll() is not None, f"no {phrase!r}", 60)
        assert phrase in self.text()

    def stop(self, signal_number):
        self.process.send_signal(signal_number)
        return self.process.wait(60)


@contextlib.contextmanager
def running_demo(server, directory, binary=BINARY):
    demo = Demo(server, directory / "demo.log", binary)
    try:
        demo.wait_for("Writing 200 rows/s")
        yield demo
    finally:
        demo.process.kill()
        demo.process.wait()


def printed_commands(text):
    """A command is indented by four spaces, and its further lines by six."""
    return re.findall(r"^    (\S.*(?:\n      .*)*)", text, re.M)


def paste(line, environment=None):
    """Runs a printed command in a shell and another directory. Returns its output, or the start of an endless one."""
    options = {"cwd": "/", "env": environment, "text": True, "stdout": subprocess.PIPE}
    if "--follow" not in line:
        return subprocess.run(["sh", "-c", line], check=True, timeout=120, **options).stdout
    with subprocess.Popen(["timeout", "60", "sh", "-c", f"exec {line}"], **options) as process:
        lines = [process.stdout.readline() for _ in range(5)]
        process.terminate()
    assert all(lines), line
    return "".join(lines)


def acknowledged(text):
    counts = re.search(r"^Acknowledged writes: (.*)", text, re.M)[1]
    return {table: int(count) for table, count in map(str.split, counts.split(", "))}


def tables_of(server, database="demo"):
    return set(re.findall(r"\w+", cli.strom(server, "table", "list", database))) & {*TABLES, "mine"}


def stored_writes(server):
    """Checks the foreign keys and each order's changelog, and returns the number of writes per table."""
    logs = {table: cli.scan(server, f"demo.{table}", "--changelog") for table in TABLES}
    logs = {table: [row for row in rows if row["_change_type"] != "update_before"] for table, rows in logs.items()}
    for table, key in [("customers", "customer_id"), ("products", "product_id")]:
        assert {row[key] for row in logs["orders"] + logs["page_views"]} <= {row[key] for row in logs[table]}
    stages = {}
    for row in logs["orders"]:
        stage = STAGES[row["status"]]
        assert stage == stages.get(row["order_id"], -1) + (row["_change_type"] != "delete"), row
        stages[row["order_id"]] = stage
    assert {row["_change_type"] for row in logs["orders"]} == {"insert", "update_after", "delete"}
    return {table: len(rows) for table, rows in logs.items()}


def test_printed_commands_work_and_the_demo_starts_again_after_its_removal(server, tmp_path):
    with running_demo(server, tmp_path) as demo:
        lake.sync(server, "demo.orders")
        revenue, trending, lookup, changes, status = map(paste, printed_commands(demo.text()))
        assert len(revenue.splitlines()) == 2 + 10 and re.search(r"US +electronics +\d+ +\d+\.\d\d", revenue)
        assert len(trending.splitlines()) == 2 + 5
        assert re.search(r"42 +user-", lookup)
        assert re.search("insert|update_after", changes)
        assert all(f"demo.{table}" in status for table in TABLES)
        assert demo.stop(signal.SIGINT) == 0
    assert stored_writes(server) == acknowledged(demo.text())
    removal = printed_commands(demo.text())[-1]
    assert "database drop demo --cascade --purge" in removal
    paste(removal)
    assert not [path for path in server.directory.glob("data/remote.data/warehouse/**/*") if path.is_file()]

    again = cli.run(server, "demo", *BRIEF)
    assert again.returncode == 0 and "the lake already has" not in again.stderr
    lake.sync(server, "demo.orders")
    drop_as_fluss(server, "demo.orders")
    again = cli.run(server, "demo", *BRIEF)
    assert again.returncode == 0 and "the lake already has a table demo.orders" in again.stderr
    lake.sync(server, "demo.orders")
    total = cli.strom(server, "sql", "SELECT count(*) AS n FROM demo.orders", "--output", "json")
    assert json.loads(total)["n"] == len(cli.scan(server, "demo.orders", "--no-lake"))


def test_an_iceberg_table_that_outlived_its_removal_gets_a_remedy(make_server):
    server = make_server({"datalake.format": "iceberg"}).start()
    cli.strom(server, "demo", "--history", "0", "--rows", "0")
    lake.sync(server, "demo.customers")
    drop_as_fluss(server, "demo.customers")
    error = cli.failure(server, "demo", *BRIEF)
    assert "Iceberg table demo.customers already exists" in error and "--database" in error


def test_a_later_run_continues_on_tables_that_the_user_changed(make_server):
    server = make_server(NO_LAKE).start()
    first = acknowledged(cli.strom(server, "demo", *BRIEF, "--seed", "1"))
    cli.strom(server, "table", "alter", "demo.orders", "--add-column", "note STRING")
    cli.strom(server, "table", "create", "demo.mine", "--column", "k INT")
    text = cli.strom(server, "demo", "--rows", "1000", "--rate", "10000", "--seed", "2")
    second = acknowledged(text)
    assert text.startswith("Continuing") and sum(second.values()) == 1000 and second["customers"] == 0
    assert stored_writes(server) == {table: first[table] + second[table] for table in TABLES}

    cli.strom(server, "table", "alter", "demo.orders", "--rename-column", "status=state")
    assert "demo.orders no longer has the columns" in cli.failure(server, "demo", *BRIEF)
    for line in printed_commands(text.partition("Acknowledged")[2]):
        paste(line)
    assert tables_of(server) == {"mine"}


def test_a_foreign_table_is_refused_before_anything_is_created(make_server):
    server = make_server(NO_LAKE).start()
    cli.strom(server, "database", "create", "demo")
    cli.strom(server, "table", "create", "demo.page_views", "--column", "k INT")
    error = cli.failure(server, "demo", *BRIEF)
    assert "demo.page_views already exists and was not created by strom demo" in error and "--database" in error
    assert tables_of(server) == {"page_views"} and cli.scan(server, "demo.page_views") == []

    done = cli.run(server, "demo", "--history", "2000", "--duration", "100ms", "--database", "my-shop")
    assert done.returncode == 0 and "without the lake" in done.stderr and "datalake.enabled is false" in done.stderr
    assert "lake status" not in done.stdout
    assert all(map(paste, printed_commands(done.stdout.partition("Acknowledged")[0])))


def test_without_strom_lake_it_prints_only_commands_that_work(make_server, tmp_path):
    directory = tmp_path / "it's alone"
    directory.mkdir()
    shutil.copy(BINARY, directory / "strom")
    server = make_server({"strom.lake.executable": directory / "strom-lake"}).start()
    with running_demo(server, tmp_path, os.path.relpath(directory / "strom")) as demo:
        assert "without the lake" in demo.text() and "SQL examples are left out" in demo.text()
        views, lookup, changes = map(paste, printed_commands(demo.text()))
    assert "viewed_at" in views and "handle" in lookup and "order_id" in changes


def test_it_outlasts_a_server_restart_and_excludes_a_second_demo(make_server, tmp_path):
    server = make_server(NO_LAKE).start()
    with running_demo(server, tmp_path) as demo:
        assert "another process is writing" in cli.failure(server, "demo", *BRIEF)
        server.stop()
        demo.wait_for("not acknowledging writes")
        server.start()
        demo.wait_for("responding again")
        assert demo.stop(signal.SIGTERM) == 0
    assert stored_writes(server) == acknowledged(demo.text())


def test_a_stop_during_an_outage_reports_the_unacknowledged_rows(make_server, tmp_path):
    server = make_server(NO_LAKE).start()
    with running_demo(server, tmp_path) as demo:
        server.kill()
        demo.wait_for("not acknowledging writes")
        assert demo.stop(signal.SIGINT) == 1
    assert acknowledged(demo.text())["customers"] == 2000 and "Check that the server is running" in demo.text()


def test_the_suggested_grant_suffices_and_commands_carry_the_profile(make_server, tmp_path):
    server = secured.start(make_server(secured.SECURED))
    profiles = tmp_path / "profiles"
    profiles.write_text(f"[shop]\nserver = localhost:{server.port}\nuser = nobody\npassword = {secured.password('nobody')}\n")
    profiles.chmod(0o600)
    environment = {**os.environ, "STROM_PROFILES_FILE": str(profiles)}

    def run_demo():
        words = [BINARY, "demo", *BRIEF, "--profile", "shop"]
        return subprocess.run(words, env=environment, capture_output=True, text=True, timeout=120, check=False)

    refused = run_demo()
    assert refused.returncode == 1 and "--database" in refused.stderr
    for line in printed_commands(refused.stderr):
        secured.User(server, "admin").strom(*line.split()[1:])
    done = run_demo()
    assert done.returncode == 0 and secured.CANARY not in done.stdout, done.stderr
    examples, _, closing = done.stdout.partition("Acknowledged")
    assert all(paste(line, environment) for line in printed_commands(examples))
    for line in printed_commands(closing):
        paste(line, environment)
    assert secured.User(server, "admin").rows("sql", "SHOW ALL TABLES") == []


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "Check that the server is running"),
        (["--rate", "0"], "--rate"),
        (["--rate", "100001"], "--rate"),
        (["--history", "1000001"], "--history"),
        (["--rows", "-1"], "--rows"),
        (["--seed", "4294967296"], "--seed"),
        (["--duration", "soon"], "--duration"),
        (["--duration", "366d"], "at most 365 d"),
        (["--database", "a.b"], "--database: invalid name"),
        (["--database=-a"], "--database: invalid name"),
    ],
)
def test_invalid_arguments_and_an_unreachable_server_are_reported(arguments, message):
    status, output, error = command("demo", *arguments, "--server", f"localhost:{free_port()}")
    assert status != 0 and output == "" and message in error
