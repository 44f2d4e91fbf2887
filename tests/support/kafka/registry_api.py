"""The built-in schema registry of a server: plain requests, and Confluent's client."""

import http.client
import json
import re
import ssl

from confluent_kafka.schema_registry import SchemaRegistryClient

from harness import poll
from secured import basic

REGISTRY = {"strom.registry.listen": "localhost:0"}


def record(*optional, **required):
    """An Avro record. The optional fields are integers with a default."""
    fields = [{"name": name, "type": "int", "default": 0} for name in optional]
    fields += [{"name": name, "type": kind} for name, kind in required.items()]
    return json.dumps({"type": "record", "name": "Row", "fields": fields}, separators=(",", ":"))


class Registry:
    def __init__(self, server, user=None, ca=None):
        pattern = r"schema registry started url=(https?)://\S+:(\d+)\n"
        poll(lambda: re.search(pattern, server.text()), "the registry has not started")
        scheme, port = re.findall(pattern, server.text())[-1]
        self.address = f"localhost:{port}"
        self.url = f"{scheme}://{self.address}"
        self.login = basic(user) if user else {}
        self.tls = ssl.create_default_context(cafile=ca) if ca else None

    def client(self, settings=None):
        """A new client, whose caches are empty."""
        return SchemaRegistryClient({"url": self.url, "timeout": 60, **(settings or {})})

    def call(self, method, path, body=None, headers=None):
        """Returns the status and the document. A string is sent as it is."""
        if self.tls:
            connection = http.client.HTTPSConnection(self.address, timeout=60, context=self.tls)
        else:
            connection = http.client.HTTPConnection(self.address, timeout=60)
        try:
            text = json.dumps(body) if isinstance(body, dict) else body
            connection.request(method, path, text, {"Content-Type": "application/json", **self.login, **(headers or {})})
            response = connection.getresponse()
            return response.status, json.loads(response.read())
        finally:
            connection.close()

    def ok(self, method, path, body=None):
        status, document = self.call(method, path, body)
        assert status == 200, document
        return document

    def code(self, method, path, body=None, headers=None):
        """The error code of a request that must fail."""
        status, document = self.call(method, path, body, headers)
        assert status != 200, document
        assert str(document["error_code"]).startswith(str(status)) and document["message"]
        return document["error_code"]

    def get(self, path):
        return self.ok("GET", path)

    def register(self, subject, schema, **members):
        return self.ok("POST", f"/subjects/{subject}/versions", {"schema": schema, **members})["id"]

    def refusal(self, subject, schema, **members):
        return self.code("POST", f"/subjects/{subject}/versions", {"schema": schema, **members})

    def schema(self, schema_id):
        return self.get(f"/schemas/ids/{schema_id}")["schema"]

    def erase(self, subject):
        self.ok("DELETE", f"/subjects/{subject}")
        self.ok("DELETE", f"/subjects/{subject}?permanent=true")

    def content(self):
        return [self.get(path) for path in ("/schemas", "/schemas?deleted=true", "/config", "/mode")]
