"""A client of the HTTP API that validates every response against docs/openapi.json."""

import http.client
import json
import re
import urllib.parse

import jsonschema

from harness import poll
from server import ROOT

SPEC = json.loads((ROOT / "docs/openapi.json").read_text())
ANY_PORT = {"strom.http.listen": "localhost:0"}


def http_port(read_log):
    """The port in the last startup line of a server's log."""
    pattern = r"HTTP listener started url=https?://\S+:(\d+)\n"
    poll(lambda: re.search(pattern, read_log()), "the HTTP listener has not started")
    return int(re.findall(pattern, read_log())[-1])


def validate(method, path, status, body):
    [pattern] = [name for name in SPEC["paths"] if re.fullmatch(re.sub("{.*?}", "[^/]+", name), path)]
    operation = SPEC["paths"][pattern][method.lower()]
    failure = operation["responses"].get("default", {}).get("$ref", "Error").split("/")[-1]
    response = operation["responses"].get(str(status), SPEC["components"]["responses"][failure])
    schema = response["content"]["application/json"]["schema"]
    jsonschema.Draft202012Validator({**schema, "components": SPEC["components"]}).validate(body)


class Api:
    def __init__(self, target, name=None):
        """`target` is a Server, or a Cluster with the name of one of its processes."""
        self.port = http_port(target.text if name is None else lambda: target.log(name))

    def connect(self):
        return http.client.HTTPConnection("localhost", self.port, timeout=60)

    def request(self, method, target, body=None, headers=None):
        """Returns the status, the headers and the body, unchecked."""
        connection = self.connect()
        try:
            connection.request(method, target, body, headers or {})
            response = connection.getresponse()
            return response.status, response.headers, response.read()
        finally:
            connection.close()

    def call(self, method, path, query=None, body=None, headers=None):
        """Returns the status and the validated document. A relative path is under /api/v1."""
        path = path if path.startswith("/") else f"/api/v1/{path}"
        status, _, text = self.request(method, f"{path}?{urllib.parse.urlencode(query or {}, doseq=True)}", body, headers)
        document = json.loads(text)
        validate(method, path, status, document)
        return status, document

    def get(self, path, **query):
        status, document = self.call("GET", path, query)
        assert status == 200, document
        return document

    def change(self, method, path, document=None, status=200, **query):
        """Returns the response, or its message if `status` is that of an error. A string is sent as it is."""
        body = document if document is None or isinstance(document, str) else json.dumps(document)
        found, response = self.call(method, path, query, body, {"Content-Type": "application/json"})
        assert found == status, response
        return response if status == 200 else response["error"]["message"]

    def error(self, status, path, **query):
        """The message of a request that must fail."""
        found, document = self.call("GET", path, query)
        assert found == status, document
        return document["error"]["message"]

    def sql(self, text, **headers):
        return self.call("POST", "sql", body=json.dumps({"sql": text}), headers={"Content-Type": "application/json", **headers})
