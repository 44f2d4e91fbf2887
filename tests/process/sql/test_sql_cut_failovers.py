"""Cuts in a cluster that loses servers: statements stay consistent, and a transaction keeps its rows or fails."""

import concurrent.futures
import contextlib
import itertools
import re
import shutil
import types

import psycopg
import pytest

from cut_tables import DIFFERENCES, Interfaces, make_table, readings, writer
from harness import poll
from http_api import ANY_PORT, Api
from key_interfaces import connect, flight_client
from lake import TierWorker, lake_options, sync
from lost_logs import KEYED, create, fill, refusal, run_remedy

LISTENERS = ANY_PORT | {"strom.postgres.listen": "127.0.0.1:0", "strom.http.writes": "true"}


def connect_to_coordinator(cluster):
    pattern = r"serving PostgreSQL clients at (\S+)"
    poll(lambda: re.search(pattern, cluster.log("coordinator")), "the port does not listen")
    address = re.findall(pattern, cluster.log("coordinator"))[-1]
    return connect(types.SimpleNamespace(options={"strom.postgres.listen": address}))


@pytest.mark.full
@pytest.mark.parametrize(("kind", "lake_format"), [("keys", "paimon"), ("lake keys", "paimon"), ("lake log", "iceberg")])
def test_statements_stay_consistent_through_tiering_rounds_and_failovers(make_cluster, tmp_path, kind, lake_format):
    cluster = make_cluster(LISTENERS | {"default.replication.factor": "3"} | lake_options(lake_format, tmp_path / "lake"))
    api = Api(cluster, "coordinator")
    with contextlib.ExitStack() as stack:
        stack.enter_context(TierWorker(cluster, tmp_path / "tier.log"))
        table = make_table(cluster, kind, freshness="1s")
        port, transaction = (stack.enter_context(connect_to_coordinator(cluster)) for _ in range(2))
        site = Interfaces(cluster, api, port, stack.enter_context(flight_client(cluster))[1])
        texts = [f"SELECT ({one.format(t=table)})::BIGINT AS n" for one in DIFFERENCES]
        stack.enter_context(writer(api, table, kind))
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(6))

        def run_beside(action):
            """Every interface runs every query at least once, and goes on until the action has ended."""
            acting = pool.submit(action)

            def read(run):
                queries = itertools.chain(texts, itertools.takewhile(lambda _: not acting.done(), itertools.cycle(texts)))
                return [(run.__name__, text, outcome) for text in queries if (outcome := run(text)) != [(0,)]]

            others = list(itertools.chain(*pool.map(read, site)))
            acting.result()
            return others

        def fail_over(name):
            cluster.kill(name)
            poll(lambda: cluster.serves(f"fluss.{table}"), "the table has no new leaders", 60)
            cluster.revive(name)
            cluster.wait_until_in_sync(120)

        transaction.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        first = readings(transaction, table)
        for bucket in (0, 1):
            assert run_beside(lambda: "lake" in kind and sync(cluster, table)) == []
            others = run_beside(lambda bucket=bucket: fail_over(cluster.leader(f"fluss.{table}", bucket)[0]))
            # A KV scan ends with its leader, so it may fail.
            assert [one for one in others if not isinstance(one[2], str) or kind == "lake log"] == []
            assert readings(transaction, table) == first != readings(port, table)
        assert run_beside(lambda: None) == []


@pytest.mark.parametrize("layout", [pytest.param((), marks=pytest.mark.full), KEYED], ids=["log", "keys"])
def test_an_accepted_loss_ends_a_transaction_although_its_offsets_exist_again(make_cluster, layout):
    cluster, command = make_cluster(LISTENERS, servers=1), "upsert" if layout else "append"
    create(cluster, "t", *layout)
    fill(cluster, "t", 0, 20, command)
    with connect_to_coordinator(cluster) as port:
        port.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        assert port.execute("SELECT sum(k) FROM t").fetchall() == [(190,)]
        cluster.end("tablet-0")
        shutil.rmtree(*cluster.home.glob("tablet-0/data/fluss/t-*"))
        cluster.revive("tablet-0")
        run_remedy(cluster, refusal(cluster))
        fill(cluster, "t", 100, 140, command, batches=2)
        with pytest.raises(psycopg.errors.SerializationFailure, match="its log has lost records"):
            port.execute("SELECT sum(k) FROM t")
        port.execute("ROLLBACK AND CHAIN")
        assert port.execute("SELECT min(k), count(*) FROM t").fetchall() == [(100, 40)]
