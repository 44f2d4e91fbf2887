"""Fixtures for Kafka clients. A test that takes `broker` runs on Apache Kafka and on Strom, so Kafka checks its assertions."""

import uuid

import pytest

import secured
from kafka_broker import KafkaBroker
from kafka_clients import Clients
from ports import free_port
from role_cluster import RoleCluster
from stores import SESSION_TIMEOUT, Store

# Both brokers check for expired segments this often.
RETENTION_CHECK_MS = 200


def with_kafka_listener(server):
    """Gives a Server or a Role that has not started a Kafka listener on a free port, `server.kafka_address`."""
    server.kafka_port = free_port()
    server.kafka_address = f"localhost:{server.kafka_port}"
    listeners = f"{server.options['bind.listeners']},KAFKA://{server.kafka_address}"
    return server.with_options({"kafka.enabled": "true", "bind.listeners": listeners})


@pytest.fixture(scope="session")
def kafka_process(tmp_path_factory):
    settings = {
        "offsets.topic.num.partitions": 1,
        "transaction.state.log.num.partitions": 1,
        "log.initial.task.delay.ms": 0,
        "log.retention.check.interval.ms": RETENTION_CHECK_MS,
        "log.cleaner.backoff.ms": RETENTION_CHECK_MS,
        "log.cleaner.dedupe.buffer.size": 8 << 20,
        "group.min.session.timeout.ms": 1000,
        "group.consumer.min.heartbeat.interval.ms": 100,
        "group.consumer.heartbeat.interval.ms": 100,
    }
    with KafkaBroker(tmp_path_factory.mktemp("kafka"), settings) as process:
        yield process.start()


@pytest.fixture
def oracle(kafka_process):
    """Clients of Apache Kafka. All tests share the broker, so they need topics and groups of their own."""
    return Clients(kafka_process.address)


@pytest.fixture
def make_listener(make_server):
    """Returns a function that takes options, starts a standalone server with a Kafka listener, and returns its Clients."""

    def make(options=None):
        server = make_server({"log.retention.check-interval": f"{RETENTION_CHECK_MS}ms", **(options or {})})
        return Clients(with_kafka_listener(server).start().kafka_address, server)

    return make


@pytest.fixture
def listener(make_listener):
    """Clients of a standalone Strom server, which is `listener.server`."""
    return make_listener()


@pytest.fixture(params=["oracle", "listener"])
def broker(request):
    return request.getfixturevalue(request.param)


@pytest.fixture
def topic():
    """A name that no other test uses. It is also the name of the topic's table."""
    return f"t{uuid.uuid4().hex[:12]}"


@pytest.fixture
def kafka_cluster(tmp_path):
    """Clients of three tablet servers. `.server` is the RoleCluster, and `.server.tablets` has its servers by ID."""
    options = {
        "default.replication.factor": 3,
        "log.replica.min-in-sync-replicas-number": 2,
        SESSION_TIMEOUT: "4s",
    }
    (tmp_path / "store").mkdir()
    with Store(tmp_path / "store") as store, RoleCluster(tmp_path / "kafka", store, options) as cluster:
        cluster.tablets = [with_kafka_listener(cluster.tablet(server_id)) for server_id in range(3)]
        cluster.start(cluster.coordinator)
        cluster.start(*cluster.tablets)
        clients = Clients(",".join(tablet.kafka_address for tablet in cluster.tablets), cluster)
        clients.await_brokers(3)
        yield clients


def log_in(server, user, mechanism="PLAIN", password=None, settings=None):
    login = {"sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password or secured.password(user)}
    return Clients(server.kafka_address, server, {"security.protocol": "SASL_PLAINTEXT", **login, **(settings or {})})
