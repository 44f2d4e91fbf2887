"""The pages of consumer groups."""

from playwright.sync_api import expect

import shop
from cli import strom, write
from locators import button, column, dialog, fact, heading, link, visit
from office import fill, submit


def test_a_group_shows_its_lag_and_is_reset_and_deleted(page, make_server):
    server = make_server({"strom.http.writes": "true"})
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
    button(page, "Reset offsets").click()
    dialog(page).get_by_label("Move to").select_option("An offset")
    fill(dialog(page), Offset="-1")
    submit(page, "Reset 1 offset", confirm=shop.MARKUP)
    expect(column(page, "Committed offsets", 3)).to_have_text(["4"])
    button(page, "Delete group").click()
    submit(page, "Deleted the group", confirm=shop.MARKUP)
    expect(heading(page, "No consumer groups")).to_be_visible()
    page.go_back()
    expect(heading(page, "No group has this ID")).to_be_visible()
