"""A standalone server with the PostgreSQL port, and the table shop.items."""

import contextlib
import re

import cli
from harness import poll
from http_api import ANY_PORT, http_port
from postgres_port import LISTEN, RawClient, connect, port_of, query
from server import Server, read_page

ITEMS = ["--column", "id BIGINT", "--column", "name STRING", "--primary-key", "id"]
ENDLESS = "SELECT count(*) FROM range(1000000000000000) WHERE range < 0"


class PortSite(contextlib.ExitStack):
    def __init__(self, directory, options=None):
        super().__init__()
        self.server = Server(directory).with_options(LISTEN | ANY_PORT | (options or {}))
        self.port = 0

    def __enter__(self):
        with contextlib.ExitStack() as starting:
            starting.enter_context(self.server).start()
            cli.strom(self.server, "database", "create", "shop")
            cli.strom(self.server, "table", "create", "shop.items", *ITEMS)
            cli.write(self.server, "upsert", "shop.items", [{"id": 1, "name": "tea"}, {"id": 2, "name": "cup"}, {"id": 3}])
            self.push(starting.pop_all())
        self.port = port_of(self.server.text())
        return self

    def connect(self, **parameters):
        return connect(self.port, "shop", **parameters)

    def raw(self):
        return self.enter_context(RawClient(self.port)).log_in("shop")

    def metric(self, name):
        page = read_page(http_port(self.server.text), "metrics")
        return float(re.search(rf"^strom_postgres_{name} (\S+)$", page, re.MULTILINE)[1])

    def start_endless(self, client):
        """Returns when the query is with the workers."""
        before = self.metric("worker_queries_total")
        client.send(query(ENDLESS))
        poll(lambda: self.metric("worker_queries_total") > before, "the query has not started")
