"""The lake on MinIO has every row exactly once, whichever process is killed or paused at whichever step of a round."""

import contextlib
import itertools
import json
import shutil

import pytest

from cli import scan, strom, write
from harness import poll
from lake import FORMATS, TierWorker, create_lake_table, lake_options
from minio_server import why_no_minio
from restoring import restore, wait_until_green
from s3_gate import Gate
from status_api import health_issues

# The tests await the pause between two rounds. There is none if a round takes half the freshness, and the stand-in is slow.
FRESHNESS = "2s" if why_no_minio() else "200ms"
LAKE_COMMIT = rb"PUT \S*/(snapshot-\d+|v\d+\.metadata\.json)[ ?]"
# The request at which a round is held, and whether the store has executed it by then.
STEPS = {
    "write": (rb"PUT \S*\.parquet[ ?]", False),
    "prepare": (rb"PUT \S*\.offsets[ ?]", True),
    "before commit": (LAKE_COMMIT, False),
    "after commit": (LAKE_COMMIT, True),
    "register": (rb"GET \S*\.offsets[ ?]", False),
}


class Rounds:
    """A log table, its workers, and the rows that it must have."""

    def __init__(self, target, gate, directory, stack):
        self.target, self.gate, self.directory, self.stack = target, gate, directory, stack
        self.ids, self.numbers = [], itertools.count()
        create_lake_table(
            target,
            "t",
            ["id BIGINT"],
            "--bucket-by",
            "id",
            "--buckets",
            "2",
            freshness=FRESHNESS,
            properties={"table.datalake.auto-compaction": "false"},
        )
        self.worker = self.start_worker()
        self.append()
        self.await_lake()

    def start_worker(self):
        options = {key: value for key, value in self.gate.options().items() if key.startswith("s3.")}
        return self.stack.enter_context(TierWorker(self.target, self.directory / f"worker-{next(self.numbers)}.log", options))

    def append(self):
        fresh = list(range(len(self.ids), len(self.ids) + 20))
        write(self.target, "append", "t", [{"id": n} for n in fresh])
        self.ids += fresh

    def held_at(self, step):
        """The worker stands still while the rows are written, so that one round gets them all."""

        def start():
            self.worker.pause()
            self.append()
            self.worker.resume()

        return self.gate.holding(*STEPS[step], start)

    def status(self):
        return json.loads(strom(self.target, "lake", "status", "t", "--output", "json"))["tables"][0]

    def await_lake(self):
        """Also awaits the end of the round: its cleanup commits to an Iceberg table too, which a hold would catch."""

        def caught_up():
            status = self.status()
            return sum(entry["offset"] for entry in status["offsets"]) == len(self.ids) and status["state"] != "tiering"

        poll(caught_up, "the lake has not caught up", 90)

    def store_flags(self):
        return [word for key, value in self.gate.options().items() if key.startswith("s3.") for word in ("-D", f"{key}={value}")]

    def verify(self, case):
        """With no lag, a scan reads only the lake."""
        self.append()
        self.await_lake()
        assert sorted(row["id"] for row in scan(self.target, "t", *self.store_flags())) == self.ids, case

    def await_timeout_of(self, name):
        """Returns when a paused process has lost its metadata session, which is shorter than a heartbeat's timeout."""
        if name == "coordinator":
            before = self.worker.text().count("heartbeat failed")
            poll(lambda: self.worker.text().count("heartbeat failed") > before, "the worker has not noticed the pause", 60)
        else:
            poll(lambda: self.leader() not in (name, None), f"{name} still leads", 60)

    def leader(self):
        try:
            return self.target.leader("fluss.t")[0]
        except ConnectionError:
            return None

    def kill_worker(self, step):
        with self.held_at(step):
            self.worker.kill()
        self.worker = self.start_worker()
        self.verify(f"worker killed at {step}")

    def pause_worker(self, step):
        """Another worker takes the table over and commits, then the first goes on from where it was."""
        with self.held_at(step):
            self.worker.pause()
            successor = self.start_worker()
            self.append()
            self.await_lake()
        self.worker.resume()
        successor.stop()
        self.verify(f"worker paused at {step}")


@pytest.fixture
def make_rounds(minio, tmp_path):
    with Gate(minio) as gate, contextlib.ExitStack() as stack:

        def make(start, lake_format):
            options = {"strom.lake.tiering": "external", "strom.lake.worker-timeout": "1 s"}
            return Rounds(
                start(gate.options() | lake_options(lake_format, minio.root("warehouse")) | options), gate, tmp_path, stack
            )

        yield make


@pytest.mark.parametrize("lake_format", FORMATS)
def test_a_worker_dies_between_the_commits_and_one_is_paused_before_them(make_rounds, make_server, lake_format):
    rounds = make_rounds(lambda options: make_server(options).start(), lake_format)
    rounds.kill_worker("after commit")
    assert "registered an interrupted round's snapshot" in rounds.worker.text()
    rounds.pause_worker("before commit")


@pytest.mark.parametrize("lake_format", [FORMATS[0], pytest.param(FORMATS[1], marks=pytest.mark.full)])
def test_a_restore_does_not_register_an_interrupted_round(make_rounds, make_server, minio, lake_format):
    """Only the lake has that round's rows, so new rows may take their offsets."""
    backup = {"strom.backup.dir": minio.root("backup")}
    rounds = make_rounds(lambda options: make_server(options | backup).start(), lake_format)
    server = rounds.target
    strom(server, "backup", "now")
    with rounds.held_at("after commit"):
        rounds.worker.kill()
        server.kill()
    shutil.rmtree(server.directory / "data")
    assert "strom lake repair fluss.t" in restore(server)["stderr"]
    server.start()
    poll(lambda: "lake_unverified" in health_issues(server.port), "the unregistered commit is not reported", 60)
    strom(server, "lake", "repair", "t", "--yes", *rounds.store_flags())
    rounds.worker = rounds.start_worker()
    rounds.verify("restored")
    wait_until_green(server)


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("lake_format", FORMATS)
def test_each_process_is_killed_and_paused_at_each_step(make_rounds, make_cluster, lake_format):
    rounds = make_rounds(lambda options: make_cluster(options | {"default.replication.factor": "3"}), lake_format)
    cluster = rounds.target
    for step in STEPS:
        rounds.kill_worker(step)
        rounds.pause_worker(step)
        for role in ("coordinator", "leader"):
            name = "coordinator" if role == "coordinator" else cluster.leader("fluss.t")[0]
            with rounds.held_at(step):
                cluster.kill(name)
            cluster.revive(name)
            cluster.wait_until_in_sync()
            rounds.verify(f"{role} killed at {step}")
            name = "coordinator" if role == "coordinator" else cluster.leader("fluss.t")[0]
            with rounds.held_at(step):
                cluster.pause(name)
            rounds.await_timeout_of(name)
            elections = cluster.log("coordinator").count("became active")
            cluster.resume(name)
            if role == "coordinator":
                poll(lambda before=elections: cluster.log("coordinator").count("became active") > before, "no election")
            cluster.wait_until_in_sync()
            rounds.verify(f"{role} paused at {step}")
