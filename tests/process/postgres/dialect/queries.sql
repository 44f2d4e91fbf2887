-- Each line is a query. The marks are those of expressions.sql.

-- Names and order
SELECT * FROM v ORDER BY id
SELECT ID, V.I AS Mixed, i AS "Mixed Case", i plain, (i), i + 1, i + 1, shop.v.s, (SELECT max(i) FROM v), EXISTS (SELECT 1), i AS from FROM Shop.V ORDER BY 1
SELECT i FROM v ORDER BY i DESC
SELECT i FROM v ORDER BY i NULLS FIRST
SELECT x FROM v ORDER BY ok DESC NULLS LAST, -id
SELECT i::text FROM v ORDER BY v.i + 0
SELECT -i AS i FROM v ORDER BY i
SELECT -i AS i FROM v ORDER BY i + 0
SELECT n / 3 AS third FROM v ORDER BY third DESC
SELECT x FROM v ORDER BY x COLLATE "C" USING >
SELECT a, "A" FROM (SELECT 1 AS a, 2 AS "A") AS both_cases WHERE "A" = 2
SELECT DISTINCT status FROM orders ORDER BY 1
SELECT DISTINCT ON (customer) customer, id FROM orders ORDER BY customer, total DESC
SELECT id FROM orders ORDER BY id OFFSET 1 ROWS FETCH FIRST 2 ROWS ONLY
SELECT id FROM orders ORDER BY id DESC FETCH NEXT ROW ONLY
SELECT id FROM orders ORDER BY id OFFSET 4 LIMIT ALL
SELECT id FROM orders ORDER BY id LIMIT NULL OFFSET '3'
(SELECT id FROM orders ORDER BY id DESC LIMIT 3) UNION ALL (SELECT 0) ORDER BY id
TABLE billing.invoices
SELECT /* a /* nested */ comment */ 1 +/**/2 -- the rest

-- Aggregates and windows
SELECT count(*), count(i), count(DISTINCT ok), sum(t), sum(s), sum(i), sum(b), sum(n), sum(w), sum(d), min(x), max(n), min(tz), max(t) FROM v
SELECT avg(s), avg(i), avg(b), avg(n), avg(w), avg(d), round(avg(i), 2), avg(i)::int, sum(n) / count(*), sum(i) / count(*), sum(i) / 2.0, avg(DISTINCT i) FROM v
SELECT sum(i), avg(i), max(x), count(*), array_agg(i), string_agg(x, ','), json_agg(i) FROM v WHERE false
SELECT sum(ts - day), avg(ts - day), max(ts - day), sum(ok::int), bool_and(ok), bool_or(ok), every(i > 0), bit_or(i) FROM v
~ SELECT stddev(i), variance(n), stddev_pop(d), var_pop(b), corr(i, d), covar_samp(i, d), regr_slope(i, d), regr_count(i, d), sum(f), avg(f) FROM v
SELECT string_agg(x, ', ' ORDER BY id DESC), string_agg(DISTINCT i::text, '' ORDER BY i::text), array_agg(i ORDER BY i DESC), array_agg(DISTINCT ok ORDER BY ok), json_agg(n ORDER BY id), jsonb_object_agg(id, x), json_object_agg(id, i ORDER BY id) FROM v
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY total), percentile_cont(ARRAY[0.25, 0.75]) WITHIN GROUP (ORDER BY id), percentile_disc(0.5) WITHIN GROUP (ORDER BY total DESC), mode() WITHIN GROUP (ORDER BY customer), percentile_cont(0.5) WITHIN GROUP (ORDER BY placed - '2024-03-01') FROM orders
SELECT status, count(*) FILTER (WHERE total > 30), avg(total) FILTER (WHERE id > 1), 100.0 * count(*) / sum(count(*)) OVER () FROM orders GROUP BY status HAVING avg(total) > 1 ORDER BY avg(total) DESC
SELECT date_trunc('day', placed) AS day, sum(total) AS total FROM orders GROUP BY day HAVING sum(total) > 0 ORDER BY 1
SELECT floor(extract(epoch from placed)/7200)*7200 AS "time", avg(total) AS "value" FROM orders WHERE placed BETWEEN '2024-03-01T00:00:00Z' AND '2024-03-03T00:00:00Z' GROUP BY 1 ORDER BY 1
SELECT to_char(placed, 'YYYY-MM-DD'), id / 2, 'x', count(*) FROM orders GROUP BY to_char(placed, 'YYYY-MM-DD'), (id / 2), 3 ORDER BY 1, 2
= SELECT total / 4, count(*) FROM orders GROUP BY total / 4 ORDER BY total / 4
SELECT customer, status, grouping(customer, status), sum(total) FROM orders GROUP BY ROLLUP (customer, status) ORDER BY 1, 2
SELECT customer, status, count(*) FROM orders GROUP BY GROUPING SETS ((customer), (status), ()) ORDER BY 1, 2
SELECT id, row_number() OVER (ORDER BY i DESC), rank() OVER w, ntile(2) OVER w, percent_rank() OVER w, lag(i) OVER w, lead(n, 1, 0.00) OVER w, first_value(x) OVER w, nth_value(i, 2) OVER w FROM v WINDOW w AS (ORDER BY id) ORDER BY id
SELECT id, sum(id) OVER (PARTITION BY status ORDER BY id), avg(total) OVER (ORDER BY id ROWS BETWEEN 2 PRECEDING AND CURRENT ROW), count(*) OVER (ORDER BY placed RANGE BETWEEN '90 minutes' PRECEDING AND CURRENT ROW), total / sum(total) OVER () FROM orders ORDER BY id
SELECT o.*, count(*), max(v.x) FROM orders o JOIN v ON v.id <= o.customer GROUP BY o.ID HAVING o.status > 'a' ORDER BY o.total
SELECT array_agg(DISTINCT i), string_agg(DISTINCT x, ','), string_agg(x, NULL ORDER BY id), string_agg(bin, '\x00' ORDER BY id), json_agg(DISTINCT i), jsonb_agg(ints ORDER BY id), min(x::varchar) FROM v
SELECT json_agg(o ORDER BY id), json_agg(ARRAY[id] ORDER BY id), sum(interval '1000000 hours') FROM (SELECT id, status FROM orders) o
SELECT placed + interval '1 month', placed + interval '30 days', count(*) FROM orders GROUP BY placed + interval '30 days', placed + interval '1 month' ORDER BY 1
SELECT DISTINCT i * interval '3000 hours' FROM v ORDER BY 1 DESC
SELECT ts - day FROM v UNION SELECT interval '3000000 hours' ORDER BY 1

-- FROM and subqueries
SELECT * FROM (SELECT status, id FROM orders) a JOIN (SELECT total, id FROM orders) b USING (id) ORDER BY id
SELECT * FROM (SELECT x, id FROM v) a NATURAL FULL JOIN (SELECT status, id + 1 AS id FROM orders) b ORDER BY id
SELECT o.id, v.*, o.id / 2 FROM orders AS o LEFT OUTER JOIN v ON v.id = o.id AND v.ok ORDER BY o.id LIMIT 2
SELECT a.id, b.id, c.id FROM (v a CROSS JOIN v b) RIGHT JOIN orders c ON a.id = c.id AND b.id = c.id ORDER BY 3
SELECT id, top FROM v, LATERAL (SELECT max(total) / v.id AS top FROM orders WHERE customer = v.id AND v.id < 3) best ORDER BY id LIMIT 0
SELECT id, (SELECT count(*) / 2 FROM orders WHERE customer = v.id), id IN (SELECT customer FROM orders WHERE id > 4), id > ALL (SELECT 1), NOT EXISTS (SELECT * FROM orders WHERE total > n) FROM v ORDER BY id
SELECT first, second / 2 FROM orders AS o (first, second) ORDER BY 1
= SELECT mean, mean * 2, round(mean, 1) FROM (SELECT avg(total) / 7 AS mean FROM orders) AS means
SELECT row_to_json(o), to_jsonb(o) FROM (SELECT id, total, placed FROM orders) o ORDER BY id
SELECT * FROM big_orders WHERE id / 2 = 2 ORDER BY id DESC
= WITH totals AS (SELECT customer, sum(id) AS ids FROM orders GROUP BY 1), halves (who, half) AS MATERIALIZED (SELECT customer, ids / 2 FROM totals) SELECT * FROM halves ORDER BY who
WITH RECURSIVE least_one AS (SELECT 2 AS n UNION SELECT 1 ORDER BY 1 LIMIT 1) SELECT n FROM least_one
WITH RECURSIVE steps (n) AS (SELECT 100 UNION ALL SELECT n / 3 FROM steps WHERE n > 0) SELECT n FROM steps ORDER BY n
= WITH RECURSIVE growth AS (SELECT 1 AS year, 100::numeric AS amount UNION ALL SELECT year + 1, amount * 1.05 FROM growth WHERE year < 4) SELECT * FROM growth ORDER BY 1
VALUES (1, 'a', NULL), (2147483648, NULL, date '2024-01-01') ORDER BY column1 DESC
SELECT column1 / 2, b FROM (VALUES (7, '{1}'::int[]), (9, '{2}')) AS t (column1, b) ORDER BY 1
SELECT 1 AS n, NULL AS day UNION ALL SELECT b, day FROM v UNION SELECT 2, '2020-01-01' ORDER BY n DESC, 2
= SELECT sum(b) FROM v UNION ALL SELECT 1.55 UNION ALL SELECT avg(i) FROM v ORDER BY 1
SELECT id FROM orders EXCEPT SELECT id FROM v INTERSECT (SELECT 1 UNION SELECT 2) ORDER BY 1 LIMIT 3
SELECT j.id / 2, status FROM (v JOIN orders USING (id)) j WHERE EXISTS (SELECT FROM v WHERE f IN (SELECT 1000000)) ORDER BY id

-- Functions that return sets
SELECT * FROM generate_series(1, 3)
SELECT g, g / 2 FROM generate_series(10, 1, -4) g ORDER BY 1
SELECT generate_series(1, 3), generate_series(1::bigint, 2)
= SELECT * FROM generate_series(0, 1, 0.25) AS s (x)
SELECT d, d::date FROM generate_series(date '2024-03-30', date '2024-04-01', '1 day') AS d ORDER BY 1
SELECT * FROM generate_series('2024-01-31'::timestamp, '2024-04-01', interval '1 month') WITH ORDINALITY
SELECT id, item, place FROM v, unnest(ints) WITH ORDINALITY AS u (item, place) ORDER BY id, place
SELECT id, word FROM v LEFT JOIN LATERAL unnest(words) AS word ON true ORDER BY 1, 2
SELECT * FROM unnest(ARRAY[1, 2], ARRAY['a']) AS u (a, b) ORDER BY a
SELECT unnest(ints) / 2, generate_subscripts(ints, 1) FROM v WHERE id = 1 ORDER BY 2
SELECT regexp_matches('a1 b2', '([a-z])(\d)', 'g'), regexp_split_to_table('a b', ' ')
SELECT key, value FROM v, json_each_text(doc::json) WHERE id = 1 ORDER BY 1
SELECT e, e->>0, jsonb_object_keys('{"b": 1}') FROM v, jsonb_array_elements(doc::jsonb->'list') AS e WHERE id = 1 ORDER BY e::text
SELECT * FROM lower('A'), abs(-1) AS a

-- Whole rows of an outer join
SELECT v.id, count(o.*), count(o), json_agg(o ORDER BY o.id) FROM v LEFT JOIN (SELECT id, customer FROM orders) o ON o.customer = v.id GROUP BY 1 ORDER BY 1
SELECT id, row_to_json(r), r::text, r IS NULL FROM v LEFT JOIN (VALUES (NULL::int)) r(x) ON id = 1 ORDER BY 1
SELECT count(o.*), count(e.*), count(*) FROM orders o FULL JOIN events e ON e.n = o.id * 500
SELECT count(o.*), count(e.*) FROM (orders o JOIN v ON true) RIGHT JOIN events e ON e.n = o.id
SELECT id, to_jsonb(l) FROM v LEFT JOIN LATERAL (SELECT status FROM orders WHERE customer = v.id ORDER BY 1 LIMIT 1) l ON true ORDER BY 1
SELECT v.id, count(o.*), count(e.*) FROM v LEFT JOIN orders o LEFT JOIN events e ON e.n = o.id * 500 ON o.customer = v.id GROUP BY 1 ORDER BY 1
SELECT to_jsonb(o) -> 'id', count(*) FROM v LEFT JOIN orders o ON o.customer = v.id GROUP BY o.id ORDER BY o.id

-- Constants as grouping keys
SELECT 'all' AS k, 5, count(*) FROM v GROUP BY ROLLUP (1, 2) ORDER BY 1, 2
SELECT 1::bigint, - (12), count(*) FROM v GROUP BY GROUPING SETS ((1::bigint, 2), ()) ORDER BY 1
SELECT * FROM (SELECT 1 AS one, ok, count(*) FROM v GROUP BY GROUPING SETS (1, 2)) g WHERE one = 1

-- A volatile operand is evaluated once.
SELECT count(*), min((SELECT ARRAY['a'])[1 + floor(random())::int]) FROM events WHERE floor(random() * 2)::int IN (0, 1)
SELECT count(CASE floor(random() * 3) WHEN 0 THEN 1 WHEN 1 THEN 1 WHEN 2 THEN 1 END) FROM events
SELECT max(nullif(floor(random() * 2), 1)), max(nullif(floor(random() * 2)::int, 1)) FROM events
SELECT bool_and(floor(random() * 2)::int = ANY (ARRAY[0, 1 + 0 * n])) FROM events
SELECT bool_and(nullif((SELECT floor(random() * 2) WHERE n >= 0), 1) IS DISTINCT FROM 1) FROM events
SELECT count(*), sum(c) FROM (SELECT CASE floor(random() * 2) WHEN 0 THEN 'a' WHEN 1 THEN 'b' END, count(*) c FROM events GROUP BY 1) g

-- jsonb
SELECT j FROM unnest('{10,9,-1,-1.5,-10,0,0.5,true,false,null,[],[1],"{}","\"b\"","\"ab\"","[0,0]","{\"a\":2}"}'::text[]) t, LATERAL (SELECT coalesce(t, 'null')::jsonb) l(j) ORDER BY j
SELECT doc::jsonb > '9', doc::jsonb = '100.0', doc::jsonb IN ('100.00', '[]'), greatest(doc::jsonb, '99'), least(doc::jsonb, '101') FROM v ORDER BY id
SELECT count(DISTINCT j) FROM (VALUES ('1'::jsonb), ('1.0'), ('2')) t(j)
SELECT doc::jsonb - 'a', doc::jsonb - ARRAY['list', 'none'], jsonb_strip_nulls(doc::jsonb), (doc::jsonb -> 'list') - -1, (doc::jsonb)['list']['1'] FROM v WHERE id = 1
SELECT json_strip_nulls('{"a": null, "b": [null, {"c": null, "d": 1.50}]}'), ('1'::jsonb)[0]
SELECT * FROM jsonb_to_recordset('[{"a": 1, "b": "x", "c": [1, null], "d": {"e": 1}}, {"b": null, "day": "2024-02-29"}]') AS r(a int, b text, c int[], d jsonb, day date)
SELECT r.* FROM v, json_to_record(doc::json) AS r(price numeric(5, 1), a json, none text) WHERE id = 1
SELECT (jsonb_each(doc::jsonb)).key FROM v WHERE id = 1

-- The digits of numerics
SELECT sqrt(abs(n)), ln(abs(n)), log(abs(w)), log(2, abs(n)), exp(n / 100), n ^ 3, power(abs(n), 0.5), power(n, -2) FROM v ORDER BY id
SELECT sqrt(2e36), 0.5 ^ 17, 1.0001 ^ 100000, exp(-70.0), ln(1.000000000001), 0.0 ^ 0.0, 10.0 ^ -2000000000, sqrt('inf'::numeric)
SELECT variance(i), var_pop(b), stddev(n), stddev_pop(w), var_samp(s) FILTER (WHERE id = 1), stddev_pop(s) FILTER (WHERE id = 1) FROM v
SELECT var_pop(i) OVER (ORDER BY id ROWS 1 PRECEDING), var_pop('inf'::float8) OVER (PARTITION BY id) FROM v ORDER BY id
SELECT 1.5 UNION SELECT i FROM v ORDER BY 1
SELECT ARRAY[1, 2.25], scale('NaN'::numeric), pg_size_pretty(10.5), pg_typeof(sum(i))::text FROM v
SELECT width_bucket(0.3, 0.1, 0.5, 2), width_bucket(n, 0, 25, 2), width_bucket(i, 10, -10, 4), to_char(12345678::real, '99999999'), to_char(2.675::float8, '9.99') FROM v ORDER BY id
SELECT x / 7, random() < 2, random() BETWEEN -1 AND (SELECT 2) FROM (VALUES (0.00000001)) t(x)
SELECT '10'::jsonb > ANY (SELECT '9'::jsonb), '1'::jsonb IN (SELECT '1.0'::jsonb), (SELECT count(*) FROM (SELECT '1'::jsonb j) a JOIN (SELECT '1.0'::jsonb j) b USING (j))
SELECT '10'::jsonb AS j UNION SELECT '9' ORDER BY j
SELECT 1 AS a, 1 AS b, x::text FROM (VALUES ('a'::char(3))) t(x) GROUP BY x, ROLLUP (a) ORDER BY 1

-- Corners of text and time
SELECT make_time(min => 3, hour => 4, sec => 0), make_date(2024, day => 2, month => 3), to_date('2024 10 Wed', 'IYYY IW Dy'), to_timestamp('2024 01.020.001230', 'YYYY SS.MS.US')
SELECT 'a'::char(3) ~ 'a$', regexp_like('a'::char(3), 'a$'), 'a'::char(3) SIMILAR TO 'a', ARRAY['abcd']::varchar(2)[], timestamptz '1975-01-01 SGT'
SELECT x::char(12), x::char(3) || '|', length(x::char(20)), concat(digits::char(4), '|'), digits::char(3) LIKE '42' FROM v ORDER BY id
SELECT regexp_split_to_array(x, '\s*'), regexp_split_to_array(x, 'l*'), regexp_split_to_array(x, '[Hd]') FROM v ORDER BY id
SELECT to_char(7, 'FM99.'), to_char(7, '\"9"a\"b"'), to_char(1e14::float8, '999999999999999.99'), to_char(date '0044-03-15 BC', 'Y,YYY')
SELECT make_timestamptz(2024, 7, 1, 0, 0, 0, '+2'), make_timestamptz(2024, 7, 1, 0, 0, 0, '-05:30'), make_timestamp(-44, 3, 15, 0, 0, 0)
SELECT '2012-01-01 MSK'::timestamptz, timestamp '2011-03-27 02:30' AT TIME ZONE 'MSK', timestamptz '2014-10-25 21:30Z' AT TIME ZONE 'MSK', tz AT TIME ZONE 'MSK' FROM v ORDER BY id
SELECT extract(year FROM t), extract(isoyear FROM t), extract(decade FROM t), date_trunc('century', t::timestamp), date_trunc('decade', t::timestamp) FROM (VALUES (timestamptz '0055-08-10 12:00Z BC'), ('2000-06-01Z')) l(t)
SELECT 'infinity'::timestamp(2), interval '1 2:03' minute to second, extract(epoch FROM timetz '13:30-04'), to_timestamp('2000 -10', 'YYYY TZH'), to_timestamp('2000 -10', 'YYYY  TZH')
SELECT least(interval '124 days', interval '2 months', NULL), greatest(interval '124 days', interval '2 months')
SELECT ROW(0, o.*)::text, row_to_json(g.*) FROM (SELECT id, status FROM orders) o, generate_series(1, 1) WITH ORDINALITY g ORDER BY id

-- Both must refuse these with the same SQLSTATE.
SELECT 1/0
SELECT 1.0/0
SELECT d/0 FROM v
SELECT i % (i - i) FROM v
SELECT 2147483647 + i FROM v
SELECT b * 9223372036854775807 FROM v
SELECT (s * 1000)::smallint FROM v
SELECT 1000.5::numeric(3,1)
SELECT sqrt(-1)
SELECT ln(0)
SELECT '2.5'::int
SELECT x::int FROM v
SELECT id FROM v WHERE i = 'seven'
SELECT '99999999999'::int
SELECT 'maybe'::bool
SELECT '2024-02-30'::date
SELECT 'soon'::timestamp
SELECT '1 fortnight'::interval
SELECT '{1,2'::int[]
SELECT '{"a": '::json
SELECT x::jsonb FROM v
SELECT 'xyz'::uuid
SELECT to_date('2024-13-01', 'YYYY-MM-DD')
SELECT to_date('soon', 'YYYY-MM-DD')
SELECT date_trunc('fortnight', ts) FROM v
SELECT tz AT TIME ZONE 'Nowhere/City' FROM v
SELECT extract(hour from day) FROM v
SELECT substr(x, 1, -1) FROM v
SELECT x ~ '(' FROM v
SELECT nothing FROM v
SELECT v.nothing FROM v
SELECT other.id FROM v
SELECT id FROM v, orders
SELECT 1 FROM v, v
SELECT * FROM nothing
SELECT * FROM nowhere.v
SELECT nothing(1)
SELECT lower(i) FROM v
SELECT x + 1 FROM v
SELECT 1::nothing
SELECT current_setting('nothing'), id FROM v
SELECT x, count(*) FROM v
SELECT "Item Name" FROM "Order-Lines" GROUP BY line
SELECT x FROM v GROUP BY ROLLUP (id)
SELECT id FROM v WHERE sum(i) > 0
SELECT (SELECT id FROM v)
SELECT id FROM v ORDER BY 2
SELECT id FROM v LIMIT -1
SELECT 1 UNION SELECT 1, 2
SELECT id FROM v WHERE
SELECT id,, i FROM v
SELECT 'open
