"""While one of three machines is half broken, Strom's and Kafka's clients write to all buckets, and lose no row.

The simulator checks the time limits, shared faults and the backoff.
"""

import contextlib

import pytest

from chaos_faults import paused
from cli import run, scan, strom, write
from harness import poll
from stall_site import LIMIT_S, TABLES, StallSite
from stores import SESSION_TIMEOUT

pytestmark = pytest.mark.timeout(400)


@pytest.fixture
def make_site(diskless_site):
    with contextlib.ExitStack() as stack:
        yield lambda options=None: stack.enter_context(StallSite(diskless_site, options or {})).open()


def full(*values):
    return pytest.param(*values, marks=pytest.mark.full)


@pytest.mark.parametrize(
    ("fault", "victim", "min_isr", "reason"),
    [
        ("hanging_disk", 1, 2, "completes no writes"),
        full("hanging_disk", 0, 1, "completes no writes"),
        full("full_disk", 0, 2, "above the write limit"),
        full("no_object_store", 2, 2, "cannot write to object storage"),
        full("no_coordinator_link", 1, 2, "does not answer the coordinator"),
        full("firewall", 0, 2, "does not answer other tablet servers"),
        full("firewall", 2, 1, "does not answer"),
    ],
)
def test_healthy_servers_take_over(make_site, fault, victim, min_isr, reason):
    site = make_site({"log.replica.min-in-sync-replicas-number": min_isr})
    kept = [table for table in TABLES if fault == "no_object_store" and table.endswith("replicated")]
    with getattr(site.machines, fault)(victim):
        if fault == "full_disk":
            site.await_issue("disk_full")
        site.write_round()
        site.await_issue("server_stalled", reason)
        assert f"tablet server {victim} is stalled" in site.issues()["server_stalled"]
        assert site.tables_led_by(victim) == kept
        if fault == "no_coordinator_link":
            poll(lambda: site.readiness(victim) == 503, "the deposed server is ready", LIMIT_S, 0.2)
        site.write_round()
        site.check_rows()
    site.await_issue("server_stalled", "has recovered")
    site.write_round()
    site.check_rows()


@pytest.mark.full
def test_buffered_appends_do_not_hide_a_hanging_fsync(make_site):
    site = make_site()

    def is_reported_under_writes():
        site.write_round()
        return "no fsync completes" in site.issues().get("server_stalled", "")

    with site.machines.hanging_fsync(1):
        poll(is_reported_under_writes, "the server counts as healthy", LIMIT_S, 0.1)
        site.write_round()
        assert site.tables_led_by(1) == []
    site.check_rows()


@pytest.mark.full
def test_a_repaired_server_leads_again_without_an_operator(make_site):
    site = make_site()
    with site.machines.hanging_disk(2):
        site.write_round()
        assert site.tables_led_by(2) == []
    poll(lambda: site.tables_led_by(2) == TABLES and not site.issues(), "the server does not return", 2 * LIMIT_S, 1)
    site.write_round()
    site.check_rows()


@pytest.mark.full
@pytest.mark.parametrize("tablet_server", ["runs", "stops"])
def test_a_coordinator_without_the_object_store_resigns(make_site, tablet_server):
    site = make_site()
    with site.machines.no_object_store(0):
        if tablet_server == "stops":
            site.tablets[0].process.terminate()
        site.write_round()
        if tablet_server == "stops":  # Otherwise it keeps its replicated buckets, which it cannot upload.
            strom(site, "backup", "now")
        site.check_rows()
        assert site.coordinator.process.poll() is None
        assert f":{site.coordinator.port}" not in strom(site, "cluster", "status")


@pytest.mark.full
def test_a_deposed_coordinator_does_not_keep_its_neighbor_ready(make_site):
    site = make_site({SESSION_TIMEOUT: "6s"})
    with site.machines.partition(0):
        site.await_issue("server_missing", machine=1)
        poll(lambda: [site.readiness(one) for one in range(3)] == [503, 200, 200], "/ready is wrong", 30, 0.5)
        site.write_round()
    poll(lambda: site.readiness(0) == 200, "the server does not return", LIMIT_S, 0.5)
    site.write_round()
    site.check_rows()


@pytest.mark.full
def test_client_that_connects_to_a_frozen_leader_follows_the_failover(make_site):
    site = make_site({SESSION_TIMEOUT: "5min", "strom.stall.timeout": "5s"})
    with paused(site.tablets[1].process):
        write(site, "upsert", "keyed_replicated", [{"k": -key} for key in range(1, 31)])
        assert "tablet server 1 is stalled" in run(site, "doctor").stdout
    assert sorted(row["k"] for row in scan(site, "keyed_replicated")) == list(range(-30, site.rows))
