"""The database pipelines in fixtures/format-3-databases.tar.xz. It describes stored bytes, so its values must not change.

All are paused, so that none connects to the port that its source had. Each mirrors the table `t` of a database of its name.
"""

MARIADB = "binlog"
# These read PostgreSQL. Another reader advanced the slot of the second, and the publication of the third was dropped.
STREAMING, ADVANCED, UNPUBLISHED = "streaming", "advanced", "unpublished"
# The archive has MariaDB's binlog, and a JSON object with PostgreSQL's system identifier, slot names and advanced position.
BINLOG, POSTGRES_FACTS = "binlog.000001", "postgres.json"

COPIED = [
    "CREATE TABLE t (id int PRIMARY KEY, v varchar(20))",
    "CREATE TABLE private (id int PRIMARY KEY)",
    "INSERT INTO t VALUES (1, 'one'), (2, 'two'), (3, 'three')",
]
STREAMED = ["UPDATE t SET v = 'zwölf' WHERE id = 2", "DELETE FROM t WHERE id = 3", "INSERT INTO t VALUES (4, NULL)"]
MIRRORED = [{"id": 1, "v": "one"}, {"id": 2, "v": "zwölf"}, {"id": 4, "v": None}]
# These ran after the pause.
UNREAD = ["DELETE FROM t WHERE id = 1", "INSERT INTO t VALUES (5, 'unread')"]
