"""The log's tabs do not show erased rows."""

from playwright.sync_api import expect


def test_the_data_tab_hides_a_deleted_row(page, office):
    office.create("erased", "name STRING", "--set", "table.datalake.enabled=true", rows=[{"name": "ada lovelace"}])
    office.visit(page, "tables/fluss/erased")
    expect(page.get_by_text("ada lovelace")).to_be_visible()
    office.owner.strom("sql", "--write", "DELETE FROM erased WHERE name = 'ada lovelace'; INSERT INTO erased VALUES ('hedy')")
    page.reload()
    expect(page.get_by_text("hedy")).to_be_visible()
    expect(page.get_by_text("Older records are hidden")).to_be_visible()
    expect(page.get_by_text("ada lovelace")).to_have_count(0)
