"""The chaos test's use of the schema registry."""

from chaos_cluster import PATIENCE_S
from harness import poll
from registry_api import Registry, record


class Schemas:
    def __init__(self, cluster):
        self.cluster, self.issued = cluster, {}

    def ask(self, role, *request):
        """Retries while the server reports a failure of its own."""
        registry, answers = Registry(role, "admin", self.cluster.authority.path), []
        poll(lambda: answers.append(registry.call(*request)) or answers[-1][0] < 500, "the registry fails", PATIENCE_S)
        status, document = answers[-1]
        assert status == 200, document
        return document

    def register(self):
        """Adds a version, each time through another server."""
        roles, number = self.cluster.roles, len(self.issued)
        schema = record(f"f{number}")
        issued = self.ask(roles[number % len(roles)], "POST", "/subjects/chaos-value/versions", {"schema": schema})["id"]
        assert issued not in self.issued, f"schema ID {issued} was issued twice"
        self.issued[issued] = schema

    def verify(self):
        for role in self.cluster.roles:
            listed = self.ask(role, "GET", "/schemas")
            assert {entry["id"]: entry["schema"] for entry in listed if entry["subject"] == "chaos-value"} == self.issued
