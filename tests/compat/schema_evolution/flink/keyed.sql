-- Each ALTER TABLE on a primary-key table, then a read of its snapshot and its changelog.
CREATE TABLE t (a INT, id INT, b INT, c INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('strom.schema.layout-changes' = 'true');

INSERT INTO t VALUES (11, 1, 21, 31);

--! snapshot t

ALTER TABLE t MODIFY c BIGINT;

INSERT INTO t VALUES (12, 2, 22, 5000000032);

--! snapshot t

ALTER TABLE t DROP a;

ALTER TABLE t RENAME b TO x;

INSERT INTO t VALUES (3, 23, 33);

--! rows 3
SELECT * FROM t;

--! rows 3
SELECT id, c FROM t /*+ OPTIONS('scan.startup.mode'='earliest') */;

ALTER TABLE t MODIFY id BIGINT NOT NULL;
