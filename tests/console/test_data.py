"""Rows, changelog, lookups and the live tail show exactly what was written."""

from playwright.sync_api import expect

import shop
from cli import write
from locators import button, cell, column, download_csv, heading, link, rows, visit
from shop import DECIMAL, MARKUP, MARKUP_NAME, MAX_BIGINT, MIN_BIGINT


def expect_markup_as_text(page, occurrences):
    expect(page.get_by_text(MARKUP, exact=True)).to_have_count(occurrences)
    expect(page.locator("main :is(img, script, b)")).to_have_count(0)


def test_markup_in_comments_names_and_cells_stays_text(page, cluster):
    visit(page, cluster, "tables?search=events")
    expect_markup_as_text(page, 1)
    link(page, "shop.events").click()
    expect(page.get_by_role("columnheader", name=MARKUP_NAME)).to_be_visible()
    expect_markup_as_text(page, 2)
    button(page, "Show row").last.click()
    expect_markup_as_text(page, 3)
    button(page, "Close").click()
    for tab, card in (("Schema", "Columns"), ("Options", "Custom properties")):
        link(page, tab).click()
        expect(heading(page, card)).to_be_visible()
        expect_markup_as_text(page, 2)
    expect(page).to_have_title("shop.events · Strom")


def test_numbers_keep_every_digit_and_the_download_has_no_formula(page, cluster):
    visit(page, cluster, "tables/shop/events")
    expect(column(page, "Records", 5)).to_have_text([str(MIN_BIGINT), str(MAX_BIGINT)])
    expect(column(page, "Records", 6)).to_have_text(["NULL", DECIMAL])
    assert download_csv(page) == [
        ["id", "amount", MARKUP_NAME],
        [str(MAX_BIGINT), DECIMAL, MARKUP],
        [str(MIN_BIGINT), "", f"'{shop.FORMULA}"],
    ]


def test_a_primary_key_table_shows_current_rows_and_changes(page, cluster):
    visit(page, cluster, "tables/shop/orders")
    expect(rows(page, "Rows")).to_have_count(3)
    link(page, "Changelog").click()
    expect(column(page, "Records", 5)).to_have_text(["-D delete", "+U update"] + ["+I insert"] * 4)
    page.get_by_label("Partition").select_option("us")
    expect(rows(page, "Records")).to_have_count(2)
    assert [row[:2] for row in download_csv(page)] == [["_change_type", "region"], ["insert", "us"], ["delete", "us"]]


def test_lookup_by_key_and_by_prefix(page, cluster):
    visit(page, cluster, "tables/shop/orders/lookup")

    def look_up(**key):
        for name, value in key.items():
            page.get_by_role("textbox", name=name, exact=True).fill(str(value))
        page.keyboard.press("Enter")

    look_up(region="eu", customer=MAX_BIGINT, id=1)
    expect(column(page, "Rows", 5)).to_have_text(["paid"])
    page.reload()
    expect(column(page, "Rows", 5)).to_have_text(["paid"])
    look_up(id=99)
    expect(heading(page, "No row has this key")).to_be_visible()
    look_up(id="seven")
    expect(page.get_by_role("alert")).to_contain_text("seven")
    page.get_by_label("Look up by").select_option("Key prefix")
    look_up(customer=MAX_BIGINT)
    expect(column(page, "Rows", 4)).to_have_text(["1", "2"])


def test_the_live_tail_keeps_the_newest_rows(page, cluster):
    shop.run(cluster, "table create shop.clicks --column 'n INT' --buckets 1")
    visit(page, cluster, "tables/shop/clicks")
    expect(heading(page, "No records")).to_be_visible()
    button(page, "Live tail").click()
    for end, numbers in ((2, range(2)), (5, range(2, 5)), (500, range(5, 500))):
        write(cluster, "append", "shop.clicks", [{"n": number} for number in numbers])
        expect(column(page, "Records", 5)).to_have_text([str(number) for number in reversed(range(end))][:50])
    button(page, "Pause").click()
    write(cluster, "append", "shop.clicks", [{"n": -1}])
    button(page, "Refresh").click()
    expect(cell(page, "-1")).to_be_visible()
