"""Topic pipelines with other programs: an existing Kafka cluster as the source, and Debezium and Flink as producers."""

import json
import pathlib
import random

import pytest
from confluent_kafka.admin import NewTopic
from mariadb import DATABASE, MariaDb

import secured
from certificates import Authority
from cli import scan
from harness import poll
from ingest_fixtures import Pipeline, worker_pids
from kafka_broker import FLINK_OPENS, POMS, SMALL_JVM, KafkaBroker, jars, java_command, output_of
from kafka_clients import LIMIT_S, Clients, delete_records, result
from kafka_connect import call, connector_settings, worker
from kafka_fixtures import log_in, with_kafka_listener
from registry_api import REGISTRY, Registry, record
from server import Server
from topic_ingest import numbered, numbers, start_with_registry, stop_reason, types

pytestmark = pytest.mark.timeout(900)
SCRAM = ["SCRAM-SHA-256", "SCRAM-SHA-512"]
SASL_PROTOCOLS = ["SASL_PLAINTEXT", "SASL_SSL"]


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    with Server(tmp_path_factory.mktemp("topics")) as server:
        yield start_with_registry(server)


@pytest.fixture
def pipeline(own, topic):
    with Pipeline(own.server, topic) as made:
        yield made


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="module")
def apache(tmp_path_factory, authority):
    """`.listeners` has an address for each security protocol. The user `reader` may log in with SCRAM."""
    directory, identity = tmp_path_factory.mktemp("kafka"), authority.issue("broker")
    (directory / "keys.pem").write_text(identity.key.read_text() + identity.certificate.read_text())
    settings = {f"transaction.state.log.{key}": 1 for key in ("replication.factor", "min.isr", "num.partitions")}
    settings |= {"sasl.enabled.mechanisms": ",".join(SCRAM), "ssl.client.auth": "required"}
    for store, path in (("keystore", directory / "keys.pem"), ("truststore", authority.path)):
        settings |= {f"ssl.{store}.type": "PEM", f"ssl.{store}.location": path}
    module = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    settings |= {f"listener.name.{name}.{scram}.sasl.jaas.config".lower(): module for name in SASL_PROTOCOLS for scram in SCRAM}
    with KafkaBroker(directory, settings) as process:
        listeners = {protocol: process.add_listener(protocol) for protocol in ("SSL", *SASL_PROTOCOLS)}
        process.format_flags = [f"--add-scram={scram}=[name=reader,password={secured.CANARY}]" for scram in SCRAM]
        clients = Clients(process.start().address)
        clients.listeners = listeners
        yield clients


def properties(settings):
    return [f"--kafka-property={key}={value}" for key, value in settings.items()]


@pytest.mark.full
@pytest.mark.parametrize("protocol", SASL_PROTOCOLS)
@pytest.mark.parametrize("mechanism", SCRAM)
def test_scram_logs_in_to_apache_kafka(apache, authority, pipeline, tmp_path, mechanism, protocol):
    topic, secret = pipeline.name, tmp_path / "password"
    apache.produce(topic, numbered([1]))
    flags = ["--from", f"kafka://reader@{apache.listeners[protocol]}", "--topics", topic, "--password-file", secret]
    flags += properties({"sasl.mechanism": mechanism, "security.protocol": protocol})
    flags += ["--source-ca-file", authority.path] if protocol == "SASL_SSL" else []
    secret.write_text(secured.CANARY + "-wrong")
    refusal = pipeline.failure("create", *flags)
    assert "invalid credentials" in refusal
    secret.write_text(secured.CANARY)
    assert numbers(pipeline.create(*flags), topic) == [1]
    assert secured.CANARY not in refusal + str(pipeline.status()) + pipeline.target.text()


@pytest.mark.full
def test_a_client_certificate_and_the_cas_of_the_environment(apache, authority, make_server, topic, monkeypatch):
    apache.produce(topic, numbered([1]))
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.path))
    identity = authority.issue("reader")
    flags = ["--from", f"kafka://{apache.listeners['SSL']}", "--topics", topic]
    flags += ["--source-cert-file", identity.certificate, "--source-key-file", identity.key]
    assert numbers(Pipeline(make_server().start(), "p").create(*flags), topic) == [1]


def test_every_kafka_property_is_accepted(own, pipeline, topic):
    settings = {
        "broker.address.family": "v4", "client.id": "c", "client.rack": "r", "fetch.max.bytes": 50 << 20, "fetch.min.bytes": 2,
        "fetch.wait.max.ms": 20, "max.partition.fetch.bytes": 1000, "queued.max.messages.kbytes": 1, "sasl.mechanism": "PLAIN",
        "security.protocol": "plaintext", "socket.timeout.ms": 30_000, "ssl.endpoint.identification.algorithm": "none",
    }
    own.produce(topic, numbered(range(500)))
    pipeline.create("--from", f"kafka://{own.address}", "--topics", topic, *properties(settings))
    assert numbers(pipeline, topic) == list(range(500))


def read_backlogs(source, target, names, records):
    """Fills each topic with records of 1 kB, and checks their rows. Returns the worker's peak memory in MiB."""
    for created in source.admin.create_topics([NewTopic(name, 1) for name in names]).values():
        created.result(5 * LIMIT_S)
    chance, producer = random.Random(1), source.producer({"enable.idempotence": True, "linger.ms": 100})
    texts = [json.dumps({"n": number, "text": chance.randbytes(490).hex()}) for number in range(records)]
    for name in names:
        producer.list_topics(name, LIMIT_S)
        for text in texts:
            producer.produce(name, text)
        assert producer.flush(2 * LIMIT_S) == 0
    origin = [] if source.server is target else ["--from", f"kafka://{source.address}"]
    with Pipeline(target, "backlog") as pipeline:
        pipeline.create(*origin, "--topics", names[0].rstrip("0") + ".*", "--buckets", "1")
        expected = [records] * len(names)
        poll(lambda: [table["changes"] for table in pipeline.status()["tables"]] == expected, "rows are missing", 600, 0.5)
        pipeline.sync()
        [pid] = worker_pids(target.process.pid)
        peak = int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) >> 10
        for name in names[:: 1 + len(names) // 10]:
            assert [row["n"] for row in scan(target, f"backlog.{name}", "--columns", "n")] == list(range(records))
    print(f"{len(names)} topics of {records} kB: the worker peaked at {peak} MiB")
    return peak


@pytest.mark.parametrize("by_kafka", [False, True])
def test_topics_with_backlogs_take_turns(own, make_listener, topic, by_kafka):
    target = make_listener({"strom.ingest.memory": "1mb"})
    read_backlogs(own if by_kafka else target, target.server, [f"{topic}_{number}" for number in range(4)], 2500)


@pytest.mark.full
@pytest.mark.parametrize(
    ("fixture", "topics", "records"), [("apache", 24, 15_000), ("apache", 500, 700), ("listener", 100, 3500)]
)
def test_all_topics_share_one_memory_budget(request, listener, topic, fixture, topics, records):
    names = [f"{topic}_{number}" for number in range(topics)]
    assert read_backlogs(request.getfixturevalue(fixture), listener.server, names, records) < 220


@pytest.mark.parametrize("fixture", ["listener", pytest.param("apache", marks=pytest.mark.full)])
def test_gaps_and_replacements_in_kafka_stop_the_table(request, fixture, own, pipeline, topic):
    source = request.getfixturevalue(fixture)
    source.create(topic, 2)
    source.produce(topic, [*numbered([0], partition=0), *numbered([1], partition=1)], {"compression.type": "zstd"})
    pipeline.create("--from", f"kafka://{source.address}", "--topics", topic)
    assert numbers(pipeline, topic) == [0, 1]

    pipeline.run("pause")
    source.produce(topic, numbered([2, 3], partition=0))
    result(delete_records(source, topic, 2))
    pipeline.run("resume")
    assert "were deleted before they were read" in stop_reason(pipeline)
    pipeline.run("resync")
    assert numbers(pipeline, topic) == [0, 1, 3]

    # The new topic is longer than the old one, so its offsets reveal nothing.
    pipeline.run("pause")
    result(source.admin.delete_topics([topic]))
    poll(lambda: not source.partitions(topic), "the topic is not deleted", LIMIT_S)
    source.create(topic, 2)
    source.produce(topic, [*numbered(range(10, 15), partition=0), *numbered(range(15, 20), partition=1)])
    pipeline.run("resume")
    assert "was recreated" in stop_reason(pipeline)
    pipeline.run("resync")
    assert numbers(pipeline, topic) == [0, 1, 3, *range(10, 20)]

    own.create(topic, 2)
    pipeline.run("alter", "--from", f"kafka://{own.address}")
    assert "expected cluster ID" in stop_reason(pipeline)


@pytest.mark.full
def test_a_recreated_kafka_topic_with_older_records_stops_the_table(apache, pipeline, topic):
    def fill(first, timestamp):
        apache.create(topic, 3, {"retention.ms": "-1"})
        for partition in range(3):
            keyed = numbered(range(first, first + 5000), key=str(partition), partition=partition, timestamp=timestamp)
            apache.produce(topic, keyed)

    fill(0, 2000)
    pipeline.create("--from", f"kafka://{apache.address}", "--topics", topic, "--mode", "upsert").sync()
    pipeline.run("pause")
    result(apache.admin.delete_topics([topic]))
    poll(lambda: not apache.partitions(topic), "the topic is not deleted", LIMIT_S)
    fill(1, 1000)
    pipeline.run("resume")
    assert "was recreated" in pipeline.failure("sync")
    pipeline.run("resync")
    pipeline.sync()
    assert [row["n"] for row in pipeline.rows(topic, "key")] == [5000] * 3


def test_a_kafka_pipeline_names_its_registry(make_server, topic):
    source, target = (start_with_registry(make_server()) for _ in range(2))
    for clients, field in ((source, "n"), (target, "unrelated")):
        assert Registry(clients.server).register("s", record(**{field: "int"})) == 1
    source.produce(topic, [(1).to_bytes(5) + b"\2"])
    flags = ["--from", f"kafka://{source.address}", "--topics", topic, "--format", "registry"]
    pipeline = Pipeline(target.server, "p")
    assert "--registry URL" in pipeline.failure("create", *flags)
    for url in ("localhost", "http://", "http://me:c4nary@localhost", "http://localhost/?c4nary"):
        error = pipeline.failure("create", *flags, "--registry", url)
        assert "invalid --registry" in error
        assert "c4nary" not in error
    assert "requires a URL" in pipeline.failure("create", *flags, "--registry-ca-file", "ca.pem")
    assert "requires --format" in pipeline.failure("create", "--topics", topic, "--registry", "builtin")
    assert numbers(pipeline.create(*flags, "--registry", source.registry_url), topic) == [1]
    assert "--registry URL" in pipeline.failure("alter", "--registry", "")
    assert numbers(Pipeline(source.server, "p").create(*flags, "--registry", "builtin"), topic) == [1]


@pytest.mark.full
def test_a_deleted_kafka_topic_stops_its_table(listener, pipeline, topic):
    listener.create(topic)
    pipeline.create("--from", f"kafka://{listener.address}", "--topics", topic).sync()
    result(listener.admin.delete_topics([topic]))
    assert "the topic was deleted" in stop_reason(pipeline)


@pytest.mark.full
def test_only_committed_transactions_arrive(apache, pipeline, topic):
    apache.create(topic)
    producer = apache.producer({"transactional.id": topic, "transaction.timeout.ms": 600_000})
    producer.init_transactions(LIMIT_S)
    for number, end in enumerate([producer.commit_transaction, producer.abort_transaction, producer.flush]):
        producer.begin_transaction()
        producer.produce(topic, **numbered([number])[0])
        producer.flush(LIMIT_S)
        end(LIMIT_S)
    pipeline.create("--from", f"kafka://{apache.address}", "--topics", topic)
    assert numbers(pipeline, topic) == [0]
    producer.commit_transaction(LIMIT_S)
    poll(lambda: numbers(pipeline, topic) == [0, 2], "the last transaction does not arrive", LIMIT_S)


@pytest.mark.full
def test_kafka_is_read_with_a_login_over_tls(make_server, pipeline, topic, tmp_path):
    authority, secret = Authority(tmp_path), tmp_path / "password"
    options = secured.SECURED | {"security.protocol.map": "FLUSS:SASL,KAFKA:SASL"} | authority.server_options(listeners="KAFKA")
    source = secured.start(with_kafka_listener(make_server(options)))
    tls = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(authority.path)}
    log_in(source, "admin", settings=tls).produce(topic, numbered([1]))
    flags = ["--from", f"kafka://admin@{source.kafka_address}", "--topics", topic, "--password-file", secret]
    flags += ["--kafka-property", "sasl.mechanism=SCRAM-SHA-512"]
    secret.write_text("wrong")
    assert "valid keys" in pipeline.failure("create", *flags, "--kafka-property", "isolation.level=read_uncommitted")
    assert "certificate" in pipeline.failure("create", *flags)
    flags += ["--source-ca-file", authority.path]
    assert "authentication" in pipeline.failure("create", *flags)
    secret.write_text(secured.password("admin"))
    assert numbers(pipeline.create(*flags), topic) == [1]
    assert secured.CANARY not in str(pipeline.status()) + pipeline.target.text()


@pytest.mark.full
def test_debezium_mirrors_a_table(own, pipeline, topic, tmp_path):
    changes, table = f"{topic}.{DATABASE}.orders", f"{DATABASE}.orders"
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins/debezium").symlink_to(jars("debezium"))
    with_schemas = {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}
    row = {"price": "-12.50", "day": "2024-02-29", "at": "2024-02-29 01:02:03.000004", "span": "-30:00:00.000001"}

    def await_changes(count):
        poll(lambda: own.partitions(changes) and own.offsets(changes)[1] >= count, "Debezium is behind", 4 * LIMIT_S, 0.5)

    pipeline.create("--topics", rf"{topic}\..*", "--format", "connect-json", "--mode", "debezium")
    with MariaDb(tmp_path) as database, worker(own, topic, tmp_path) as port:
        database.start()
        database.run(
            f"CREATE TABLE {table} (id INT PRIMARY KEY, n INT, price DECIMAL(9, 2), day DATE, at DATETIME(6), span TIME(6))"
        )
        database.run(f"INSERT INTO {table} VALUES " + ", ".join(str((key, 0, *row.values())) for key in (1, 2, 3)))
        call(port, "PUT", "/connectors/shop/config", connector_settings(own, topic, database) | with_schemas)
        await_changes(3)
        database.run(f"ALTER TABLE {table} MODIFY n BIGINT, ADD data BLOB")
        database.run(f"UPDATE {table} SET id = 4, n = {1 << 40}, data = x'00ff', span = '01:02:03' WHERE id = 2")
        database.run(f"DELETE FROM {table} WHERE id = 3")
        await_changes(8)
    pipeline.sync()
    moved = {"id": 4, "n": 1 << 40, "data": "00ff", "span": "01:02:03.000000"}
    assert pipeline.rows(changes.replace(".", "_")) == [row | {"id": 1, "n": 0, "data": None}, row | moved]
    assert types(pipeline, changes.replace(".", "_")).items() >= {"price": "DECIMAL(9, 2)", "at": "TIMESTAMP(6)"}.items()


@pytest.mark.full
def test_flink_writes_avro_with_the_built_in_registry(own, pipeline, topic, tmp_path):
    own.create(topic, 2)
    options = {"connector": "upsert-kafka", "topic": topic, "properties.bootstrap.servers": own.address}
    for part in ("key", "value"):
        options |= {f"{part}.format": "avro-confluent", f"{part}.avro-confluent.url": own.registry_url}
    listed = ", ".join(f"{key!r} = {value!r}" for key, value in options.items())
    statements = [
        f"CREATE TABLE totals (id INT PRIMARY KEY NOT ENFORCED, total DECIMAL(38, 2), since DATE) WITH ({listed})",
        "INSERT INTO totals SELECT k, SUM(v), DATE '2024-02-29' FROM (VALUES (1, 1.25), (2, 2.00), (1, 0.50)) t(k, v) GROUP BY k",
    ]
    jvm = [*SMALL_JVM, *FLINK_OPENS, f"-Djava.io.tmpdir={tmp_path}"]
    output_of(java_command(POMS / "FlinkSql.java", *statements, jvm=jvm, pom="flink"))
    pipeline.create("--topics", topic, "--format", "registry", "--mode", "upsert").sync()
    assert pipeline.rows(topic) == [
        {"id": key, "total": total, "since": "2024-02-29"} for key, total in ((1, "1.75"), (2, "2.00"))
    ]


@pytest.mark.full
def test_an_existing_registry_is_read_with_a_login_over_tls(make_server, make_listener, tmp_path):
    authority, login = Authority(tmp_path), tmp_path / "login"
    other = secured.start(make_server(secured.SECURED | REGISTRY | authority.server_options()))
    registry = Registry(other, "admin", authority.path)
    schema_id = registry.register("t-value", record(n="int"))
    login.write_text("admin:wrong")
    settings = {"url": registry.url, "credentials.path": login, "ssl.ca.path": authority.path}
    clients = make_listener({f"strom.registry.{key}": value for key, value in settings.items()})
    clients.produce("t", [schema_id.to_bytes(5) + b"\2"])
    pipeline = Pipeline(clients.server, "p").create("--topics", "t", "--format", "registry")
    pipeline.wait_for(lambda status: "failed to get schema" in str(status))
    login.write_text(f"admin:{secured.password('admin')}")
    assert numbers(pipeline, "t") == [1]

    # A pipeline that names a registry does not get the server's login.
    flags = ["--topics", "t", "--format", "registry", "--registry", registry.url, "--registry-ca-file", authority.path]
    named = Pipeline(clients.server, "named").create(*flags)
    named.wait_for(lambda status: "status 401; check --registry-credentials-file" in str(status))
    assert "expected a regular file" in named.failure("alter", "--registry-credentials-file", tmp_path)
    named.run("alter", "--registry-credentials-file", login)
    assert numbers(named, "t") == [1]
