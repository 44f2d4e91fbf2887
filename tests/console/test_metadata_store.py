"""The members and the quorum of etcd on the overview."""

import re

import pytest
from playwright.sync_api import expect

from http_api import http_port
from locators import column, health, region, visit
from members import Members
from roles import Role


def test_the_overview_shows_the_member_of_a_local_cluster(page, cluster):
    visit(page, cluster)
    expect(region(page, "Tablet servers")).to_be_visible()
    expect(column(page, "etcd members", 2)).to_have_text(["Leader"] if (cluster.home / "etcd").exists() else [])


@pytest.mark.full
def test_the_overview_shows_the_members_and_a_lost_quorum(page, tmp_path):
    with Members(tmp_path / "etcd") as members:
        options = {"strom.etcd.endpoints": members.start().endpoints, "strom.http.listen": "localhost:0"}
        with Role(tmp_path / "coordinator", "coordinator", options) as coordinator:
            page.goto(f"http://localhost:{http_port(coordinator.start().text)}/")
            card, version = region(page, "Metadata store"), members.listed()["a"]["version"]
            expect(card).to_contain_text("3 of 3 members healthy")
            expect(column(page, "etcd members", 4)).to_have_text([version + "Outdated" * version.startswith("3.4.")] * 3)
            expect(column(page, "etcd members", 5)).to_have_text([re.compile(r"KiB of 2(\.0+)? GiB")] * 3)
            members.kill("a", "b")
            expect(card).to_contain_text("No quorum")
            expect(column(page, "etcd members", 2).first).to_have_text("Unhealthy")
            expect(health(page)).to_have_text("Critical")
