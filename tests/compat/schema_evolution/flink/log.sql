-- Each ALTER TABLE on a log table with a computed column, then a projected query.
CREATE TABLE t (id INT, a INT, b INT, c INT NOT NULL, twice AS id * 2);

INSERT INTO t VALUES (1, 11, 21, 31);

ALTER TABLE t RENAME b TO x;

--! rows 1
SELECT x, id FROM t;

--! says strom.schema.layout-changes
ALTER TABLE t DROP a;

ALTER TABLE t SET ('strom.schema.layout-changes' = 'true');

ALTER TABLE t DROP a;

--! rows 1
SELECT x, twice FROM t;

ALTER TABLE t MODIFY x BIGINT COMMENT 'was b';

ALTER TABLE t MODIFY c INT;

ALTER TABLE t ADD a INT;

INSERT INTO t (id, x, c, a) VALUES (2, 5000000022, CAST(NULL AS INT), 12);

--! rows 2
SELECT a, x FROM t;

--! rows 2
SELECT * FROM t;

ALTER TABLE t MODIFY x INT;
