"""The pages of the schema registry."""

import json
import urllib.request

from playwright.sync_api import expect

import shop
from locators import column, fact, heading, link, region, visit
from ports import free_port


def register(port, subject, fields):
    schema = {"type": "record", "name": "Click", "doc": shop.MARKUP, "fields": fields}
    body = json.dumps({"schema": json.dumps(schema)}).encode()
    url = f"http://localhost:{port}/subjects/{subject}/versions"
    with urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/json"})) as response:
        return json.load(response)["id"]


def test_a_subject_shows_each_version(page, make_server):
    port = free_port()
    server = make_server({"strom.registry.listen": f"localhost:{port}"})
    visit(page, server, "schemas")
    expect(heading(page, "No schemas")).to_be_visible()
    fields = [{"name": "url", "type": "string"}, {"name": "referrer", "type": "string", "default": ""}]
    first, second = (register(port, "clicks-value", fields[:count]) for count in (1, 2))
    page.reload()
    expect(column(page, "Subjects", 2)).to_have_text(["2"])
    link(page, "clicks-value").click()
    expect(fact(page, "Schema ID")).to_have_text(str(second))
    expect(fact(page, "Compatibility")).to_have_text("BACKWARD")
    expect(region(page, "Schema")).to_contain_text("referrer")
    page.get_by_label("Version").select_option("1")
    expect(fact(page, "Schema ID")).to_have_text(str(first))
    shown = json.loads(region(page, "Schema").locator("pre").inner_text())
    assert (shown["doc"], shown["fields"]) == (shop.MARKUP, fields[:1])
