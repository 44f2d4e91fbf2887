"""Checks that a pipeline mirrors the Workload of ingest_model.py while processes fail and the source's tables change."""

import collections
import concurrent.futures
import contextlib
import json
import signal
import time

import cli
import sql
from iceberg_readers import Reader
from ingest_fixtures import INGEST_OPTIONS, LIMIT_S, Pipeline
from ingest_model import IDS, REGIONS, SEED, UNTOUCHED, Workload, assert_same
from lake import lake_options, table_location


class ModelRun:
    def __init__(self, cluster, workload, warehouse):
        self.cluster, self.workload, self.warehouse = cluster, workload, warehouse
        self.pipeline = Pipeline(cluster, "model")

    def kill_worker(self):
        self.pipeline.signal_worker(signal.SIGKILL)

    def kill_leader(self):
        name, _ = self.cluster.leader("model.t0")
        self.cluster.kill(name)
        self.workload.transact(5)
        self.cluster.revive(name)
        self.cluster.wait_until_in_sync(LIMIT_S)

    def kill_source(self):
        self.workload.dialect.crash()
        self.workload.reconnect()

    def orphan_worker(self):
        """A frozen worker outlives its coordinator, and wakes up after its successor has written."""
        with self.pipeline.frozen_worker():
            self.workload.transact(5)
            self.cluster.kill("coordinator")
            self.cluster.revive("coordinator")
            self.cluster.wait_until_in_sync(LIMIT_S)
            self.workload.transact(5)
            self.pipeline.sync()

    def resync_table(self):
        table = self.workload.chance.choice(self.workload.tables[:3])
        table.had_gap = True
        self.pipeline.run("resync", table.name)

    def add_table(self):
        self.workload.add_table(["id"], self.workload.chance.sample(self.workload.dialect.types, 3))

    def inject(self, faults):
        for fault in faults:
            print(time.strftime("%T"), fault.__name__, flush=True)
            self.workload.transact(8)
            self.workload.change_schema()
            self.workload.transact(8)
            fault()
        self.workload.transact(8)

    def verify(self, lake_reader=None):
        self.pipeline.sync()
        for table in self.workload.tables:
            name, expected = f"model.{table.name}", self.workload.rows(table)
            assert_same(f"SQL of {name}", table.by_key(sql.rows(self.cluster, f"SELECT * FROM {name}")), expected)
            self.verify_lookups(table, expected)
            self.verify_changelog(table)
            if lake_reader:
                cli.strom(self.cluster, "lake", "sync", name)
                location = table_location("iceberg", self.warehouse, table.name, "model")
                assert_same(f"lake of {name}", table.by_key(lake_reader.read(location)), expected)

    def verify_lookups(self, table, expected):
        """A missing key makes the command fail, after it has printed the others."""
        keys = {(region, id_)[-len(table.key) :] for region in REGIONS for id_ in range(IDS)}
        done = cli.run(
            self.cluster, "lookup", f"model.{table.name}", *(",".join(map(str, key)) for key in keys), "--output", "json"
        )
        found = table.by_key([json.loads(line) for line in done.stdout.split("\n") if line])
        assert_same(f"lookup in {table.name}", found, {key: expected[key] for key in keys & expected.keys()})

    def verify_changelog(self, table):
        found = collections.defaultdict(list)
        query = f'SELECT {", ".join(table.key)}, _change_type, version FROM model."{table.name}$changelog"'
        for row in sql.rows(self.cluster, f"{query} WHERE id BETWEEN 0 AND {UNTOUCHED[-1]} ORDER BY _log_offset"):
            found[table.key_of(row)].append((row["_change_type"], row["version"]))
        table.check_changelog(found)

    def transact_until(self, is_done):
        self.pipeline.wait_for(lambda status: self.workload.transact(1) or is_done(status["tables"]))

    def catch_up(self, fault=None):
        """Commits transactions until the earlier events are repaired. The fault strikes during a pass, if it finds one."""
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            synced = pool.submit(self.pipeline.sync)
            if fault:
                self.transact_until(lambda tables: synced.done() or any(table.get("pass") for table in tables))
                fault()
            while concurrent.futures.wait([synced], 0.1).not_done:
                self.workload.transact(1)
            synced.result()

    def freeze_worker(self):
        with self.pipeline.frozen_worker():
            self.workload.transact(10)

    @contextlib.contextmanager
    def paused(self):
        self.pipeline.pause()
        yield
        self.pipeline.run("resume")

    def undergo(self, events):
        """The worker sees the events as they happen, or all at once afterwards. A fault then interrupts their repair."""
        chance = self.workload.chance
        absence = chance.choice([contextlib.nullcontext, contextlib.nullcontext, self.pipeline.frozen_worker, self.paused])
        fault = chance.choice([*[self.kill_worker, self.freeze_worker] * 3, self.kill_leader, self.orphan_worker])
        print(time.strftime("%T"), absence.__name__, *(event.__name__ for event in events), fault.__name__, flush=True)
        with absence():
            for event in events:
                self.workload.transact(3)
                event()
            self.workload.transact(3)
        self.catch_up(fault)


@contextlib.contextmanager
def started_run(make_cluster, directory, dialect, seed, large_rows):
    """Gives the block a ModelRun whose pipeline has just been created, and a reader of its lake."""
    print(f"STROM_SEED={seed}")
    options = {"default.replication.factor": 2, "strom.lake.tiering": "builtin", "strom.shards": 1, "strom.ingest.memory": "1mb"}
    options["strom.ingest.checkpoint-interval"] = "1s"  # so that there is something to replay
    cluster = make_cluster(INGEST_OPTIONS | options | lake_options("iceberg", directory / "lake"), servers=2)
    with contextlib.closing(Workload(dialect, seed)) as workload, Reader("pyiceberg") as lake_reader:
        workload.add_large_table(large_rows)
        workload.transact(20)
        run = ModelRun(cluster, workload, directory / "lake")
        lake = ["--set", "table.datalake.enabled=true", "--set", "table.datalake.freshness=1h"]
        run.pipeline.create(*dialect.arguments, "--buckets", 3, *lake)
        yield run, lake_reader
        run.pipeline.run("drop")


def run_model(make_cluster, directory, dialect, seed=SEED, rounds=0, large_rows=5000):
    """Kills the worker during the copy, and then the worker, a leader and the source. Each of `rounds` adds every fault."""
    with started_run(make_cluster, directory, dialect, seed, large_rows) as (run, lake_reader):
        run.transact_until(lambda tables: any(table["state"] != "waiting" for table in tables))
        kills = [run.kill_worker, run.kill_source, run.kill_leader]
        run.kill_worker()
        run.inject(kills if rounds else [])
        run.verify()
        run.inject(kills)
        run.verify(lake_reader)
        for _ in range(rounds):
            faults = [*kills, run.orphan_worker, run.resync_table, run.add_table]
            run.inject(run.workload.chance.sample(faults, len(faults)))
            run.verify(lake_reader)


def run_events(make_cluster, directory, dialect, make_events, seed=SEED):
    """Runs each of the Events of ingest_events.py once, in a random order and up to three at a time."""
    with started_run(make_cluster, directory, dialect, seed, large_rows=5000) as (run, lake_reader):
        # Lookups go on while the coordinator is down.
        run.cluster.bootstrap_ports = [run.cluster.port_of(name) for name in ("coordinator", *run.cluster.tablet_servers())]
        events, chance = make_events(run), run.workload.chance
        run.verify()
        pending = chance.sample(events.ordinary(), len(events.ordinary()))
        groups = [[event] for event in events.solitary()]
        while pending:
            groups.append([pending.pop() for _ in range(min(len(pending), chance.randint(1, 3)))])
        with run.pipeline.looking_up("t0", UNTOUCHED, pause_s=1):
            for group in chance.sample(groups, len(groups)):
                if group[0] in events.solitary():
                    print(time.strftime("%T"), group[0].__name__, flush=True)
                    group[0]()
                    run.catch_up(run.kill_worker)
                else:
                    run.undergo(group)
                run.verify()
                events.verify()
        run.verify(lake_reader)
        assert run.pipeline.run("verify", "--full-speed")["equal"]
