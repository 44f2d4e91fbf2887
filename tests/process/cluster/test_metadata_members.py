"""`strom metadata serve`, `member` and `compact` with real members, and what the servers report about them."""

import base64
import concurrent.futures
import contextlib
import json
import os
import shutil
import socket
import ssl
import subprocess
import urllib.error
import urllib.request

import pytest

from cli import run, scan, strom, write
from harness import expect, poll
from http_api import Api
from members import Members
from ports import free_port
from roles import Role
from server import ROOT, command
from status_api import Metrics, health


@contextlib.contextmanager
def servers_on(members, directory):
    """Yields a coordinator and a tablet server, whose table `t` has one row."""
    options = {**members.options, "strom.etcd.endpoints": members.endpoints, "strom.http.listen": "localhost:0"}
    with (
        Role(directory / "coordinator", "coordinator", options) as coordinator,
        Role(directory / "tablet", "tablet", {**options, "tablet-server.id": 0}) as tablet,
    ):
        coordinator.start()
        tablet.start()
        create_table(tablet, "t")
        write(tablet, "append", "t", [{"k": 1}])
        yield coordinator, tablet


def create_table(server, name):
    words = ["table", "create", name, "--column", "k INT", "--if-not-exists"]
    poll(lambda: run(server, *words).returncode == 0, f"{name} was not created", 90, 0.1)


def await_issues(server, *codes):
    """Waits for exactly these issues of the metadata store."""
    poll(
        lambda: {one["code"] for one in health(server)["issues"] if one["code"].startswith("metadata_")} == set(codes),
        f"the issues are not {codes}",
        60,
        0.2,
    )


def await_metric(server, name, value):
    poll(lambda: Metrics(Api(server).port).all(f"strom_metadata_{name}") == [({}, value)], f"{name} is not {value}", 60, 0.2)


def certificates(directory, days):
    subprocess.run([ROOT / "deploy/make_secrets", directory, "127.0.0.1"], env={**os.environ, "DAYS": str(days)}, check=True)
    files = {"ca": "ca.crt", "certificate": "tls.crt", "key": "tls.key"}
    return {f"strom.etcd.ssl.{kind}.path": directory / name for kind, name in files.items()}


def read_version(port, context):
    with socket.create_connection(("127.0.0.1", port), 30) as raw, context.wrap_socket(raw, server_hostname="127.0.0.1") as tls:
        tls.sendall(b"GET /version HTTP/1.0\r\n\r\n")
        return tls.recv(1000)


def test_an_emptied_leader_is_replaced_during_ddl_with_mutual_tls(tmp_path):
    tls = tmp_path / "tls"
    with Members(tmp_path / "etcd", "abc", certificates(tls, 5)) as members, servers_on(members.start(), tmp_path) as (_, tablet):
        for port in members.ports["a"]:
            context = ssl.create_default_context(cafile=tls / "ca.crt")
            with pytest.raises((ssl.SSLError, ConnectionError)):
                read_version(port, context)
            context.load_cert_chain(tls / "tls.crt", tls / "tls.key")
            assert b" 200 " in read_version(port, context)
        old = max(members.listed().values(), key=lambda one: one["role"] == "leader")
        name = old["name"]
        findings = run(tablet, "doctor").stdout
        assert f"{tls}/tls.crt expires in 4 days" in findings
        assert ("warning [metadata-store] etcd is outdated" in findings) == old["version"].startswith("3.4.")

        def replace():
            members.empty(name)
            members.launch(name)
            expect(members.refusal(name), f"member {name} has run before", f"strom metadata member remove {name}")
            assert "already exists" in members.run("member", "add", name, status=1)
            await_issues(tablet, "metadata_member_unhealthy")
            assert "would have no quorum" in members.run("member", "remove", min(members.processes), status=1)
            members.run("member", "remove", name)
            members.launch(name)
            members.await_log(name, "waiting for `strom metadata member add`")
            members.run("member", "add", name)

        tables = ["t"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            replaced = pool.submit(replace)
            while concurrent.futures.wait([replaced], 0.2).not_done:
                tables.append(f"t{len(tables)}")
                create_table(tablet, tables[-1])
            replaced.result()
        assert members.listed()[name]["id"] != old["id"]
        members.kill(min(members.processes.keys() - {name}))  # The quorum now needs the new member.
        create_table(tablet, "last")
        assert {*tables, "last"} <= set(strom(tablet, "table", "list", "fluss").split())
        assert scan(tablet, "t") == [{"k": 1}]


def test_a_member_refuses_the_directory_of_another(tmp_path):
    with Members(tmp_path / "first", "a") as first, Members(tmp_path / "second", "b") as second:
        first.start("--bootstrap").kill("a")
        (first.directory / "a").rename(second.directory / "b")
        second.launch("b")
        assert "belongs to member a, not b" in second.refusal("b")


@pytest.mark.full
def test_two_emptied_members_do_not_create_a_store(tmp_path):
    with Members(tmp_path / "etcd") as members:
        members.start().kill("a")
        for name in "bc":
            members.empty(name)
        for name in "bc":
            members.launch(name)
        for name in "bc":
            members.await_log(name, "missing=a\n")
        assert not list(members.directory.glob("[bc]/member"))
        (members.directory / "a").rename(tmp_path / "aside")
        assert set(members.start().listed()) == set("abc")


@pytest.mark.full
def test_a_member_of_an_earlier_store_stays_out_until_it_is_emptied(tmp_path):
    with Members(tmp_path / "etcd") as members:
        earlier = {one["id"] for one in members.start().listed().values()}
        members.kill("c")
        for name in "ab":
            members.empty(name)
        for name in "ab":
            members.launch(name, "--bootstrap")
        for name in "ab":
            members.await_log(name, "starting etcd")
        members.launch("c")
        members.await_log("c", "cluster ID mismatch")
        members.empty("c")
        assert not earlier & {one["id"] for one in members.start().listed().values()}
        assert "new_store=false" in members.log("c")


@pytest.mark.full
def test_the_metadata_is_recovered_from_one_member(tmp_path, monkeypatch):
    with Members(tmp_path / "etcd") as members, servers_on(members.start(), tmp_path) as (coordinator, tablet):
        strom(tablet, "user", "create", "alice", stdin="a-long-password\n")
        tablet.stop()
        coordinator.stop()
        members.empty("b")
        members.empty("c")
        members.kill("a")
        copy = shutil.copytree(members.directory / "a", tmp_path / "copy")
        with monkeypatch.context() as patch:
            patch.setenv("ETCD_FORCE_NEW_CLUSTER", "true")
            members.launch("a", f"-Dstrom.etcd.data.dir={copy}")
        transfer = [f"etcd://{members.endpoints}", tmp_path / "metadata.json"]
        poll(lambda: command("metadata", "export", *transfer)[0] == 0, "the export fails", 60, 0.5)
        members.empty("a")
        members.start().run("import", *transfer)
        assert command("cluster", "restore", *tablet.arguments())[0] == 0
        coordinator.start()
        assert scan(tablet.start(), "t") == [{"k": 1}]
        assert "alice" in strom(tablet, "user", "list")


@pytest.mark.full
def test_one_member_grows_and_a_member_that_never_starts_costs_no_quorum(tmp_path):
    with Members(tmp_path / "etcd", "a") as members:
        members.start("--bootstrap").kill("a")
        members.launch("a", "--bootstrap")
        assert "already has data" in members.refusal("a")
        version = members.directory / "a/etcd-version"
        own = int(version.read_text().split(".")[1])
        version.write_text(f"etcd Version: 3.{own - 2}.0")
        members.launch("a")
        expect(members.refusal("a"), "cannot skip versions", "strom.etcd.executable")
        version.write_text(f"etcd Version: 3.{own - 1}.0")
        members.start()
        assert "would have no quorum" in members.run("member", "remove", "a", status=1)
        assert "not found" in members.run("member", "remove", "b", status=1)
        members.ports["b"] = free_port(), free_port()
        assert "b has not joined yet" in members.run("member", "add", "b", "--timeout", "0s", status=1)
        assert members.listed()[None]["role"] == "learner"
        members.run("compact")
        members.run("member", "remove", "b")
        assert members.run("member", "remove", "b") == "b is not a member\n"
        members.launch("b")
        assert members.run("member", "add", "b") == members.run("member", "add", "b") == "added b\n"
        members.run("member", "remove", "a")
        assert set(members.listed()) == {"b"}


def test_a_removed_member_fails_and_says_how_it_can_return(tmp_path):
    unit = (ROOT / "packaging/strom-metadata.service").read_text()
    with Members(tmp_path / "etcd") as members:
        members.start().run("member", "remove", "c")
        assert f"RestartPreventExitStatus={members.processes['c'].wait(60)}\n" in unit
        members.launch("c")
        assert members.processes["c"].wait(60) == 78
        expect(members.log("c"), "has been removed", f"move {members.directory / 'c'} aside", "`strom metadata member add c`")
        (members.directory / "c").rename(tmp_path / "aside")
        members.launch("c")
        members.run("member", "add", "c")
        assert set(members.start().listed()) == set("abc")
        members.processes["c"].terminate()
        assert members.processes["c"].wait(60) == 0


@pytest.mark.full
def test_a_lost_quorum_is_reported_without_a_coordinator(tmp_path):
    with Members(tmp_path / "etcd") as members, servers_on(members.start(), tmp_path) as (coordinator, tablet):
        await_metric(tablet, "healthy_members", 3)
        assert [one["quota_bytes"] for one in health(tablet)["etcd_members"]] == [2 << 30] * 3
        coordinator.stop()
        members.kill("a", "b")
        await_issues(tablet, "metadata_store_unavailable", "metadata_member_unhealthy")
        await_metric(tablet, "healthy_members", 0)
        assert "error [health] etcd has no quorum" in run(tablet, "doctor").stdout
        assert [bool(one["error"]) for one in Api(tablet).get("cluster")["metadata_store"]["members"]] == [True] * 3
        assert "no quorum" in members.run("compact", status=1)
        members.start()
        coordinator.start()
        await_issues(tablet)
        assert scan(tablet, "t") == [{"k": 1}]


def put_until_full(members, keys):
    for key in keys:
        body = {"key": base64.b64encode(key.encode()).decode(), "value": "A" * 80_000}
        try:
            urllib.request.urlopen(f"http://127.0.0.1:{members.ports['a'][0]}/v3/kv/put", json.dumps(body).encode(), 30).close()
        except urllib.error.HTTPError as error:
            with error:
                if b"space exceeded" in error.read():
                    return
    raise AssertionError("etcd is not full")


@pytest.mark.full
def test_compact_recovers_a_full_store_or_asks_for_a_higher_quota(tmp_path):
    quota = {"strom.etcd.quota": "4mb"}
    with Members(tmp_path / "etcd", options=quota) as members, servers_on(members.start(), tmp_path) as (_, tablet):
        put_until_full(members, ["history"] * 2000)
        await_issues(tablet, "metadata_store_full")
        await_metric(tablet, "alarms", 1)
        assert all(one["size_bytes"] < 1 << 20 for one in json.loads(members.run("compact", "--output", "json"))["members"])
        await_issues(tablet)
        create_table(tablet, "after")

        put_until_full(members, map(str, range(2000)))
        for size, status in [("2mb", 1), ("1gb", 0)]:
            members.kill(*"abc")
            members.options["strom.etcd.quota"] = size
            assert ("raise strom.etcd.quota" in members.start().run("compact", status=status)) == bool(status)
        create_table(tablet, "last")
        assert scan(tablet, "t") == [{"k": 1}]


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("members=", "strom.etcd.members is not set"),
        ("members=a=localhost:70000", "invalid entry 'a=localhost:70000'"),
        ("members=a=localhost:1:1", "duplicate name or address localhost:1"),
        ("name=z", "has no member 'z'"),
        ("data.dir=", "strom.etcd.data.dir is not set"),
        ("executable=missing", "check strom.etcd.executable"),
        ("ssl.key.path=key.pem", "strom.etcd.ssl.ca.path is not set"),
        ("name=a", "start once with --bootstrap"),
    ],
)
def test_serve_names_a_wrong_setting_and_creates_nothing(tmp_path, setting, message):
    settings = [f"members=a=127.0.0.1:{free_port()}:{free_port()}", "name=a", "data.dir=data", setting]
    status, _, error = command("metadata", "serve", *(f"-Dstrom.etcd.{one}" for one in settings), cwd=tmp_path)
    assert status == 1 and message in error
    assert not list(tmp_path.iterdir())
