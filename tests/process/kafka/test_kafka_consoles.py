"""The requests that consoles, exporters and Kafka's scripts send, in every version that the broker advertises."""

import shutil
import signal

import pytest

from cli import strom
from harness import poll
from kafka_acls import CLUSTER, rule
from kafka_clients import LIMIT_S, Clients
from kafka_fixtures import with_kafka_listener
from kafka_messages import Requests
from role_cluster import RoleCluster
from stores import SESSION_TIMEOUT, Store

CLUSTER_DENIED, UNKNOWN_TOPIC, POLICY_VIOLATION, NOT_NEEDED = 31, 3, 44, 84


@pytest.fixture
def requests(broker):
    with Requests(broker.address) as connection:
        yield connection


def in_each_version(requests, name, first=0, **fields):
    responses = [requests.ask(name, version, **fields) for version in requests.versions(name) if version >= first]
    assert responses
    return responses


def test_the_cluster_is_described_with_its_operations(broker, requests):
    asked = {"IncludeClusterAuthorizedOperations": True, "IncludeFencedBrokers": True}
    for response in in_each_version(requests, "DescribeCluster", **asked):
        [node] = response["Brokers"]
        assert (f"{node['Host']}:{node['Port']}", node.get("IsFenced", False)) == (broker.address, False)
        assert response["ClusterAuthorizedOperations"] == sum(1 << bit for bit in (5, 7, 8, 9, 10, 11, 12))
    assert requests.ask("DescribeCluster", 2)["ClusterAuthorizedOperations"] == -(2**31)
    assert [requests.ask("DescribeCluster", 1, EndpointType=kind)["ErrorCode"] for kind in (2, 3)] == [114, 115]


def test_log_directories_have_the_sizes_of_their_disks(broker, requests, topic):
    broker.create(topic)
    broker.produce(topic, [bytes(1000)])
    for response in in_each_version(requests, "DescribeLogDirs", 4, Topics=[{"Topic": topic, "Partitions": [0]}]):
        [directory] = response["Results"]
        assert 0 < directory["UsableBytes"] <= directory["TotalBytes"] <= shutil.disk_usage(directory["LogDir"]).total
        assert directory["Topics"][0]["Partitions"][0]["PartitionSize"] > 1000


def test_a_settled_cluster_has_no_reassignments_elections_or_tokens(broker, requests, topic):
    broker.create(topic)
    assert [(one["ErrorCode"], one["Topics"]) for one in in_each_version(requests, "ListPartitionReassignments")] == [(0, [])]
    asked = [{"Topic": topic, "Partitions": [0, 1]}, {"Topic": "missing", "Partitions": [0]}]
    for election in (0, 1):
        for response in in_each_version(requests, "ElectLeaders", ElectionType=election, TopicPartitions=asked):
            results = response["ReplicaElectionResults"]
            codes = {(one["Topic"], part["PartitionId"]): part["ErrorCode"] for one in results for part in one["PartitionResult"]}
            assert codes == {(topic, 0): NOT_NEEDED, (topic, 1): UNKNOWN_TOPIC, ("missing", 0): UNKNOWN_TOPIC}
    assert not any(one["PartitionResult"] for one in requests.ask("ElectLeaders", 2)["ReplicaElectionResults"])
    for verb in ("Create", "Renew", "Expire", "Describe"):
        assert {one["ErrorCode"] for one in in_each_version(requests, f"{verb}DelegationToken")} == {64}


def test_config_resources_are_listed_and_described(broker, requests, topic):
    broker.create(topic, config={"cleanup.policy": "compact"})
    assert requests.ask("ListConfigResources", 0)["ConfigResources"] == []
    listed = {(one["ResourceType"], one["ResourceName"]) for one in requests.ask("ListConfigResources", 1)["ConfigResources"]}
    assert {(2, topic), (4, "0"), (8, "0")} <= listed
    brokers = requests.ask("ListConfigResources", 1, ResourceTypes=[4])["ConfigResources"]
    assert brokers == [{"ResourceName": "0", "ResourceType": 4}]
    assert requests.ask("ListConfigResources", 1, ResourceTypes=[3])["ErrorCode"] == 35

    def settings(kind, name, *keys):
        resource = {"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": list(keys)}
        [found] = requests.ask("DescribeConfigs", 4, Resources=[resource], IncludeDocumentation=True)["Results"]
        assert kind not in (2, 4) or all(one["Documentation"] for one in found["Configs"])
        return {one["Name"]: one["Value"] for one in found["Configs"]}

    assert settings(32, "any", "consumer.session.timeout.ms") == {"consumer.session.timeout.ms": "45000"}
    expected = {"offsets.retention.minutes": "10080", "transaction.max.timeout.ms": "3600000"}
    assert settings(4, "0", *expected) == expected
    assert settings(2, topic, "retention.ms") == {"retention.ms": "604800000"}
    asked = {"ResourceType": 2, "ResourceName": topic, "ConfigurationKeys": ["cleanup.policy"]}
    [policy] = requests.ask("DescribeConfigs", 4, Resources=[asked], IncludeSynonyms=True)["Results"][0]["Configs"]
    assert [(one["Value"], one["Source"]) for one in policy["Synonyms"]] == [("compact", 1), ("delete", 5)]


def test_invalid_quota_filters_are_refused(requests):
    user = {"EntityType": "user", "MatchType": 2}
    filters = [[user], [user, user], [user | {"MatchType": 0}], [user, user | {"EntityType": "ip"}], [user | {"EntityType": "x"}]]
    assert [requests.ask("DescribeClientQuotas", 1, Components=one)["ErrorCode"] for one in filters] == [0, 42, 42, 42, 35]


def test_each_request_needs_its_operation_on_the_cluster(guarded):
    needs = {
        "DescribeLogDirs": "describe", "ListPartitionReassignments": "describe", "DescribeQuorum": "describe",
        "DescribeClientQuotas": "describe_configs", "ListConfigResources": "describe_configs",
        "ElectLeaders": "alter", "AlterPartitionReassignments": "alter", "UpdateFeatures": "alter",
    }
    with guarded.requests("alice") as requests:
        def denied():
            return {name for name in needs if requests.ask(name, requests.versions(name)[-1])["ErrorCode"] == CLUSTER_DENIED}

        assert requests.ask("DescribeDelegationToken", 3)["ErrorCode"] == 61
        missing = set(needs.values())
        for operation in ("describe", "describe_configs", "alter"):
            assert denied() == {name for name in needs if needs[name] in missing}
            guarded.grant(rule("alice", operation, *CLUSTER))
            missing.remove(operation)
        assert denied() == set()


def test_quotas_are_shown_as_those_of_users(make_listener):
    listener = make_listener({"strom.quota.write-rate": "*:1mb,etl:unlimited"})
    strom(listener.server, "cluster", "config", "--set", "strom.quota.read-rate=etl:2kb")
    default, etl = {None: {"producer_byte_rate": 2**20}}, {"etl": {"producer_byte_rate": 2**63, "consumer_byte_rate": 2048}}
    user = {"EntityType": "user"}
    cases = [([], default | etl), ([user | {"MatchType": 1}], default), ([user | {"MatchType": 0, "Match": "etl"}], etl)]
    with Requests(listener.address) as requests:
        for components, expected in [*cases, ([{"EntityType": "client-id", "MatchType": 2}], {})]:
            for response in in_each_version(requests, "DescribeClientQuotas", Components=components):
                found = {one["Entity"][0]["EntityName"]: one["Values"] for one in response["Entries"]}
                assert {name: {one["Key"]: one["Value"] for one in values} for name, values in found.items()} == expected


def test_what_strom_does_not_do_gets_an_error_with_the_alternative(listener, topic):
    listener.create(topic)
    with Requests(listener.address) as requests:
        entry = {"Entity": [{"EntityType": "user", "EntityName": "a"}], "Ops": [{"Key": "producer_byte_rate", "Value": 1e6}]}
        for response in in_each_version(requests, "AlterClientQuotas", Entries=[entry]):
            [found] = response["Entries"]
            assert (found["ErrorCode"], found["Entity"]) == (POLICY_VIOLATION, entry["Entity"])
            assert "strom cluster config" in found["ErrorMessage"]
        moves = [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "Replicas": [0]}, {"PartitionIndex": 1}]}]
        for response in in_each_version(requests, "AlterPartitionReassignments", Topics=moves):
            known, unknown = response["Responses"][0]["Partitions"]
            assert (known["ErrorCode"], unknown["ErrorCode"]) == (POLICY_VIOLATION, UNKNOWN_TOPIC)
            assert "strom cluster rebalance" in known["ErrorMessage"]
        assert {one["ErrorCode"] for one in in_each_version(requests, "DescribeQuorum")} == {35}
        assert {one["ErrorCode"] for one in in_each_version(requests, "UpdateFeatures")} == {42}


@pytest.mark.full
def test_a_rebalance_is_listed_as_reassignments(tmp_path, topic):
    """The move cannot end while the server that it copies from is paused."""
    (tmp_path / "store").mkdir()
    with Store(tmp_path / "store") as store, RoleCluster(tmp_path / "cluster", store, {SESSION_TIMEOUT: "60s"}) as cluster:
        source, target = (with_kafka_listener(cluster.tablet(server_id)) for server_id in range(2))
        cluster.start(cluster.coordinator, source)
        clients = Clients(source.kafka_address)
        clients.create(topic)
        cluster.start(target)
        clients.await_brokers(2)
        Clients(target.kafka_address).await_partitions(topic, 1)
        strom(cluster, "cluster", "tag", 0, "permanent-offline")
        with Requests(target.kafka_address) as requests:
            def moves(**fields):
                return requests.ask("ListPartitionReassignments", 0, **fields)["Topics"]

            source.process.send_signal(signal.SIGSTOP)
            strom(cluster, "cluster", "rebalance", "start")
            move = {"PartitionIndex": 0, "Replicas": [1, 0], "AddingReplicas": [1], "RemovingReplicas": [0]}
            assert moves() == [{"Name": topic, "Partitions": [move]}]
            assert moves(Topics=[{"Name": topic, "PartitionIndexes": [1]}]) == []
            source.process.send_signal(signal.SIGCONT)
            poll(lambda: not moves(), "the move does not end", LIMIT_S)


@pytest.mark.full
def test_kafkas_scripts_read_the_cluster(broker, topic):
    broker.create(topic)
    assert "No partition reassignments found" in broker.tool("reassign.ReassignPartitionsCommand", "--list")
    election = ["--election-type", "preferred", "--topic", topic, "--partition", 0]
    assert "already elected" in broker.tool("LeaderElectionCommand", *election)
    assert "num.partitions=1" in broker.tool("ConfigCommand", "--describe", "--all", "--entity-type", "brokers")
    assert "consumer.session.timeout.ms=45000" in broker.tool("ConfigCommand", "--describe", "--all", "--group", topic)
    assert broker.tool("ConfigCommand", "--describe", "--entity-type", "clients") == ""
