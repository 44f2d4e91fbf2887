"""Schemas, partitions, buckets and storage tiers."""

import re

import pytest
from playwright.sync_api import expect

import shop
from cli import write
from locators import button, column, fact, heading, link, region, rows, visit


def test_the_schema_history_names_each_change(page, cluster):
    shop.run(cluster, "table create shop.evolving --column 'id INT NOT NULL' --buckets 1")
    shop.run(cluster, "table alter shop.evolving --add-column 'note STRING'")
    visit(page, cluster, "tables/shop/evolving/schema")
    expect(column(page, "Columns", 1)).to_have_text(["id", "note"])
    expect(column(page, "Schema history", 3)).to_have_text(["Added note STRING", "Initial schema"])
    link(page, "Schema 1").click()
    expect(column(page, "Columns", 1)).to_have_text(["id"])


def test_a_partition_leads_to_its_buckets(page, cluster):
    visit(page, cluster, "tables/shop/orders/partitions")
    expect(column(page, "Partitions", 1)).to_have_text(["eu", "us"])
    rows(page, "Partitions").last.get_by_role("link", name="Buckets").click()
    expect(column(page, "Buckets", 1)).to_have_text(["us"] * 3)
    expect(column(page, "Buckets", 3)).to_have_text(["Healthy"] * 3)
    page.get_by_label("Sort by").select_option("Largest size")
    expect(column(page, "Buckets", 9)).to_have_text(["2", "0", "0"])  # high watermarks: one insert and its delete
    expect(fact(page, "Skew")).to_have_text("3.00×")


def test_storage_shows_all_three_tiers(page, cluster):
    options = "--set table.datalake.enabled=true --set table.datalake.freshness=1s"
    shop.run(cluster, f"table create shop.tiered --column 'text STRING' --buckets 1 {options}")
    for batch in range(3):  # each fills a segment
        write(cluster, "append", "shop.tiered", [{"text": str(hash((batch, number)))} for number in range(1000)])
    visit(page, cluster, "tables/shop/tiered/storage")
    tiers = region(page, "Where the data is")
    expect(tiers).to_contain_text(re.compile(r"Remote storage[1-3],000 records"))
    expect(tiers).to_contain_text("Lake3,000 records")
    expect(fact(region(page, "Lake"), "Lag")).to_have_text("0 records")
    expect(fact(region(page, "Lake"), "Snapshot")).to_have_text(re.compile(r"^\d+$"))


@pytest.mark.full
@pytest.mark.timeout(600)
def test_ten_thousand_buckets_are_paged_and_sorted(page, make_server):
    server = make_server({"max.bucket.num": "10000"})
    shop.run(server, "table create wide --column 'n INT' --bucket-by n --buckets 10000 --timeout '5 min'")
    write(server, "append", "wide", [{"n": 1}] * 7)
    visit(page, server)
    expect(fact(page, "Buckets")).to_have_text("10,000")
    visit(page, server, "tables/fluss/wide/buckets")
    expect(column(page, "Buckets", 1)).to_have_text([str(bucket) for bucket in range(100)])
    button(page, "Last").click()
    expect(page.get_by_role("navigation", name="Pages")).to_contain_text("10,000 of 10,000")
    expect(column(page, "Buckets", 1).last).to_have_text("9999")
    page.get_by_label("Sort by").select_option("Most rows")
    expect(column(page, "Buckets", 9).first).to_have_text("7")
    rows(page, "Buckets").first.get_by_role("link").click()
    expect(rows(page, "Records")).to_have_count(7)
    link(page, "Storage").click()
    expect(heading(page, "Where the data is")).to_be_visible()
