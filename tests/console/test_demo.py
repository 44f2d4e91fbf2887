"""The demo's tables on a laptop's screen, and as they were before a change."""

import datetime
import re

from playwright.sync_api import expect

from cli import strom, write
from harness import poll
from locators import button, column, heading, link, rows, visit
from office import fill


def test_the_pages_of_the_demo_fit_a_laptop(page, make_server):
    server = make_server()
    strom(server, "demo", "--history", 400, "--rows", 1)
    lake = ["--primary-key", "day,k", "--partition-by", "day", "--set", "table.datalake.enabled=true"]
    strom(server, "table", "create", "demo." + "a_long_name_" * 5, "--column", "day STRING, k INT", *lake)
    page.set_viewport_size({"width": 1280, "height": 800})
    visit(page, server, "tables")
    expect(rows(page, "Tables").first.get_by_role("cell").last).to_be_in_viewport(ratio=1)
    visit(page, server, "tables/demo/orders/changelog")
    expect(rows(page, "Records").filter(has_text="+U update").first).to_contain_text("→")
    expect(rows(page, "Records").filter(has_text="-U")).to_have_count(0)
    heights = rows(page, "Records").evaluate_all("rows => rows.map(row => row.offsetHeight)")
    assert max(heights) - min(heights) <= 2
    expect(page.locator("th.mono").nth(4)).to_be_in_viewport(ratio=1)


def test_time_travel_shows_the_rows_before_an_update(page, make_server):
    server = make_server()
    strom(server, "table", "create", "prices", "--column", "k INT, v STRING", "--primary-key", "k")
    write(server, "upsert", "prices", [{"k": 1, "v": "old"}])
    between = datetime.datetime.now(datetime.UTC)
    poll(lambda: datetime.datetime.now(datetime.UTC) > between + datetime.timedelta(milliseconds=2), "the clock stands still")
    write(server, "upsert", "prices", [{"k": 1, "v": "new"}, {"k": 2, "v": "new"}])
    visit(page, server, "tables/fluss/prices")
    link(page, "Time travel").click()
    expect(heading(page, "Enter a time")).to_be_visible()
    fill(page, As_of=between.isoformat(timespec="milliseconds"))
    button(page, "Show rows").click()
    expect(column(page, "Past rows", 3)).to_have_text(["old"])
    link(page, "Filter or compare in SQL").click()
    expect(page.get_by_role("textbox").first).to_have_value(re.compile("AT .TIMESTAMP"))


def test_a_stored_view_is_listed_and_queried(page, make_server):
    server = make_server()
    strom(server, "sql", "--write", "CREATE TABLE t AS SELECT 6 AS n; CREATE VIEW sevenfold AS SELECT n * 7 AS m FROM t")
    visit(page, server, "tables")
    link(page, "fluss.sevenfold").click()
    button(page, "Run").click()
    expect(page.get_by_role("cell", name="42", exact=True)).to_be_visible()
