"""A pipeline from a topic with registered Avro schemas, for the chaos test."""

import json

from registry_api import Registry
from secured import password
from topic_ingest import audit, avro, avro_record

NAME, TOPIC = "typed", "readings"


class TypedTopic:
    """A burst of records is on its way into the table when each fault begins."""

    def __init__(self, cluster):
        self.cluster, self.numbers, self.bursts = cluster, {}, 0
        cluster.kafka("admin").create(TOPIC, 2)
        login = {"basic.auth.user.info": f"admin:{password('admin')}", "ssl.ca.location": str(cluster.authority.path)}
        registry = Registry(cluster.coordinator).client(login)
        schemas = avro_record(n="int"), avro_record(n="long", note=["null", "string"])
        self.serializers = [avro(registry, TOPIC, schema) for schema in schemas]
        self.produce()
        cluster.admin.strom("ingest", "create", NAME, "--topics", TOPIC, "--format", "registry", "--buckets", 2)
        cluster.retry("ingest", "sync", NAME)

    def produce(self):
        records = []
        for number in range(50 * self.bursts, 50 * (self.bursts + 1)):
            value = self.serializers[number % 2]({"n": number})
            self.numbers[value] = number
            records.append({"value": value + (b"" if number % 7 else b"garbage"), "partition": number // 3 % 2})
        self.bursts += 1
        self.cluster.kafka("admin").produce(TOPIC, records, {"enable.idempotence": True})

    def recover(self):
        """A restore pauses the pipeline, and its topic may have lost records."""
        admin = self.cluster.admin
        self.cluster.retry("ingest", "status", NAME)
        if json.loads(admin.strom("ingest", "status", NAME, "--output", "json"))["state"] == "paused":
            admin.strom("ingest", "resume", NAME)
            # It continues if the topic still has the table's last record. verify() checks the rows either way.
            synced = admin.run("ingest", "sync", NAME)
            if synced.returncode != 0:
                assert f"strom ingest resync {NAME}" in synced.stderr
                admin.strom("ingest", "resync", NAME)

    def verify(self):
        """The new records need the restored schemas."""
        self.produce()
        self.cluster.retry("ingest", "sync", NAME)
        messages = [message for partition in range(2) for message in self.cluster.kafka("admin").consume(TOPIC, partition)]
        rows, letters = (self.cluster.admin.rows("scan", f"{NAME}.{table}") for table in (TOPIC, f"{TOPIC}_dlq"))
        audit(messages, rows, letters, self.numbers.get)

    def drop(self):
        self.cluster.admin.strom("ingest", "drop", NAME)
