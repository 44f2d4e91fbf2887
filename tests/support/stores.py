"""The metadata store of test clusters, and the names of its options. STROM_TEST_STORE=zookeeper selects ZooKeeper."""

import os

from etcd import Etcd
from roles import ZooKeeper

STORE = os.environ.get("STROM_TEST_STORE", "etcd")  # also its directory in a cluster of `strom cluster start`
Store, STORE_NAME, STORE_ADDRESS, STORE_ROOT, DEFAULT_ROOT, _CLIENT = {
    "etcd": (Etcd, "etcd", "strom.etcd.endpoints", "strom.etcd.root", "/strom", "strom.etcd"),
    "zookeeper": (ZooKeeper, "ZooKeeper", "zookeeper.address", "zookeeper.path.root", "/fluss", "zookeeper.client"),
}[STORE]
SESSION_TIMEOUT, CONNECTION_TIMEOUT = f"{_CLIENT}.session-timeout", f"{_CLIENT}.connection-timeout"
