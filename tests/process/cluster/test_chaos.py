"""A whole system under seeded faults keeps taking writes, keeps every acknowledged row, and returns to green without an operator.

STROM_SEED selects other faults. The seed fixes their order and victims, but not how they interleave with the writes.
"""

import contextlib
import os
import random
import re

import pytest

import chaos_faults as faults
import chaos_readers as readers
from chaos_cluster import ChaosCluster
from chaos_ingest import Ingest
from chaos_load import Appender, Producer, TransactionalProducer, Upserter
from chaos_schemas import Schemas
from chaos_topics import TypedTopic
from harness import poll
from lake import FORMATS
from machines import Machines
from secured import password
from stores import Store

SEED = int(os.environ.get("STROM_SEED", "1"))
PARTS = 3  # A fault and its recovery take over half a minute, and a job has ten minutes.


class Run(contextlib.ExitStack):
    def __init__(self, directory, minio, seed):
        super().__init__()
        self.directory, self.minio, self.seed = directory, minio, seed
        self.random, self.step, self.extra_tables = random.Random(seed), 0, []

    def start(self, backup_lag, pipelines=True, stalls=False):
        """The writers log in as a user whom only the metadata knows."""
        print(f"STROM_SEED={self.seed}")
        lake_format = FORMATS[self.seed % len(FORMATS)]
        self.lake_reader = self.enter_context(readers.open_lake_reader(lake_format))
        (self.directory / "store").mkdir()
        self.store = self.enter_context(Store(self.directory / "store"))
        options = {"strom.backup.max-lag": backup_lag}
        self.cluster = self.enter_context(ChaosCluster(self.directory, self.store, self.minio, lake_format, options))
        if stalls:
            machines = [[tablet] for tablet in self.cluster.tablets]
            machines[0].append(self.cluster.coordinator)
            self.machines = self.enter_context(Machines(self.directory, machines, self.minio.port, self.store.port))
        self.schemas = Schemas(self.cluster)
        self.cluster.start_missing()
        self.cluster.await_green()
        admin, secret = self.cluster.admin, self.directory / "password"
        secret.write_text(password("writer"))
        admin.strom("user", "create", "writer", "--new-password-file", secret)
        admin.grant("writer", "write,read", "--database", "fluss")
        admin.grant("writer", "read", "--group", "*")  # librdkafka looks for a coordinator even if it never joins.
        admin.grant("writer", "write", "--transactional-id", "*")
        user, storages = self.cluster.user("writer"), ("replicated", "object")
        self.table_writers = [kind(user, self.seed, storage) for kind in (Appender, Upserter) for storage in storages]
        producers = [kind(self.cluster, self.seed, storage) for kind in (Producer, TransactionalProducer) for storage in storages]
        self.writers = [*self.table_writers, *producers]
        self.replicated = [writer for writer in self.writers if writer.storage == "replicated"]
        for writer in self.writers:
            writer.create(admin)
            writer.start()
            self.callback(writer.close)
        self.typed = TypedTopic(self.cluster) if pipelines else None
        self.pipelines = [self.typed, self.enter_context(Ingest()).start(self.cluster, self.seed)] if pipelines else []
        admin.strom("backup", "now")
        self.await_writes()

    def await_writes(self, writers=None):
        for writer, before in [(writer, writer.acknowledged) for writer in writers or self.writers]:
            writer.await_progress(before)

    @contextlib.contextmanager
    def writers_paused(self, writers):
        with contextlib.ExitStack() as turns:
            for writer in writers:
                turns.enter_context(writer.turn)
            yield

    def inject(self, fault):
        self.step += 1
        print(f"step {self.step}: {fault.__name__}", flush=True)
        self.schemas.register()
        if self.typed:
            self.typed.produce()
        fault(self)
        self.cluster.start_missing()
        self.await_writes()
        for pipeline in self.pipelines:
            pipeline.recover()
        self.cluster.await_green()

    def verify(self):
        cluster = self.cluster
        self.schemas.verify()
        for pipeline in self.pipelines:
            pipeline.verify()
        with self.writers_paused(self.writers):
            for writer in self.writers:
                scanned = readers.scan(cluster, writer)
                writer.check(scanned)
                assert readers.sql(cluster, writer) == scanned
                if isinstance(writer, Upserter):
                    assert readers.lookup(cluster, writer) == scanned
                cluster.retry("lake", "sync", writer.table)
                if isinstance(writer, Producer):
                    assert readers.consume(cluster, writer) == readers.sql(cluster, writer) == scanned
                    continue
                with faults.paused(cluster.worker.process):
                    assert readers.lake(cluster, writer, self.lake_reader) == scanned
            cluster.await_health(lambda issues: not issues, "health is not green while the writers pause")
        assert set(re.findall(r"extra\d+", cluster.admin.strom("table", "list"))) == set(self.extra_tables)
        for table in self.extra_tables:
            assert [row["v"] for row in cluster.admin.rows("scan", table)] == [table]
        cluster.await_green()


@pytest.mark.timeout(900)
@pytest.mark.parametrize("pipelines", [False, pytest.param(True, marks=pytest.mark.full)])
def test_a_few_faults_lose_nothing_and_a_planted_loss_is_found(tmp_path, minio, pipelines):
    with Run(tmp_path, minio, SEED) as run:
        run.start(backup_lag="1h", pipelines=pipelines)
        for fault in run.random.sample([faults.wipe_disk, faults.exchange_addresses, faults.change_tables], 3):
            run.inject(fault)
        run.inject(faults.break_connections)
        for operation in faults.UNDOING if pipelines else [faults.drop_and_undrop]:
            run.inject(operation)
        run.inject(faults.lose_metadata_while_degraded)
        run.verify()

        for writer in run.writers:
            writer.close()
        for pipeline in run.pipelines:
            pipeline.drop()
        plant_loss(run)
        for writer in run.writers:
            loss = pytest.raises(AssertionError, match="acknowledged rows are lost")
            with loss if writer in run.replicated else contextlib.nullcontext():
                writer.check(readers.scan(run.cluster, writer))


def plant_loss(run):
    """Loses the disks while neither the remote log nor the lake has the last rows. Only diskless tables survive that."""
    cluster = run.cluster
    cluster.kill_all()
    for role in cluster.roles:
        role.with_options({"kv.snapshot.interval": "1h", "log.segment.file-size": "10mb"})
    cluster.start(*cluster.roles)
    cluster.retry("backup", "now")
    for writer in run.writers:
        wanted = writer.acknowledged + 3
        poll(lambda writer=writer, wanted=wanted: writer.write_batch() or writer.acknowledged >= wanted, "writes fail", 120)
    faults.restore_without_disks(cluster)
    cluster.await_green()


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("seed", range(SEED, SEED + 4))
@pytest.mark.parametrize("part", range(PARTS))
def test_every_fault_loses_nothing(tmp_path, minio, part, seed):
    """The parts of a seed inject every fault twice between them."""
    with Run(tmp_path, minio, seed) as run:
        run.start(backup_lag="3s")
        order = run.random.sample(faults.ALL * 2, 2 * len(faults.ALL))
        for fault in order[part * len(order) // PARTS:(part + 1) * len(order) // PARTS]:
            run.inject(fault)
            if run.random.random() < 0.25:
                run.verify()
        run.verify()


@pytest.mark.full
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("seed", range(SEED, SEED + 2))
def test_writes_continue_beside_stalled_servers(tmp_path, minio, seed):
    with Run(tmp_path, minio, seed) as run:
        run.start(backup_lag="3s", pipelines=seed % 2 == 0, stalls=True)
        chosen = faults.STALLS + run.random.sample(faults.ALL, 2)
        for fault in run.random.sample(chosen, len(chosen)):
            run.inject(fault)
        run.verify()
