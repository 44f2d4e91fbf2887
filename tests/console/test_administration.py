"""Permissions, users, ACLs, clients, the doctor's findings and rebalancing on a secured cluster."""

import re
import subprocess

import pytest
from playwright.sync_api import expect

from locators import button, cell, dialog, link, region, rows, visit
from office import OWNER, READER, expect_refusal, expect_unavailable, fill, submit
from secured import User, password
from server import BINARY

PERMISSIONS = {
    "tables": {"Create database": "CREATE", "Create table": "CREATE", "Load file": "CREATE"},
    "ingest": {"Create pipeline": "ALL"},
    "security": {"Create user": "ALL", f"Drop {OWNER}": "ALL"},
    "rebalance": {"Start rebalance": "WRITE"},
    "tables/fluss/plain/storage": {"Enable lake": "ALTER", "Add row": "WRITE", "Load file": "WRITE", "Drop table": "DROP"},
    "tables/fluss/guarded/schema": {"Add column": "ALTER", "Edit column v": "ALTER", "Drop column v": "ALTER"},
    "tables/fluss/guarded/partitions": {"Rescale": "ALTER", "Create partition": "WRITE", "Drop partition eu": "WRITE"},
    "tables/fluss/guarded/storage": {"Sync now": "WRITE"},
    "tables/fluss/guarded/options": {"Edit table.log.ttl": "ALTER", "Add property": "ALTER"},
}


def test_each_action_names_the_permission_that_a_reader_lacks(page, office):
    keys = ["--primary-key", "p,k", "--partition-by", "p", "--set", "table.datalake.enabled=true"]
    office.create("guarded", "p STRING, k INT, v INT", *keys, rows=[{"p": "eu", "k": 1, "v": 1}])
    office.create("plain", "n INT")
    forbidden = []
    page.on("response", lambda response: response.status == 403 and forbidden.append(response.url))
    for path, actions in PERMISSIONS.items():
        office.visit(page, path, READER)
        for action, operation in actions.items():
            expect_unavailable(page, action, f"You need the {operation} permission")
    link(page, "Data").click()
    button(page, "Show row").click()
    for action in ("Edit", "Delete"):
        expect_unavailable(page, action, "WRITE permission on the table fluss.guarded")
    assert not forbidden


@pytest.mark.full
def test_a_permission_that_is_revoked_while_the_form_is_open(page, office):
    office.create("inbox", "n INT")
    office.owner.grant(READER, "drop", "--table", "fluss.inbox")
    office.visit(page, "tables/fluss/inbox", READER)
    button(page, "Drop table").click()
    office.owner.revoke(READER, "drop", "--table", "fluss.inbox")
    page.get_by_label("to confirm").fill("fluss.inbox")
    expect_refusal(page, "DROP")
    assert "inbox" in office.tables()


def test_a_read_only_server_names_its_option(page, cluster):
    visit(page, cluster, "tables/shop/events")
    expect_unavailable(page, "Add row", "strom.http.writes=true")


def test_findings_users_acls_and_clients_are_listed(page, office):
    office.create("fragile", "n INT", rows=[{"n": 1}])
    office.visit(page, "")
    expect(region(page, "Doctor's findings").get_by_role("listitem").filter(has_text="fluss.").first).to_contain_text("replica")
    link(page, "Security").click()
    expect(rows(page, "Users").filter(has_text="admin")).to_contain_text("Super user")
    expect(cell(page, READER)).to_be_visible()
    link(page, "ACLs").click()
    expect(rows(page, "ACLs").filter(has_text=OWNER).get_by_role("cell")).to_contain_text([f"User:{OWNER}", "ALL", "Cluster"])
    command = [BINARY, "scan", "fragile", "--follow", "--output", "json"]
    with subprocess.Popen(command, env=office.owner.environment, stdout=subprocess.PIPE) as reader:
        try:
            assert reader.stdout.readline()
            link(page, "Clients").click()
            expect(rows(page, "Clients").filter(has_text=OWNER).first).to_contain_text("Fluss")
        finally:
            reader.kill()


def test_a_rebalance_is_started(page, office):
    office.visit(page, "rebalance")
    button(page, "Start rebalance").click()
    submit(page, "Started a rebalance")
    expect(region(page, "Progress")).to_contain_text(re.compile(r"Completed(\d+) of \1 moves"))


@pytest.mark.full
def test_a_rebalance_is_stopped(page, office):
    """The moves cannot finish while the server that they drain is paused."""
    office.create("spread", "n INT", "--buckets", 12, rows=[{"n": 1}])
    office.visit(page, "rebalance")
    button(page, "Start rebalance").click()
    office.owner.strom("cluster", "tag", 2, "permanent-offline")
    office.cluster.pause("tablet-2")
    try:
        submit(page, "Started a rebalance")
        button(page, "Stop rebalance").click()
        submit(page, "Cancelled the rebalance")
    finally:
        office.cluster.resume("tablet-2")
        office.owner.strom("cluster", "tag", "--remove", 2, "permanent-offline")
    expect(region(page, "Progress")).to_contain_text("Cancelled")


def test_a_new_user_is_granted_a_table_and_loses_it(page, office):
    office.create("reports", "n INT", rows=[{"n": 1}])
    carol = User(office.cluster, "carol", office.cluster.home / "security/ca.pem")
    office.visit(page, "security")
    button(page, "Create user").click()
    fill(dialog(page), Name="carol", Password=password("carol"), Repeat_the_password="other")
    expect(dialog(page).locator("[type=submit]")).to_be_disabled()
    fill(dialog(page), Repeat_the_password=password("carol"))
    submit(page, "Created the user carol")
    button(page, "Grant access").click()
    fill(dialog(page), Principal="carol", Resource="fluss.reports")
    submit(page, "Granted READ to carol")
    assert carol.rows("scan", "reports") == [{"n": 1}]
    link(page, "ACLs").click()
    button(page, "Revoke READ on fluss.reports from User:carol").click()
    submit(page, "Revoked READ")
    assert "carol" not in office.owner.strom("acl", "list")
    link(page, "Users").click()
    button(page, "Drop carol").click()
    submit(page, "Dropped the user carol", confirm="carol")
    assert "carol" not in office.owner.strom("user", "list")
