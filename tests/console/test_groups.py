"""The pages of consumer groups."""

from playwright.sync_api import expect

import shop
from cli import strom, write
from locators import column, fact, heading, link, visit


def test_a_group_shows_its_lag(page, make_server):
    server = make_server()
    visit(page, server, "groups")
    expect(heading(page, "No consumer groups")).to_be_visible()
    shop.run(server, "table create events --column 'n INT' --buckets 1")
    write(server, "append", "events", [{"n": n} for n in range(5)])
    strom(server, "scan", "events", "--group", shop.MARKUP, "--limit", 2)
    page.reload()
    expect(column(page, "Consumer groups", 5)).to_have_text(["3"])
    link(page, shop.MARKUP).click()
    expect(fact(page, "Lag")).to_have_text("3 records")
    expect(column(page, "Committed offsets", 3)).to_have_text(["2"])
    strom(server, "group", "delete", shop.MARKUP)
    expect(heading(page, "No group has this ID")).to_be_visible()
