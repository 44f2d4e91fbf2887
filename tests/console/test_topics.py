"""A topic's page: records as text, filters, and the form that produces one."""

import json
import socket
import struct

import pytest
from playwright.sync_api import expect

import shop
from harness import poll
from locators import button, column, dialog, fact, visit
from ports import free_port
from server import Server, command
from test_schemas import register

KEY, VALUE, HEADERS = 5, 6, 7


def start_with_topic(server, name):
    """Returns the port of the registry. A Metadata request of version 1 creates the topic."""
    kafka, registry = free_port(), free_port()
    listeners = f"{server.options['bind.listeners']},KAFKA://localhost:{kafka}"
    addresses = {"strom.http.listen": f"localhost:{free_port()}", "strom.registry.listen": f"localhost:{registry}"}
    server.with_options(addresses | {"kafka.enabled": "true", "strom.http.writes": "true", "bind.listeners": listeners}).start()
    request = struct.pack(">hhihih", 3, 1, 0, 0, 1, len(name)) + name.encode()
    with socket.create_connection(("localhost", kafka)) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        assert connection.recv(1)
    describe = "table", "info", f"kafka.{name}", "--buckets", "--server", f"localhost:{server.port}"
    poll(lambda: command(*describe)[0] == 0, "the topic has no leader")
    return registry


@pytest.fixture
def server(tmp_path):
    with Server(tmp_path) as created:
        yield created


def produce(page, key, value, headers=""):
    button(page, "Produce").click()
    form = dialog(page)
    form.get_by_label("Key", exact=True).fill(key)
    if value is None:
        form.get_by_label("Tombstone").check()
    else:
        form.get_by_label("Value", exact=True).fill(value)
    form.get_by_label("Headers").fill(headers)
    button(form, "Produce").click()
    expect(page.get_by_role("dialog")).to_have_count(0)


def test_a_topic_shows_filters_and_produces_records(page, server):
    registry = start_with_topic(server, "clicks")
    visit(page, server, "tables/kafka/clicks")
    expect(page.get_by_text("Topic", exact=True)).to_be_visible()
    expect(button(page, "Add row").or_(button(page, "Load file"))).to_have_count(0)
    produce(page, "user1", shop.MARKUP, "from=web")
    schema_id = register(registry, "clicks-value", [{"name": "url", "type": "string"}])
    produce(page, "user2", '{"url": "/cart"}')
    produce(page, "user1", None)
    expect(column(page, "Records", 4)).to_have_text(["Tombstone", "Avro", "Text"])
    expect(column(page, "Records", VALUE)).to_have_text(["NULL", '{"url":"/cart"}', shop.MARKUP])
    expect(column(page, "Records", HEADERS)).to_have_text(["{}", "{}", '{"from":"web"}'])
    page.get_by_label("Filter").fill("value->>'url' LIKE '/c%'")
    button(page, "Apply").click()
    expect(column(page, "Records", KEY)).to_have_text(["user2"])
    button(page, "Show row").click()
    expect(fact(dialog(page), "Value")).to_have_text(f"Avro, schema {schema_id}, 11 bytes")
    assert json.loads(dialog(page).locator("bdi").nth(1).inner_text()) == {"url": "/cart"}
