-- Queries over the tables of typed_queries.py, one per line, in forms that it does not generate.
SELECT count(*) FROM (SELECT ci::text, count(*) FROM plain GROUP BY ci) d
SELECT count(f) FROM (SELECT length(ci) AS f, ci, count(*) FROM plain GROUP BY ROLLUP (1, 2)) d
SELECT count(row_to_json) FROM (SELECT row_to_json(t) FROM by_ci t GROUP BY t.ci) d
SELECT count(*) FROM plain WHERE ci COLLATE "C" = 'ADA'
SELECT count(*) FROM plain WHERE 'ADA' = ANY(ARRAY[ci]::text[])
SELECT count(*) FROM plain WHERE ARRAY[c] @> '{US}' OR array_position(ARRAY[n], 9.50) = 1
SELECT count(*) FROM plain WHERE j ? ANY(ARRAY['a', 'n'])
SELECT length(string_agg(DISTINCT c, ',')) FROM plain
SELECT count(DISTINCT b) FROM plain a LEFT JOIN by_ci b ON a.id = b.id
SELECT max(nullif(id, n)) FROM plain
SELECT length(string_agg(DISTINCT ci, ',')), jsonb_array_length(jsonb_agg(DISTINCT ARRAY[ci])) FROM plain
SELECT cardinality(array_agg(DISTINCT ci ORDER BY ci DESC)) FROM plain
SELECT sum(position('a' IN ci)), sum(strpos(ci, 'a')) FROM plain
SELECT count(*) FROM plain WHERE json_typeof(json_build_object('d', j) -> 'd') = 'object'
SELECT count(*) FROM plain WHERE c = (CASE WHEN id > 5 THEN 'US '::varchar ELSE vc END)
WITH RECURSIVE r AS (SELECT 1 AS k, n FROM by_n WHERE n = 0.000001 UNION ALL SELECT k + 1, r.n * 0.5 FROM r WHERE k < 4) SELECT sum(n) FROM r
SELECT coalesce(length(ci), -1), grouping(length(ci)), count(*) FROM plain GROUP BY ROLLUP (length(ci), ci) HAVING grouping(ci) = 1 ORDER BY 2, 1, 3
SELECT count(*) FROM (SELECT 1 FROM plain GROUP BY ROLLUP (floor(n), n) HAVING floor(n) IS NOT NULL) d
SELECT length(ci), count(*) FROM plain WHERE ci IS NOT NULL GROUP BY ROLLUP (length(ci), ci) HAVING grouping(ci) = 1 ORDER BY length(ci), count(*)
SELECT length(string_agg(DISTINCT ci, ',' ORDER BY ci)) FROM plain
SELECT strpos(string_agg(ci, ',' ORDER BY ci), 'Grace') FROM by_ci
SELECT id FROM plain WHERE 'ADA' LIKE ci ORDER BY id
SELECT id FROM plain WHERE 'ADA' ~ ci AND ci <> '' ORDER BY id
SELECT id FROM plain WHERE strpos('xxADAxx', ci) = 3 ORDER BY id
SELECT sum(strpos(ci, 'a'::text)), sum(strpos(ci, 'A'::varchar)) FROM plain
SELECT id, array_position(ARRAY[20, 9.5, 1200.75], n) FROM plain ORDER BY id
SELECT id FROM plain WHERE t < i ORDER BY id
SELECT id FROM plain WHERE t < interval '10 hours' ORDER BY id
SELECT round(sum(CASE WHEN id < 0 THEN n ELSE n / 3 END), 6) FROM by_n
SELECT round(sum(CASE WHEN id % 2 = 1 THEN n ELSE n / 3 * 1.19 END), 6) FROM by_n
SELECT sum(CASE WHEN id % 2 = 0 THEN n ELSE -n END) FROM plain
SELECT sum(CASE WHEN id < 0 THEN n ELSE -(n * 10000000000000000) END) FROM by_n
SELECT round(sum(coalesce(n, (SELECT avg(p) FROM plain))), 6) FROM plain
SELECT round(sum(greatest(n, p / 7)), 6) FROM plain
SELECT floor(n / 10) * 10, count(*), sum(n) FROM plain GROUP BY 1 ORDER BY 1
SELECT n * count(*), sum(sum(p)) OVER (ORDER BY n) FROM plain WHERE n IS NOT NULL GROUP BY n ORDER BY n
SELECT count(*) FROM jsonb_object_keys((SELECT jsonb_object_agg(c, id) FROM by_c)) k WHERE length(k) = 3
SELECT count(*) FROM by_c WHERE jsonb_build_object(c, id) ? 'US '
SELECT id, length(concat(coalesce(vc, c))), length(concat(coalesce(c, lower(vc)))) FROM plain ORDER BY id
SELECT sum(octet_length(x)) FROM (SELECT vc AS x FROM plain UNION ALL SELECT c FROM plain) d
SELECT count(*) FROM plain WHERE c::citext = 'us'
SELECT count(DISTINCT x) FROM plain, unnest(array_append(ARRAY[c], 'US')) x
SELECT min(a.id), (SELECT count(*) FILTER (WHERE b.ci = a.ci) FROM indexed b) FROM plain a GROUP BY a.ci ORDER BY 1
SELECT min(a.id), (SELECT sum(CASE WHEN b.n <= a.n THEN 1 ELSE 0 END) FROM indexed b) FROM plain a GROUP BY a.n ORDER BY 1
SELECT min(a.id), (SELECT a.n + max(b.id) FROM by_n b) FROM plain a GROUP BY a.n ORDER BY 1
SELECT min(a.id), (SELECT count(*) FROM by_e x JOIN indexed b ON b.e = x.e AND b.ci = a.ci) FROM plain a GROUP BY a.ci ORDER BY 1
SELECT min(a.id), (SELECT count(*) FROM (SELECT DISTINCT b.e FROM indexed b WHERE b.ci = a.ci) d) FROM plain a GROUP BY a.ci ORDER BY 1
SELECT min(id), (SELECT count(*) FROM jsonb_array_elements(j)) FROM plain WHERE jsonb_typeof(j) = 'array' GROUP BY j ORDER BY 1
SELECT min(id) FROM plain GROUP BY n HAVING n = ANY(array_agg(p)) ORDER BY 1
SELECT id FROM plain WHERE u = ANY(ARRAY(SELECT u FROM by_u WHERE id < 3)) ORDER BY id
SELECT id FROM plain WHERE n <> ALL('{20,9.50}') AND e >= ALL(SELECT e FROM by_e WHERE id < 2) ORDER BY id
SELECT id FROM plain WHERE (e, n) NOT IN (SELECT e, n FROM indexed WHERE e IS NOT NULL AND n IS NOT NULL) ORDER BY id
SELECT id FROM plain WHERE (e, n, id) > ('normal', 20.0, 5) ORDER BY e, n, id LIMIT 10
SELECT DISTINCT ON (ci) id FROM plain ORDER BY ci, e DESC NULLS LAST, n DESC, id
SELECT k FROM (SELECT DISTINCT e, length(e::text) AS k FROM plain ORDER BY e DESC NULLS LAST LIMIT 2) d ORDER BY k
SELECT count(*) FROM (SELECT DISTINCT 'x'::citext, ci FROM plain) d
SELECT id, count(*) OVER (ORDER BY i RANGE BETWEEN '1 day' PRECEDING AND CURRENT ROW), count(*) OVER (ORDER BY t RANGE BETWEEN '2 hours' PRECEDING AND CURRENT ROW) FROM plain ORDER BY id
SELECT count(*) FROM (SELECT i + interval '0' FROM plain GROUP BY 1) d
SELECT id FROM plain WHERE j ? ANY('{a,n}') ORDER BY id
SELECT id FROM plain WHERE coalesce(j -> 'n', '0'::jsonb) >= '9.0' OR j['a'] = '2.0' ORDER BY id
SELECT id FROM plain WHERE e >= CAST('high'::text AS "public"."priority") AND e = ANY('{high,urgent}'::priority[]) ORDER BY id
SELECT id FROM plain WHERE ci IN ('ADA', lower('B2')) ORDER BY id
SELECT count(*) FROM (SELECT ci FROM plain UNION SELECT ci FROM indexed UNION ALL SELECT vc FROM plain) d
SELECT count(*), count(DISTINCT n) FROM (SELECT id, n FROM plain) a FULL JOIN (SELECT id AS k, p AS n FROM indexed) b USING (n)
WITH RECURSIVE r(k, v) AS (SELECT 0, 0::numeric UNION ALL SELECT k + 1, b.n FROM r JOIN by_n b ON b.id = r.k WHERE r.v < 50) SELECT count(*), sum(v) FROM r
WITH RECURSIVE r(k, v) AS (SELECT 0, 0::numeric UNION ALL SELECT k + 1, greatest(r.v, b.n) FROM r JOIN by_n b ON b.id = r.k) SELECT k, v FROM r ORDER BY k
WITH RECURSIVE r(k, v) AS (SELECT 0, interval '0' UNION ALL SELECT k + 1, b.i FROM r JOIN plain b ON b.id = r.k WHERE k < 9 AND (r.v IS NULL OR r.v < interval '9 years')) SELECT count(*) FROM r
SELECT ((jsonb_build_object('n', n) -> 'n')::bigint), count(*) FROM plain WHERE n IS NOT NULL GROUP BY 1 ORDER BY 1
SELECT sum(j::int) FROM plain WHERE jsonb_typeof(j) = 'number'
SELECT count(*) FROM plain WHERE e = (SELECT enum_last(e) FROM by_e LIMIT 1)
SELECT sum(length(concat(CASE WHEN id % 2 = 0 THEN lower(vc) ELSE c END))), sum(length(concat(CASE WHEN id % 2 = 0 THEN c ELSE lower(vc) END))) FROM plain
SELECT count(*) FROM (SELECT ci FROM plain EXCEPT SELECT ci FROM by_ci WHERE id < 4 UNION ALL SELECT lower(vc) FROM plain) d
SELECT count(*) FROM (SELECT ci FROM plain UNION SELECT ci FROM indexed INTERSECT SELECT lower(vc) FROM plain) d
SELECT count(*) FROM (SELECT 1::float4, n FROM plain UNION SELECT 1, p FROM indexed UNION ALL SELECT 2::float8, 1.5) d
SELECT count(*) FROM (SELECT length(ci) + 1 AS a, coalesce(ci, 'x') FROM plain GROUP BY CUBE (1, length(ci), ci, 2) HAVING length(ci) + 1 > 2 AND coalesce(ci, 'x') <> 'x') d
SELECT count(*) FILTER (WHERE t < interval '1 day'), count(*) FILTER (WHERE interval '100 hours' > t) FROM plain
SELECT strpos(string_agg(ci, ',' ORDER BY CASE WHEN ci = 'GRACE' THEN 0 ELSE 1 END, ci DESC), 'Zo') FROM by_ci
SELECT CASE WHEN id < 0 THEN n ELSE n / 3 END FROM by_n ORDER BY id
SELECT count(*), sum(n) FROM (SELECT n FROM plain UNION ALL SELECT p FROM plain UNION ALL SELECT 1 UNION ALL SELECT 2.5) d
WITH RECURSIVE r AS (SELECT -1 AS k, 2.5 AS v UNION ALL SELECT id, n FROM by_n) SELECT k, length(v::text) FROM r ORDER BY k
WITH RECURSIVE u AS (SELECT 20 AS v UNION SELECT n FROM plain), r(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM by_e, r WHERE k < 2) SELECT count(*), count(DISTINCT v) FROM u, r

-- These may instead fail or warn.
SELECT id, cardinality(array_remove(ARRAY[20, 9.5, 1200.75], n)) FROM plain ORDER BY id
SELECT extract(epoch FROM sum(t)) FROM plain
SELECT (n * 2) * count(*) FROM plain WHERE n IS NOT NULL GROUP BY n * 2 ORDER BY 1
SELECT count(*) FROM (SELECT jsonb_array_elements(j) AS x, count(*) FROM plain WHERE jsonb_typeof(j) = 'array' GROUP BY 1) d
SELECT count(*) FROM (SELECT DISTINCT unnest(ARRAY[n, p]) FROM plain) d
SELECT id FROM plain WHERE (SELECT min(e) FROM by_e) = ANY(ARRAY(SELECT e FROM indexed b WHERE b.id = plain.id)) ORDER BY id
SELECT id, count(*) OVER (w RANGE BETWEEN 10 PRECEDING AND CURRENT ROW) FROM plain WINDOW w AS (ORDER BY n) ORDER BY id
SELECT id, jsonb_array_length((j || '"x"')::jsonb) FROM plain WHERE jsonb_typeof(j) = 'array' ORDER BY id
