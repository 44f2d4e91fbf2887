"""Health, traffic, rebalance and configuration."""

import re
import signal

import pytest
from playwright.sync_api import expect

import shop
from cli import strom, write
from harness import poll
from locators import column, fact, health, link, region, rows, visit


def test_the_charts_show_writes(page, cluster):
    shop.run(cluster, "table create shop.load --column 'n INT' --buckets 1")
    visit(page, cluster)
    expect(rows(page, "Tablet servers").first).to_contain_text(re.compile(r"\d+%[\d.]+ \wiB of"))

    def shows_a_write():
        write(cluster, "append", "shop.load", [{"n": 1}])
        return re.search(r"p99 [\d.]+ m?s", region(page, "Write latency").inner_text())

    poll(shows_a_write, "the chart has no write latency")
    for chart in ("Throughput", "Rows", "Write latency"):
        expect(region(page, chart).locator("canvas")).to_be_visible()


def test_the_configuration_hides_secrets(page, cluster):
    visit(page, cluster, "config?changed=true")
    expect(rows(page, "Options").filter(has_text="log.segment.file-size").first).to_contain_text("4kb")
    assert shop.SECRET not in page.content()
    page.get_by_label("Search options").fill("s3.secret-key")
    expect(column(page, "Options", 2)).to_have_text(["******"])
    page.get_by_label("Search options").fill("tablet-server.id")
    page.get_by_role("combobox", name="Server").select_option("Tablet server 2")
    expect(column(page, "Options", 2)).to_have_text([re.compile("^2")])


def test_a_killed_server_appears_and_recovers(page, cluster):
    visit(page, cluster)
    states = column(page, "Tablet servers", 2)
    expect(states).to_have_text(["Up", "Up", "Up"])
    expect(health(page)).to_have_text("Healthy")

    cluster.kill("tablet-1")
    expect(states).to_have_text(["Up", "Down", "Up"])
    expect(health(page)).to_have_text("Degraded")
    expect(fact(page, "Servers up")).to_have_text("2 of 3")
    expect(page.get_by_role("main").get_by_role("status").first).to_contain_text(re.compile(r"server 1\b"))
    expect(region(page, "Doctor's findings")).to_contain_text(re.compile(r"server 1\b"))
    link(page, "Tables").click()
    events = rows(page, "Tables").filter(has=link(page, "shop.events")).get_by_role("cell")
    expect(events.nth(2)).to_have_text("Under-replicated")
    expect(events.nth(3)).to_have_text("2")  # rows
    link(page, "Overview").click()
    region(page, "Affected buckets").get_by_role("link", name="shop.events").click()
    expect(column(page, "Buckets", 2)).to_have_text(["Under-replicated"])
    expect(column(page, "Buckets", 5)).to_have_text(re.compile(r"^(02|20)$"))  # the ISR
    link(page, "Data").click()
    expect(rows(page, "Records")).to_have_count(2)
    link(page, "Overview").click()

    cluster.revive("tablet-1")
    expect(states).to_have_text(["Up", "Up", "Up"])
    expect(health(page)).to_have_text("Healthy")
    expect(region(page, "Affected buckets")).to_have_count(0)


def test_a_primary_key_table_shows_its_standby(page, cluster):
    strom(cluster, "table", "create", "keyed", "--column", "id INT", "--primary-key", "id", "--set", "table.replication.factor=3")
    visit(page, cluster)
    link(page, "Tables").click()
    link(page, "fluss.keyed").click()
    link(page, "Buckets").click()
    leader, standby = column(page, "Buckets", 3), column(page, "Buckets", 6)
    expect(page.get_by_role("columnheader", name="Standby")).to_be_visible()
    expect(standby).to_have_text([re.compile(r"^[012]$")])
    assert standby.inner_text() != leader.inner_text()
    strom(cluster, "table", "drop", "keyed")


def test_a_hung_server_makes_the_state_stale(page, make_server):
    server = make_server()
    visit(page, server)
    expect(health(page)).to_have_text("Healthy")
    server.process.send_signal(signal.SIGSTOP)
    try:
        expect(health(page)).to_have_text("Stale")
        expect(page.get_by_role("main")).to_contain_text(re.compile(r"The last update from \S+ is \d+ s old"))
        expect(page.get_by_role("main")).to_contain_text("Last known health was green")
    finally:
        server.process.send_signal(signal.SIGCONT)
    expect(health(page)).to_have_text("Healthy")


def test_a_rebalance_shows_its_moves(page, cluster):
    cluster.end("tablet-2")  # it returns without leaders
    cluster.revive("tablet-2")
    cluster.wait_until_in_sync()
    shop.run(cluster, "cluster rebalance")
    visit(page, cluster, "rebalance")
    expect(region(page, "Progress")).to_contain_text(re.compile(r"Completed([1-9]\d*) of \1 moves completed"))
    expect(rows(page, "Bucket moves").first).to_contain_text("shop.")


@pytest.mark.full
def test_a_tablet_server_reports_a_missing_coordinator(page, cluster):
    visit(page, cluster, name="tablet-0")
    expect(health(page)).to_have_text("Healthy")
    cluster.kill("coordinator")
    expect(region(page, "Tablet servers")).to_contain_text("No active coordinator")
    expect(health(page)).to_have_text("Critical")
    visit(page, cluster, "tables/shop/events", name="tablet-0")
    expect(page.get_by_role("main")).to_contain_text("No coordinator is reachable")
    cluster.revive("coordinator")
    expect(health(page)).to_have_text("Healthy")
