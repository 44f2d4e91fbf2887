"""URLs, keyboard access, themes, and the empty and error states."""

import re

from playwright.sync_api import expect

import shop
from locators import button, column, heading, health, link, region, rows, visit


def tab_to(page, target):
    expect(target).to_be_visible()
    for _ in range(40):
        page.keyboard.press("Tab")
        if target.evaluate("element => element === document.activeElement"):
            return
    raise AssertionError(f"the Tab key does not reach {target}")


def test_the_keyboard_alone_reaches_a_row(page, cluster):
    visit(page, cluster)
    tab_to(page, link(page, "Tables"))
    page.keyboard.press("Enter")
    expect(page.get_by_role("main")).to_be_focused()
    page.keyboard.press("/")
    page.keyboard.type("EVENTS")
    expect(rows(page, "Tables")).to_have_count(1)
    tab_to(page, link(page, "shop.events"))
    page.keyboard.press("Enter")
    tab_to(page, button(page, "Show row").first)
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog")).to_contain_text(str(shop.MIN_BIGINT))
    page.keyboard.press("Escape")
    expect(button(page, "Show row").first).to_be_focused()


def test_filters_are_in_the_url_and_the_history(page, cluster):
    visit(page, cluster, "tables/shop/orders/buckets")
    page.get_by_label("Partition").select_option("eu")
    expect(rows(page, "Buckets")).to_have_count(3)
    page.get_by_label("Only unhealthy").click()
    expect(page).to_have_url(re.compile(r"#/tables/shop/orders/buckets\?partition=eu&state=unhealthy$"))
    page.reload()
    expect(heading(page, "No bucket matches")).to_be_visible()
    expect(page.get_by_label("Partition")).to_have_value("eu")
    page.go_back()
    expect(page.get_by_label("Only unhealthy")).not_to_be_checked()
    expect(column(page, "Buckets", 1)).to_have_text(["eu"] * 3)


def test_bad_links_explain_themselves(page, cluster):
    for path, message in (
        ("nowhere/%", "Page not found"),
        ("tables/shop/absent", "Not found"),
        ("tables/shop/events/lookup", "This table has no such tab"),
        ("tables/shop/events/buckets?sort=sideways", "Invalid request"),
        ("tables/shop/orders/buckets?partition=mars", "Not found"),
        ("tables?search=nothing-like-it&page=-1", "No table matches"),
    ):
        visit(page, cluster, path)
        expect(page.get_by_text(message, exact=True)).to_be_visible()


def test_the_theme_follows_the_system_until_it_is_chosen(page, cluster):
    page.emulate_media(color_scheme="dark")
    visit(page, cluster)
    expect(page.locator("html")).to_have_css("color-scheme", "dark")
    button(page, "Light theme").click()
    page.reload()
    expect(button(page, "Dark theme")).to_be_visible()
    expect(page.locator("html")).to_have_css("color-scheme", "light")


def test_an_empty_server_that_stops_and_restarts(page, make_server):
    server = make_server()
    visit(page, server, "rebalance")
    expect(heading(page, "No rebalance has run")).to_be_visible()
    link(page, "Tables").click()
    expect(heading(page, "No tables yet")).to_be_visible()
    link(page, "Overview").click()
    expect(health(page)).to_have_text("Healthy")

    server.kill()
    expect(health(page)).to_have_text("Disconnected")
    expect(page.get_by_role("alert")).to_contain_text("showing the last known state")
    link(page, "Tables").click()
    expect(page.get_by_role("alert")).to_contain_text("No response from localhost")

    server.start()
    shop.run(server, "table create first --column 'n INT'")
    expect(link(page, "fluss.first")).to_be_visible()
    expect(health(page)).to_have_text("Healthy")
    visit(page, server, "tables/fluss/first/storage")
    for tier in ("Remote storage", "Lake"):
        expect(region(page, tier)).to_contain_text("Not enabled")
    expect(region(page, "Remote storage")).to_contain_text("set explicitly")


def test_a_phone_folds_the_navigation_and_shows_whole_values(page, cluster):
    page.set_viewport_size({"width": 400, "height": 800})
    for path, table in (("", "Tablet servers"), ("tables", "Tables"), ("tables/shop/orders/changelog?from=time", "Records")):
        visit(page, cluster, path)
        expect(rows(page, table).first).to_be_visible()
        assert page.evaluate("document.documentElement.scrollWidth") == 400, path
    button(page, "Menu").click()
    link(page, "Configuration").click()
    expect(column(page, "Options", 2).first).to_be_in_viewport(ratio=1)
    assert page.get_by_role("main").bounding_box()["y"] < 60
