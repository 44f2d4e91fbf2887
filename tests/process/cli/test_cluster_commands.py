"""What the command line says in an outage, the failure drill, and shell completion."""

import json
import pathlib
import shutil
import signal
import socket
import subprocess
import types

import pytest

from cli import failure, run, scan, strom, write
from cluster import SAFE, runs
from harness import expect, poll
from server import BINARY, ROOT, command
from status_api import is_green
from stores import SESSION_TIMEOUT

COLUMNS = ["--column", "k INT"]


def drill(cluster, *arguments):
    return subprocess.Popen(
        [BINARY, "cluster", "drill", cluster.home, *arguments], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )


def test_outage_names_the_server_and_the_buckets(make_cluster):
    cluster = make_cluster(servers=2)
    strom(cluster, "table", "create", "t", *COLUMNS, "--buckets", 2, "--bucket-by", "k")
    write(cluster, "append", "t", [{"k": number} for number in range(20)])
    poll(lambda: is_green(cluster), "the cluster is not green")
    before = json.loads(strom(cluster, "table", "info", "t", "--buckets", "--output", "json"))
    [lost], [kept] = ([one for one in before if one["leader"] == server] for server in (1, 0))
    cluster.end("tablet-1")
    poll(lambda: cluster.ask("health")["missing_servers"], "the server is not missed")

    address = f"localhost:{cluster.port_of('tablet-1')}"
    for found in (cluster.ask("health"), cluster.ask("status")):
        assert found["missing_servers"] == [{"id": 1, "address": address, "rack": None, "replicas": 1}]
        assert [(one["table"], one["bucket"], one["state"]) for one in found["affected_buckets"]] == [
            ("fluss.t", lost["bucket"], "leaderless")
        ]
    assert [one["id"] for one in cluster.ask("status")["tablet_servers"]] == [0]
    text = strom(cluster, "cluster", "health")
    expect(
        text, r"^status +red\nbuckets +2\nled +1\nreplicas +2\n", f"no active leader: fluss.t bucket {lost['bucket']}", address
    )
    assert "the cluster is red, expected green" in failure(cluster, "cluster", "health", "--check")

    info = run(cluster, "table", "info", "t")
    assert info.returncode == 0
    expect(info.stderr, f"leaderless buckets of fluss.t: {lost['bucket']}", "missing .*: 1")
    listed = run(cluster, "table", "info", "t", "--buckets", "--output", "json")
    assert listed.returncode == 1
    assert kept in json.loads(listed.stdout)
    assert json.loads(listed.stdout)[lost["bucket"]]["end"] is None
    assert "but tablet-1 exited" in drill(cluster).communicate(timeout=60)[1]


@pytest.mark.full
def test_commands_work_against_fluss(tmp_path):
    oracle, home = ROOT / "tests/compat/oracle/oracle", tmp_path / "fluss"
    try:
        bootstrap = subprocess.run([oracle, "start", home], capture_output=True, text=True, check=True).stdout
        fluss = types.SimpleNamespace(port=int(bootstrap.rpartition(":")[2]))
        strom(fluss, "table", "create", "t", *COLUMNS)
        assert list(json.loads(strom(fluss, "cluster", "status", "--output", "json"))) == ["coordinator", "tablet_servers"]
        assert run(fluss, "table", "info", "t").stderr == ""
        assert json.loads(strom(fluss, "table", "info", "t", "--buckets", "--output", "json"))[0]["end"] == 0
        assert "GET_CLUSTER_HEALTH" in failure(fluss, "cluster", "health")  # Fluss has it since 1.0
        assert "lacks Strom's status APIs" in failure(fluss, "doctor")
    finally:
        subprocess.run([oracle, "stop", home], check=True)


def test_drill_verifies_every_row_and_leaves_the_cluster_green(make_cluster):
    cluster = make_cluster(SAFE)
    before = {name: cluster.pid(name) for name in cluster.tablet_servers()}
    output, errors = drill(cluster, "--output", "json").communicate(timeout=120)
    assert errors == ""
    report = json.loads(output)
    assert (report["result"], report["lost"], report["duplicated"]) == ("passed", 0, 0)
    assert report["acknowledged"] > 1000
    assert report["failover_ms"] > 0 < report["heal_ms"]
    assert report["new_leader"] not in (None, report["killed_server"])
    assert [name for name, pid in before.items() if not runs(pid)] == [f"tablet-{report['killed_server']}"]
    strom(cluster, "cluster", "health", "--check")
    assert strom(cluster, "database", "list") == "fluss\n"
    cluster.stop()
    assert "no running cluster found" in drill(cluster).communicate(timeout=60)[1]


def command_lines(cluster):
    return [pathlib.Path(f"/proc/{cluster.pid(name)}/cmdline").read_text() for name in cluster.tablet_servers()]


@pytest.mark.full
@pytest.mark.timeout(300)
def test_drill_replaces_a_stalled_leader_and_restores_its_options(make_cluster):
    cluster = make_cluster(SAFE | {SESSION_TIMEOUT: "10s", "strom.stall.timeout": "0s"})
    expect(drill(cluster, "--stall").communicate(timeout=60)[1], "strom.stall.timeout is 0 ms", "-D strom.stall.timeout=10s")
    cluster.stop()
    cluster.options["strom.stall.timeout"] = "10s"
    cluster.start()
    poll(lambda: is_green(cluster), "the cluster is not green")
    before = command_lines(cluster)
    output, errors = drill(cluster, "--stall", "--output", "json").communicate(timeout=200)
    print(output)
    assert errors == ""
    report = json.loads(output)
    assert (report["result"], report["lost"], report["duplicated"]) == ("passed", 0, 0)
    assert report["stall_ms"] > 0
    assert "tablet server is stalled" in cluster.log("coordinator")
    assert command_lines(cluster) == before
    strom(cluster, "cluster", "health", "--check")

    interrupted = drill(cluster, "--stall")
    assert any(line.startswith("freezing") for line in interrupted.stderr)
    interrupted.send_signal(signal.SIGINT)
    expect(interrupted.communicate(timeout=100)[1], "restarting tablet server", "interrupted")
    poll(lambda: is_green(cluster), "the cluster is not green", 60)
    assert command_lines(cluster) == before
    assert strom(cluster, "database", "list") == "fluss\n"


@pytest.mark.full
def test_interrupted_drill_restarts_the_server(make_cluster):
    cluster = make_cluster({SESSION_TIMEOUT: "30s", "strom.fast-failover.enabled": "false"}, servers=2)
    before = [cluster.pid(name) for name in cluster.tablet_servers()]
    process = drill(cluster)
    poll(lambda: not all(map(runs, before)), "no server was killed")
    process.send_signal(signal.SIGINT)
    expect(process.communicate(timeout=60)[1], "restarting tablet server", "interrupted")
    assert process.returncode == 1
    assert all(runs(cluster.pid(name)) for name in cluster.tablet_servers())
    poll(lambda: is_green(cluster), "the cluster is not green")
    assert strom(cluster, "database", "list") == "fluss\n"

    strom(cluster, "cluster", "config", "--set", "log.replica.min-in-sync-replicas-number=2")
    assert "needs 3 untagged tablet servers, found 2" in drill(cluster).communicate(timeout=60)[1]


def test_rebalance_fails_while_a_decommissioned_server_holds_replicas(make_cluster):
    cluster = make_cluster(servers=2)
    strom(cluster, "table", "create", "t", *COLUMNS, "--buckets", 2, "--set", "table.replication.factor=2")
    strom(cluster, "table", "create", "u", *COLUMNS, "--buckets", 2, "--set", "table.replication.factor=1")
    strom(cluster, "cluster", "tag", 1, "permanent-offline")
    done = run(cluster, "cluster", "rebalance", "--follow")
    assert done.returncode == 1
    expect(done.stderr, r"still hold replicas \(server 1 holds 2\)")
    assert [(one["replicas"], one["tag"]) for one in cluster.ask("status")["tablet_servers"]] == [
        (4, None),
        (2, "PERMANENT_OFFLINE"),
    ]
    assert "still hold replicas" in failure(cluster, "cluster", "rebalance", "status", "--follow")
    done = run(cluster, "cluster", "rebalance", "--follow", "--goal", "leaders")
    assert done.returncode == 0 and done.stderr.startswith("warning: servers tagged")
    strom(cluster, "table", "drop", "t")
    strom(cluster, "cluster", "rebalance", "--follow")


def test_dead_server_is_decommissioned(make_cluster):
    cluster = make_cluster()
    rows = [{"k": number} for number in range(20)]
    strom(cluster, "table", "create", "t", *COLUMNS, "--buckets", 3, "--set", "table.replication.factor=2")
    strom(cluster, "table", "create", "u", *COLUMNS, "--buckets", 3, "--set", "table.replication.factor=1")
    write(cluster, "append", "t", rows)
    lost = [one["leader"] for one in json.loads(strom(cluster, "table", "info", "u", "--buckets", "--output", "json"))].index(2)
    cluster.kill("tablet-2")
    poll(lambda: "tablet server 2 (" in strom(cluster, "cluster", "health"), "the session does not expire")
    assert "no replica is online" in failure(cluster, "cluster", "elect", "u", lost, "--accept-loss")
    strom(cluster, "cluster", "tag", 2, "permanent-offline")
    assert "(server 2 holds 1)" in failure(cluster, "cluster", "rebalance", "--follow")
    strom(cluster, "table", "drop", "u")
    poll(lambda: is_green(cluster), "the cluster is not green")
    assert sorted(scan(cluster, "t"), key=lambda row: row["k"]) == rows


def test_bootstrap_server_that_dies_after_the_handshake_is_skipped(server):
    def frame(stream):
        size = stream.read(4)
        return size + stream.read(int.from_bytes(size, "big"))

    with socket.create_server(("127.0.0.1", 0)) as dying:
        dying.settimeout(60)
        addresses = f"127.0.0.1:{dying.getsockname()[1]},localhost:{server.port}"
        with subprocess.Popen([BINARY, "database", "list", "--server", addresses], stdout=subprocess.PIPE, text=True) as listing:
            client, real = dying.accept()[0], socket.create_connection(("localhost", server.port))
            with client, real, client.makefile("rb") as requests, real.makefile("rb") as responses:
                real.sendall(frame(requests))
                client.sendall(frame(responses))
                assert frame(requests)
                dying.close()
            assert listing.communicate(timeout=60)[0] == "fluss\n"


@pytest.mark.full
def test_hung_bootstrap_server_is_skipped_and_dead_member_is_named(make_cluster):
    cluster = make_cluster({SESSION_TIMEOUT: "30s"}, servers=2)
    addresses = [f"localhost:{cluster.port_of(name)}" for name in ("tablet-0", "coordinator")]
    cluster.pause("tablet-0")
    health = [BINARY, "cluster", "health", "--server", ",".join(addresses), "--timeout", "10s"]
    done = subprocess.run(health, capture_output=True, text=True, timeout=60, check=False)
    cluster.resume("tablet-0")
    assert "tablet server 0 is registered but does not respond" in done.stdout, done.stderr

    cluster.kill("coordinator")
    expect(drill(cluster).communicate(timeout=60)[1], "but coordinator exited; run `strom cluster start 2 ")
    assert cluster.start().startswith("restarted coordinator\n")


def test_wrong_directory_and_url_are_explained(tmp_path):
    assert "no cluster found in" in drill(types.SimpleNamespace(home=tmp_path)).communicate(timeout=60)[1]
    health = [BINARY, "cluster", "health", "--server", "http://localhost:9123"]
    assert "drop the scheme 'http://'" in subprocess.run(health, capture_output=True, text=True, timeout=60, check=False).stderr


# Each prints the candidates for the line in $LINE, with the script in $SCRIPT. For zsh, which completes only
# in a terminal, a function stands in for the one that would show them.
COMPLETERS = {
    "bash": 'source "$SCRIPT"; read -ra COMP_WORDS <<<"$LINE"; [[ $LINE == *" " ]] && COMP_WORDS+=(""); '
    'COMP_CWORD=$((${#COMP_WORDS[@]} - 1)); _strom; printf "%s\\n" "${COMPREPLY[@]}"',
    "zsh": "compdef() {}; _files() {}; source $SCRIPT; "
    '_describe() { for one in "${(@P)2}"; do [[ $one != $words[CURRENT]* ]] || print -- ${one%%:*}; done }; '
    'words=("${(@s: :)LINE}"); CURRENT=$#words; _strom',
    "fish": 'function strom; end; source $SCRIPT; complete -C "$LINE" | cut -f1',
}


@pytest.mark.parametrize("shell", COMPLETERS)
def test_completion(shell, tmp_path):
    if shutil.which(shell) is None:
        pytest.skip(f"{shell} is not installed")
    script = tmp_path / "script"
    script.write_text(command("completion", shell)[1])

    def candidates(line):
        variables = {"SCRIPT": str(script), "LINE": line, "HOME": str(tmp_path), "PATH": "/usr/bin:/bin"}
        done = subprocess.run(
            [shutil.which(shell), "-c", COMPLETERS[shell]], env=variables, capture_output=True, text=True, check=True
        )
        assert done.stderr == ""
        return sorted(done.stdout.split())

    assert candidates("strom doc") == ["doctor"]
    assert candidates("strom cluster st") == ["start", "status", "stop"]
    assert candidates("strom cluster health --server x --ch") == ["--check"]
    assert candidates("strom table list --output ") == ["json", "table"]
    assert candidates("strom completion ") == ["bash", "fish", "zsh"]
