"""The server starts in ordinary environments: containers, fresh volumes, dual-stack hosts, files from any editor."""

import fcntl
import os
import re
import shutil
import signal
import socket

import pytest

from accounts import shared_directory, unprivileged_server
from cli import failure, strom
from server import BINARY, command


def has_ipv6():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        return False
    return True


def test_every_address_of_a_name_is_bound(make_server, tmp_path, monkeypatch):
    addresses = ["::1", "127.0.0.2", "127.0.0.1"]
    (tmp_path / "hosts").write_text("".join(f"{address} dual.test\n" for address in addresses))
    server = make_server({"bind.listeners": "FLUSS://dual.test:0"})
    with monkeypatch.context() as environment:
        environment.setenv("LD_PRELOAD", "libnss_wrapper.so")
        environment.setenv("NSS_WRAPPER_HOSTS", str(tmp_path / "hosts"))
        server.launch().wait_for(lambda: "serves Fluss clients" in server.text(), "did not start")
    port = int(re.search(r"dual\.test:(\d+)", server.text())[1])
    for address in addresses[0 if has_ipv6() else 1 :]:
        socket.create_connection((address, port), timeout=10).close()


@pytest.mark.skipif(not has_ipv6(), reason="the loopback interface has no IPv6 address")
def test_the_command_line_accepts_ipv6_addresses(make_server):
    server = make_server()
    server.with_options({"bind.listeners": f"FLUSS://[::1]:{server.port}"}).launch()
    server.wait_for(lambda: "serves Fluss clients" in server.text(), "did not start")
    status, output, error = command("table", "list", "--server", f"[::1]:{server.port}")
    assert (status, output, error) == (0, "", "")


@pytest.mark.parametrize("advertised", [False, True])
def test_a_wildcard_address_needs_an_advertised_one(make_server, advertised):
    server = make_server()
    server.with_options({"bind.listeners": f"FLUSS://localhost:{server.port}"})
    host = "localhost" if advertised else "0.0.0.0"
    server.with_options({"advertised.listeners": f"FLUSS://{host}:{server.port}"}).start().stop()
    assert ("set advertised.listeners" in server.text()) != advertised


def test_shards_follow_the_cpu_affinity(make_server):
    allowed = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {min(allowed)})
    try:
        server = make_server({"strom.shards": "0"}).start()
    finally:
        os.sched_setaffinity(0, allowed)
    assert re.search(r"cpu_cores=1 memory_bytes=\d+", server.text())
    assert "shards=1\n" in server.text()


def test_an_unreadable_lost_and_found_is_skipped():
    with shared_directory() as directory:
        (directory / "data").mkdir()
        (directory / "data").chmod(0o777)
        (directory / "data/lost+found").mkdir(mode=0)
        with unprivileged_server(shutil.copy(BINARY, directory), directory) as server:
            strom(server, "table", "create", "t", "--column", "k INT")


def test_a_directory_that_fluss_has_locked_is_refused(make_server):
    server = make_server()
    (server.directory / "data").mkdir()
    with open(server.directory / "data/.lock", "w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)  # a record lock, as Java takes it
        assert "is locked" in server.refusal()
        fcntl.lockf(lock, fcntl.LOCK_UN)
        server.start()
        with pytest.raises(BlockingIOError):
            fcntl.lockf(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)


def configured(make_server, content):
    server = make_server()
    del server.options["data.dir"]
    (server.directory / "server.yaml").write_bytes(content)
    return server, ["--config", "server.yaml", *server.arguments()]


@pytest.mark.parametrize(
    ("content", "directory"),
    [
        (b"\xef\xbb\xbfdata.dir: mine\n", "mine"),
        (b"---\ndata.dir: mine\n...\n", "mine"),
        (b"# a comment\rdata.dir: mine\r", "mine"),
        (b"# a comment\r\ndata.dir:\tmine\r\n", "mine"),
        (b'data.dir: "mine"  # a comment\n', "mine"),
        (b"'data.dir': 'my #1'\n", "my #1"),
    ],
)
def test_configuration_files_as_editors_save_them(make_server, content, directory):
    server, arguments = configured(make_server, content)
    server.start(*arguments)
    assert [path.name for path in server.directory.iterdir() if path.is_dir()] == [directory]


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("data.dir: mine\n".encode("utf-16"), "save the file as UTF-8"),
        (b'\r\ndata.dir: "mine\r\n', "server.yaml:2: expected a closing quote"),
        ("\u200bdata.dir: mine\n".encode(), "server.yaml:1: expected a key of printable ASCII"),
        (b"#" * (2 << 20), "exceeds the limit"),
        (b"data.dirs: [a, b]\n", "list without brackets"),
        (b"data.dir: ~/mine\n", "not expanded"),
    ],
    ids=["utf-16", "open quote", "invisible character", "too large", "brackets", "tilde"],
)
def test_ambiguous_configuration_files_are_refused(make_server, content, message):
    server, arguments = configured(make_server, content)
    assert message in server.refusal(*arguments)
    assert not [path for path in server.directory.iterdir() if path.is_dir()]


def test_stopping_a_cluster_that_does_not_exist_fails(tmp_path):
    for directory in (tmp_path, tmp_path / "missing"):
        status, _, error = command("cluster", "stop", str(directory))
        assert status == 1
        assert f"no cluster found in {directory}" in error


def test_the_log_level_changes_at_run_time(server):
    def logs_a_new_table(name):
        before = server.text()
        strom(server, "table", "create", name, "--column", "k INT")
        strom(server, "scan", name)
        return " info " in server.text()[len(before) :]

    def set_level(*change):
        strom(server, "cluster", "config", *change)
        is_set = change[0] == "--set"
        server.wait_for(lambda: ("strom.logging.level" in strom(server, "cluster", "config")) == is_set, "ignored it")

    set_level("--set", "strom.logging.level=error")
    assert not logs_a_new_table("quiet")
    set_level("--unset", "strom.logging.level")
    assert logs_a_new_table("loud")
    assert "debug" in failure(server, "cluster", "config", "--set", "strom.logging.level=chatty")


@pytest.mark.parametrize("fatal", [signal.SIGSEGV, signal.SIGABRT, signal.SIGBUS])
def test_a_fatal_signal_logs_a_stack_trace(server, fatal):
    server.process.send_signal(fatal)
    assert server.process.wait(30) == -fatal
    report = server.text().partition("fatal signal received")[2]
    assert f"signal={fatal.name}" in report
    assert re.search(r"at 0x[0-9a-f]+ strom::app::.*run_server", report), report
