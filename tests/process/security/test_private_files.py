"""Other local users cannot read keys, a secured server's rows or spilled rows, and the operator hears when they can."""

import contextlib
import os
import re
import shutil
import stat
import subprocess

import pytest

import cli
import secured
from accounts import NOBODY, shared_directory, unprivileged_server
from harness import find, poll
from lake import TierWorker
from members import Members
from restoring import restore
from server import BINARY, Server, command

OPEN_SECRETS, OPEN_ROWS = "can read the secrets in", "can read the rows in"
SORT = "SELECT md5(range::VARCHAR) AS m FROM range(1500000) ORDER BY m"
AS_ROOT = pytest.mark.skipif(os.geteuid() != 0, reason="it needs root")


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


def return_to_owner(warnings):
    """Runs the remedies that root was given, and returns their paths."""
    remedies = re.findall(r"running as root .* run (.*) on it path=(.*)", warnings)
    for remedy, path in remedies:
        subprocess.run([*remedy.split(), path], check=True)
    return [path for _, path in remedies]


def files_of_root(directory):
    return [path for path in directory.rglob("*") if path.lstat().st_uid == 0]


def foreign_directory(path):
    path.mkdir()
    os.chown(path, NOBODY, NOBODY)
    return path


@pytest.fixture
def shared():
    """A directory that all users can enter, with the usual umask in effect."""
    previous = os.umask(0o022)
    with shared_directory() as directory:
        yield directory
    os.umask(previous)


def test_a_secured_server_creates_private_data_directories(shared):
    options = {**secured.SECURED, "data.dirs": f"{shared}/disks/a,{shared}/disks/b/", "remote.data.dir": shared / "remote"}
    with Server(shared).with_options(options) as server:
        secured.start(server)
        assert [mode_of(shared / name) for name in ("disks", "disks/a", "disks/b", "remote")] == [0o755, 0o750, 0o750, 0o755]
        assert OPEN_ROWS not in server.text()


def test_a_secured_server_warns_of_an_existing_open_data_directory(shared):
    (shared / "data").mkdir()
    with Server(shared).with_options(secured.SECURED) as server:
        assert f"{OPEN_ROWS} a data directory; run chmod o= on it path={shared}/data" in secured.start(server).text()
        assert mode_of(shared / "data") == 0o755


def test_clients_of_other_users_reach_the_remote_storage_of_an_unsecured_server(shared):
    with Server(shared) as server:
        assert OPEN_ROWS not in server.start().text()
        assert "running as root" not in server.text()
        assert mode_of(shared / "data") == mode_of(shared / "data/remote.data") == 0o755


@AS_ROOT
def test_root_is_told_how_to_return_a_data_directory_to_its_owner(shared):
    binary = shutil.copy(BINARY, shared)
    with unprivileged_server(binary, shared) as server:
        cli.strom(server, "table", "create", "t", "--column", "k INT", "--primary-key", "k")
        cli.write(server, "upsert", "t", [{"k": 1}])
        assert "running as root" not in server.text()
    (shared / "data").rename(shared / "disk")
    (shared / "data").symlink_to("disk")
    with Server(shared) as server:
        cli.write(server.start(), "upsert", "t", [{"k": 2}])
        server.stop()
    assert return_to_owner(server.text()) == [f"{shared}/disk"]
    assert not files_of_root(shared / "disk")
    with unprivileged_server(binary, shared) as server:
        cli.write(server, "upsert", "t", [{"k": 3}])
        assert sorted(row["k"] for row in cli.scan(server, "t")) == [1, 2, 3]


@AS_ROOT
def test_root_is_told_how_to_return_a_restored_directory_to_its_owner(shared):
    binary = shutil.copy(BINARY, shared)
    backup = ["-D", f"remote.data.dir={shared}/remote", "-D", f"strom.backup.dir={shared}/backup"]
    with unprivileged_server(binary, shared, *backup) as server:
        cli.strom(server, "table", "create", "t", "--column", "k INT", "--primary-key", "k")
        cli.write(server, "upsert", "t", [{"k": 1}])
        cli.strom(server, "backup", "now")
    shutil.rmtree(shared / "data/metadata.store")
    assert "running as root" not in restore(server, *backup, "--dry-run")["stderr"]
    warnings = restore(server, *backup, "-D", "authorizer.enabled=true")["stderr"]
    assert OPEN_ROWS in warnings
    assert return_to_owner(warnings) == [f"{shared}/{name}" for name in ("data", "remote", "backup")]
    with unprivileged_server(binary, shared, *backup) as server:
        cli.write(server, "upsert", "t", [{"k": 2}])
        assert sorted(row["k"] for row in cli.scan(server, "t")) == [1, 2]
        config = ["--config", shared / "restore.yaml", *backup]
        cli.strom(server, "backup", "copy", shared / "copy", *config)
        done = cli.run(server, "table", "restore", "t", "--as", "u", "--from", shared / "copy")
        assert done.returncode == 0, done.stderr
        assert return_to_owner(done.stderr) == [f"{shared}/remote"]
        cli.write(server, "upsert", "u", [{"k": 3}])
        cli.strom(server, "backup", "now")
        assert sorted(row["k"] for row in cli.scan(server, "u")) == [1, 2, 3]


@AS_ROOT
@pytest.mark.parametrize("lake_format", ["paimon", "iceberg"])
def test_root_is_told_how_to_return_a_lake_and_a_copy_to_their_owner(shared, lake_format):
    lake, copy = foreign_directory(shared / "home") / "lake", shared / "home/copy"
    options = {"remote.data.dir": shared / "remote", "strom.backup.dir": shared / "backup", "strom.lake.tiering": "external",
               "datalake.format": lake_format, f"datalake.{lake_format}.warehouse": f"file://{lake}/"}
    with Server(shared).with_options(options) as server:
        cli.strom(server.start(), "table", "create", "t", "--column", "k INT", "--set", "table.datalake.enabled=true")
        assert return_to_owner(server.text()) == [str(lake)]
        cli.write(server, "append", "t", [{"k": 1}])
        with TierWorker(server, shared / "worker.log") as worker:
            cli.strom(server, "lake", "sync", "t")
            worker.stop()
        assert files_of_root(lake)
        assert return_to_owner(worker.text()) == [str(lake)]
        for words, written in [
            (["backup", "copy", copy], [copy, lake]),
            (["table", "restore", "t", "--as", "u", "--from", copy], [lake]),
            (["lake", "repair", "t"], []),
            (["lake", "repair", "t", "--yes"], [lake]),
            (["tier", "--unpin", "t"], [lake]),
        ]:
            done = cli.run(server, *words)
            assert done.returncode == 0, done.stderr
            assert return_to_owner(done.stderr) == list(map(str, written)), words
            assert not files_of_root(shared / "home"), words
        next(path for path in (copy / "files").rglob("*") if path.is_file()).write_text("corrupt")
        assert return_to_owner(command("backup", "verify", copy)[2]) == [str(copy)]
        assert not files_of_root(copy)
        (foreign_directory(shared / "documents") / "letter").touch()
        assert "running as root" not in cli.failure(server, "backup", "copy", shared / "documents")


@AS_ROOT
def test_root_is_told_of_the_first_directory_that_it_creates_in_another_users(shared):
    home = foreign_directory(shared / "home")
    with Server(home).with_options({**secured.SECURED, "remote.data.dir": home / "new/remote"}) as server:
        assert return_to_owner(secured.start(server).text()) == [f"{home}/data", f"{home}/new"]


@AS_ROOT
def test_root_is_told_how_to_return_metadata_to_its_owner(shared):
    target = shared / "data"
    with unprivileged_server(shutil.copy(BINARY, shared), shared) as server:
        cli.strom(server, "table", "create", "t", "--column", "k INT")
    assert command("metadata", "export", target, shared / "export")[0] == 0
    shutil.rmtree(target / "metadata.store")
    status, _, warnings = command("metadata", "import", target, shared / "export")
    assert status == 0 and files_of_root(target)
    with Members(shared / "members", "a") as members:
        member = foreign_directory(members.directory / "a")
        members.start("--bootstrap")
    assert return_to_owner(warnings + members.log("a")) == [str(target), str(member)]
    assert not files_of_root(target) + files_of_root(member)


@pytest.mark.parametrize(
    ("line", "mode", "directory_mode", "warns"),
    [
        ("strom.zookeeper.digest.password: c4nary", 0o644, 0o755, True),
        ("datalake.iceberg.credential: id:c4nary", 0o604, 0o711, True),
        ("strom.zookeeper.digest.password: c4nary", 0o640, 0o755, False),
        ("strom.zookeeper.digest.password: c4nary", 0o644, 0o700, False),
        ("default.bucket.number: 2", 0o644, 0o755, False),
    ],
)
def test_a_configuration_with_secrets_that_all_can_read_gets_a_warning(shared, line, mode, directory_mode, warns):
    config = shared / "etc/server.yaml"
    config.parent.mkdir(mode=directory_mode)
    config.write_text(line + "\n")
    config.chmod(mode)
    with Server(shared) as server:
        server.start("--config", config, *server.arguments())
        for text in (server.text(), cli.run(server, "sql", "SELECT 1", "--config", config).stderr):
            assert (OPEN_SECRETS in text) == warns
            assert "c4nary" not in text


@pytest.mark.parametrize("directory_mode", [0o700, 0o755])
def test_a_tls_key_that_all_can_read_gets_a_warning(shared, directory_mode):
    options, _ = secured.make_secrets(shared / "secrets")
    (shared / "secrets").chmod(directory_mode)
    with Server(shared).with_options({**options, "security.ssl.enabled.listeners": "FLUSS"}) as server:
        assert (f"path={shared}/secrets/tls.key" in secured.start(server).text()) == (directory_mode == 0o755)


def sql(server, temporary, query):
    command = [BINARY, "sql", query, "--output", "csv", "--memory-limit", "48mb", "--server", f"localhost:{server.port}"]
    return subprocess.Popen(command, stdout=subprocess.PIPE, env={**os.environ, "TMPDIR": str(temporary)})


@contextlib.contextmanager
def spilled_query(server, temporary):
    """Yields the directory of a query that waits for its output to be read, and kills the query."""
    with sql(server, temporary, SORT) as query:
        try:
            poll(lambda: find(temporary, "*/*"), "the query has not spilled", 60)
            [directory] = temporary.iterdir()
            assert str(query.pid) not in directory.name
            yield directory
        finally:
            query.kill()


def test_spilled_rows_are_private_and_do_not_outlast_the_next_query(server, shared):
    with spilled_query(server, shared) as directory:
        assert mode_of(directory) == 0o700
        assert sql(server, shared, "SELECT 1 AS n").communicate()[0] == b"n\n1\n"
        assert list(shared.iterdir()) == [directory]
    assert sql(server, shared, "SELECT 1 AS n").communicate()[0] == b"n\n1\n"
    assert not list(shared.iterdir())


def test_sql_runs_without_a_temporary_directory(server, tmp_path):
    assert sql(server, tmp_path / "missing", "SELECT 1 AS n").communicate()[0] == b"n\n1\n"
