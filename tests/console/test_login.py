"""The console of a secured server: who is logged in, and what a missing permission or a lost login looks like."""

import pytest
from playwright.sync_api import expect

from locators import button, cell, column, heading, health, link
from ports import free_port
from secured import SECURED, User, password, start
from server import Server


@pytest.fixture
def server(tmp_path):
    with Server(tmp_path).with_options(SECURED | {"strom.http.listen": f"localhost:{free_port()}"}) as server:
        admin = User(start(server), "admin")
        for table in ("orders", "salaries", "secret"):
            admin.fill(table, [{"k": 1, "v": f"row of {table}"}])
        yield server


def log_in(page, server, user, path=""):
    """The browser answers the server's challenge with the login in the address, and remembers it."""
    page.goto(f"http://{user}:{password(user)}@{server.options['strom.http.listen']}/#/{path}")
    expect(page.get_by_role("status", name="Logged in as")).to_have_text(user)


def test_a_user_sees_only_their_tables_until_they_lose_them(page, server, tmp_path):
    admin, forbidden = User(server, "admin"), []
    (tmp_path / "password").write_text(password("erin"))
    admin.strom("user", "create", "erin", "--new-password-file", tmp_path / "password")
    admin.grant("erin", "read", "--table", "fluss.orders")
    admin.grant("erin", "describe", "--table", "fluss.salaries")
    page.on("response", lambda response: response.status == 403 and forbidden.append(response.url))
    log_in(page, server, "erin")
    sections = ["Tables", "SQL", "Statements", "Groups", "Schemas", "Security"]
    expect(page.get_by_role("navigation", name="Main").get_by_role("link")).to_have_text(sections)
    expect(column(page, "Tables", 1)).to_contain_text(["orders", "salaries"])
    expect(column(page, "Tables", 1)).to_have_count(2)
    page.evaluate("location.hash = '#/tables/fluss/orders'")
    expect(cell(page, "row of orders")).to_be_visible()
    link(page, "Query").click()
    button(page, "Run").click()
    expect(column(page, "Result", 3)).to_have_text(["row of orders"])
    link(page, "Security").click()
    link(page, "Users").click()
    expect(heading(page, "You may not list users")).to_be_visible()
    assert not forbidden

    for path in ("tables/fluss/salaries", "config", "clients", "tables/fluss/secret"):
        with page.expect_response(lambda response: response.status == 403):
            page.evaluate(f"location.hash = '#/{path}'")
        expect(page.get_by_role("alert")).to_contain_text("Access denied")
    page.evaluate("location.hash = '#/tables/fluss/salaries/schema'")
    expect(cell(page, "STRING")).to_be_visible()
    admin.strom("user", "drop", "erin")
    expect(heading(page, "Login required")).to_be_visible()
    expect(button(page, "Log in again")).to_be_visible()
    expect(page.get_by_text("salaries")).to_have_count(0)


def test_describe_on_the_cluster_adds_and_removes_its_pages(page, server):
    log_in(page, server, "carol")
    expect(heading(page, "No tables that you may describe")).to_be_visible()
    User(server, "admin").grant("carol", "describe", "--cluster")
    expect(heading(page, "Overview")).to_be_visible()
    expect(health(page)).to_have_text("Healthy")
    User(server, "admin").revoke("carol", "describe", "--cluster")
    expect(link(page, "Overview")).to_have_count(0)
    expect(health(page)).to_have_text("")
