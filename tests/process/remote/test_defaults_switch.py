"""strom.defaults, seen through a store without session policies, whose tokens have the server's own permissions."""

import json
import re

import pytest

from cli import failure, run, strom
from harness import poll
from status_api import await_green, await_issue, is_green, issues, status
from test_s3_tokens import GET_TOKEN, SECURITY_TOKEN_EXCEPTION, keys_of
from tiering import ONE_LOCAL, TIERING, append, assert_whole, wait_until_tiered
from wire import ServerError

NO_POLICIES = {"strom.s3.session-policies": "false"}
READ_ONLY, RISK = "strom.s3.read-only-clients", "client_tokens_unrestricted"


def gets_token(target, *name):
    with target.client(*name) as client:
        try:
            return bool(keys_of(client.call(GET_TOKEN)).access)
        except ServerError as error:
            if error.code != SECURITY_TOKEN_EXCEPTION or READ_ONLY not in error.message:
                raise
            return False


def follow(target, advice):
    strom(target, *re.search(r"`strom (cluster config [^`]*)`", advice)[1].split())


def test_the_doctor_advises_the_switch_apart_from_its_findings(server):
    before = run(server, "doctor", "--strict")
    assert [one["check"] for one in json.loads(run(server, "doctor", "-o", "json").stdout)["advice"]] == ["defaults"]
    assert "strom.defaults" not in before.stdout
    follow(server, before.stderr)
    after = run(server, "doctor", "--strict")
    assert "strom.defaults" not in after.stderr
    assert after.returncode == before.returncode
    shown = {one["key"]: one["value"] for one in status(server.port, "Server", with_config=True)["status"]["config"]}
    assert (shown["strom.defaults"], shown[READ_ONLY]) == ("0.5", "true")


def test_an_invalid_value_is_refused(make_server, server):
    error = "invalid value '0.6' for strom.defaults: expected 0.5"
    assert error in make_server({"strom.defaults": "0.6"}).refusal()
    assert error in failure(server, "cluster", "config", "--set", "strom.defaults=0.6")


def test_health_names_the_risk_and_the_server_reads_for_clients_without_a_token(make_server, minio):
    server = make_server(minio.options() | NO_POLICIES | TIERING).start()
    await_issue(server, RISK, "can delete", "s3.assumed.role.arn")
    assert is_green(server)
    assert gets_token(server)
    follow(server, re.search(r"note \[health\].*can delete.*\n.*", run(server, "doctor").stdout)[0])
    assert not gets_token(server)
    assert RISK not in issues(server)
    await_issue(server, "client_tokens_unavailable", READ_ONLY)
    with server.client() as client:
        table = client.new_table("fluss.t", properties=ONE_LOCAL)
        append(client, table, range(20))
        wait_until_tiered(server.options["data.dir"])
        assert client.fetch(table, 0)
        assert_whole(client.read(table), 20)
    server.stop()
    assert not gets_token(server.start())
    server.stop()
    assert gets_token(server.with_options({"s3.assumed.role.arn": "arn:aws:iam::123456789012:role/reader"}).start())
    await_green(server)


@pytest.mark.parametrize("source", ["file", "-D"])
def test_an_explicit_option_takes_precedence(make_server, minio, tmp_path, source):
    (tmp_path / "server.yaml").write_text("strom.defaults: 0.5\n")
    switch = ["--config", tmp_path / "server.yaml"] if source == "file" else ["-D", "strom.defaults=0.5"]
    server = make_server(minio.options() | NO_POLICIES)
    assert not gets_token(server.start(*server.arguments(), *switch))
    strom(server, "cluster", "config", "--set", f"{READ_ONLY}=false")
    assert gets_token(server)


def test_every_server_follows_the_switch_without_a_restart(make_cluster, minio):
    cluster = make_cluster(minio.options() | NO_POLICIES, servers=2)

    def outcomes():
        return {gets_token(cluster, name) for name in ("coordinator", "tablet-0", "tablet-1")}

    assert outcomes() == {True}
    strom(cluster, "cluster", "config", "--set", "strom.defaults=0.5")
    poll(lambda: outcomes() == {False}, "a server still issues tokens")
    strom(cluster, "cluster", "config", "--unset", "strom.defaults")
    poll(lambda: outcomes() == {True}, "a server still withholds tokens")
