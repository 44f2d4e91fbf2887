"""The Costs page."""

import re

from playwright.sync_api import expect

from cli import scan, strom, write
from locators import column, heading, link, rows, visit

SOME_BYTES = re.compile(r"^[1-9][\d.]* \w*B$")


def test_reads_and_the_write_ahead_log_appear_while_the_page_is_open(page, make_server, tmp_path):
    server = make_server({"tablet-server.rack": "<b>west</b>", "remote.data.dir": str(tmp_path / "remote")})
    visit(page, server)
    link(page, "Costs").click()
    expect(heading(page, "No records have been fetched")).to_be_visible()
    expect(heading(page, "The servers use no object store")).to_be_visible()
    strom(server, "table", "create", "events", "--column", "k INT", "--set", "table.storage=object")
    write(server, "append", "events", [{"k": 1}])
    assert scan(server, "events") == [{"k": 1}]
    cells = rows(page, "Traffic by rack").locator("td")
    expect(cells).to_have_text(["Client", "<b>west</b>", "unknown", "Unknown", SOME_BYTES, SOME_BYTES, SOME_BYTES])
    expect(column(page, "Write-ahead log", 4)).to_have_text([SOME_BYTES])


def test_rates_are_summed_over_servers_and_projected(page, make_server):
    seconds = iter(range(1, 1000))

    def add_counters(route):
        document, now = route.fetch().json(), next(seconds)
        counters = {
            "uptime_ms": 1000 * now,
            "racks": [{"kind": "replication", "from_rack": "a", "to_rack": "b", "bytes": now << 20}],
            "store_requests": [{"operation": "PUT", "count": 2 * now}],
        }
        route.fulfill(json=document | {"servers": [document["servers"][0] | counters | {"id": n} for n in range(2)]})

    page.route("**/api/v1/costs", add_counters)
    visit(page, make_server(), "costs")
    cells = rows(page, "Traffic by rack").locator("td")
    expect(cells).to_have_text(["Replication", "a", "b", "Cross-rack", "2 MiB", "4.94 TiB", SOME_BYTES])
    expect(rows(page, "Object store requests").locator("td")).to_contain_text(["PUT", "4", "10.4M"])
    page.unroute_all(behavior="wait")
