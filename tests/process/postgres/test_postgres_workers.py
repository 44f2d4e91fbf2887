"""Spare workers answer catalog queries while reports occupy the others, and idle workers have a limit of their own."""

import os
import re

import pytest

import postgres_programs as programs
import secured
from harness import poll
from http_api import http_port
from port_site import ENDLESS, PortSite
from postgres_port import LISTEN, connect, port_of, query
from query_workers import workers
from server import read_page
from twin_shops import Shop

OPTIONS = {"strom.sql.max-workers": 1, "strom.sql.queue.timeout": "5min", "strom.sql.spool-size": "4mb"}


def gauges(site):
    page = read_page(http_port(site.server.text), "metrics")
    return [float(re.search(rf"^strom_sql_{name}_statements (\S+)$", page, re.M)[1]) for name in ("running", "queued")]


def await_gauges(site, running, queued):
    poll(lambda: gauges(site) == [running, queued], f"expected {running} running and {queued} queued statements", limit_s=60)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with PortSite(tmp_path_factory.mktemp("server"), OPTIONS) as made:
        yield made


@pytest.fixture
def report(site):
    """Yields a client whose statement occupies the only worker."""
    with site.raw() as client:
        client.send(query(ENDLESS))
        await_gauges(site, running=1, queued=0)
        yield client
    await_gauges(site, running=0, queued=0)


def test_a_new_client_reads_the_catalog_while_every_worker_is_busy(site, report):
    with site.raw() as waiting, site.connect() as connection:
        waiting.send(query("SELECT count(*) FROM items"))
        await_gauges(site, running=1, queued=1)
        assert "shop,items,table,strom" in Shop(site.port).output([*programs.PSQL, "--csv", r"--command=\dt"])
        assert "id,bigint,,not null" in Shop(site.port).output([*programs.PSQL, "--csv", r"--command=\d items"])
        assert connection.execute("SELECT typarray FROM pg_type WHERE typname = %s", ["int4"]).fetchall() == [(1007,)]
        assert connection.execute("SELECT count(*) FROM information_schema.columns").fetchall() == [(2,)]
        assert connection.execute("SELECT 1 + 1").fetchall() == [(2,)]
        assert connection.execute("SELECT name FROM items WHERE id = 1").fetchall() == [("tea",)]
        assert gauges(site) == [1, 1]
        report.cancel()
        assert waiting.exchange()[1:] == ["D [b'3']", "C SELECT 1", "Z I"]


@pytest.mark.parametrize(
    ("sql", "rows"),
    [
        ("SELECT len(list(range)) FROM range(6000000) WHERE 'pg_class'::regclass > 0", [[b"6000000"]]),
        (
            "SELECT range, repeat('x', 1000) FROM range(5000) WHERE 'pg_class'::regclass > 0",
            [[b"%d" % n, b"x" * 1000] for n in range(5000)],
        ),
    ],
    ids=["memory", "result"],
)
def test_a_statement_that_is_too_large_for_a_spare_worker_waits_for_its_whole_result(site, report, sql, rows):
    """The name of a catalog relation sends the statement to a spare worker first."""
    with site.raw() as client:
        client.send(query(sql))
        await_gauges(site, running=1, queued=1)
        report.cancel()
        assert client.exchange()[1:] == [*(f"D {row}" for row in rows), f"C SELECT {len(rows)}", "Z I"]


def test_a_slow_statement_leaves_its_spare_worker_and_can_be_cancelled_in_both_places(site, report):
    with site.raw() as client:
        for running, queued in ((2, 0), (1, 1)):
            client.send(query(f"{ENDLESS} AND 'pg_class'::regclass > 0"))
            await_gauges(site, running, queued)
            client.cancel()
            assert client.exchange()[-2:] == ["E ERROR 57014", "Z I"]
            await_gauges(site, running=1, queued=0)


def test_cancelling_an_export_frees_its_worker_although_the_client_does_not_read(site):
    with site.raw() as client, site.connect() as operator:
        client.send(query("COPY (SELECT i, repeat('x', 200) FROM generate_series(1, 2000000000) i) TO STDOUT"))
        await_gauges(site, running=1, queued=0)
        cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE query LIKE 'COPY%'"
        assert operator.execute(cancel).fetchall() == [(True,)]
        await_gauges(site, running=0, queued=0)


def test_a_worker_has_the_priority_of_the_server(site):
    with site.connect() as connection:
        connection.execute("SELECT count(*) FROM items")
    server = site.server.process.pid
    assert {os.getpriority(os.PRIO_PROCESS, pid) for pid in workers(server)} == {os.getpriority(os.PRIO_PROCESS, server)}


def test_users_who_take_turns_keep_their_workers_up_to_the_idle_limit(make_server):
    limits = {"strom.sql.max-workers": 1, "strom.sql.max-idle-workers": 3, "strom.sql.worker-idle-timeout": "1h"}
    server = secured.start(make_server(secured.SECURED | LISTEN | limits))

    def workers_after_query(user):
        with connect(port_of(server.text()), "fluss", user, password=secured.password(user)) as connection:
            assert connection.execute("SELECT count(*) FROM range(3)").fetchall() == [(3,)]
        return workers(server.process.pid)

    users = ["alice", "bob", "carol"]
    first, _, kept = map(workers_after_query, users)
    assert len(kept) == 3
    assert [workers_after_query(user) for user in users] == [kept] * 3
    after = workers_after_query("dave")
    assert len(after) == 3 and kept - after == first
