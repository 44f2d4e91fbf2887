-- Each line is a select list over the table v. With "= " before it, numerics may differ in trailing zeros. With "~ ",
-- numbers need to agree only in 13 digits.

-- Arithmetic
7/2, -7/2, 7%3, -7%3, i/2, b/3, s/2, t*t, t+t, s+1, i*b, -i, +i, - -i, @ i, abs(s), abs(n), abs(d)
2^3, 2^(-1), -2^2, 2^3^2, i^2, d^2, |/ 16, ||/ 27, 5 # 3, i & 6, i | 8, ~i, 1 << 4, b >> 1, 2*-3, 1+2*3-4/2
1.0/3, 10.0/4, 10/3.0, 100000/3.0, 0.001/7, n/3, n/i, i/n, n/n, w/7, (n/3)*3, n/3+1, 1-n/7, -(n/3), abs(n/7), n/3/7
n+1, n-0.001, n*n, n*i, n*b, n*1.5, w*w, w+n, n%2, mod(i,3), mod(n,2), div(n,2), 100.0*i/7, (n/3)*(n/7)
d/3, f/3, f*f, f+1, f*1.5, d+n, f+d, i/2.0::float8, i::float/2, i::real/4, d*1e10, d/1e10
1e3, 1.5e-3, 1.50, .5, 5., 2147483647, 2147483648, -2147483648, 9223372036854775807, 9223372036854775808, 1e40, 0.1+0.2
round(2.5), round(-2.5), round(2.5::float8), round(3.5::float8), round(n), round(n,1), round(n,4), round(n,-1), round(i), round(i,2), round(d)
round(n/3,2), round(d::numeric,2), round(2.675,2), round(n,s%3), trunc(n), trunc(n,1), trunc(n/3,3), trunc(d), trunc(i), round(100.0*i/7,1)
floor(n), ceil(n), ceiling(d), floor(d), floor(i), floor(n/3), ceil(n/3), floor(i/2.0), sign(n), sign(d), sign(i)
sqrt(16), sqrt(abs(d)), cbrt(27), exp(0), ln(1), log(100), log10(1000), power(2,10), pow(d,2), pi(), degrees(pi()), sin(0), atan2(1,1)
~ sqrt(2.0), exp(1.0), ln(2.0), log(2,8), log(100.0), power(1.5,2), 2.0^0.5, 1.05^10, power(n,2)
gcd(12,18), lcm(4,6), gcd(b,6), factorial(5), width_bucket(d,0,10,5), trim_scale(1.500), scale(n), to_hex(255), to_hex(i), pg_size_pretty(b), pg_size_pretty(10240::bigint), pg_size_pretty(123456789::bigint)

-- Casts
1.23456::numeric, '1.50'::numeric, i::numeric, b::numeric, n::numeric, d::numeric, f::numeric, digits::numeric, 0.1::float8::numeric
16777217::float, 16777217::real, 1::float(10), 1::double precision, n::float8, (n/3)::float8, f::float8, d::real, digits::float8
2.5::int, -2.5::int, 2.5::float8::int, 3.5::float8::int, n::int, d::bigint, digits::int, ' 12 '::int, true::int, 1::bool, i::smallint, (n/3)::int
n::numeric(10,1), d::numeric(12,3), i::decimal(12,2), '1.005'::numeric(5,2), (n/3)::numeric(12,4), 0.5::numeric(1,1)::text, CAST(n AS numeric(8))
i::text, n::text, d::text, f::text, ok::text, day::text, ts::text, tz::text, clock::text, bin::text, ints::text, words::text, (n/3)::text
1e15::float8::text, 1e14::float8::text, 0.0001::float8::text, 0.00001::float8::text, 1::float8::text, (ts - '2024-01-01')::text
'abcdef'::varchar(3), x::varchar, x::varchar(2), 'abc'::char, x::name, CAST(x AS character varying), x::pg_catalog.text, i::pg_catalog.int8
't'::bool, 'yes'::boolean, 'off'::bool, 'NaN'::float8, '-Infinity'::float4, 'NaN'::numeric, '-0'::float8, 1e23::float8, 5e-324::float8
'\x4142'::bytea, 'a\\b\001'::bytea, ''::bytea, digits::bytea, bin = '\x00ff', bin || '\x01', length(bin), get_byte('\x0a'::bytea,0), substr(bin,2)
'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11'::uuid, '{a0eebc999c0b4ef8bb6d6bb9bd380a11}'::uuid::text, 42::oid, 'r'::"char"
NULL, NULL::int, NULL::numeric, NULL::text[], NULL::timestamptz, 'a', true, i + NULL, x || NULL, NULL = NULL, NULL::date + 1
date(ts), date(tz), text(i), int4(n), float8(i), numeric '1.50', int '7', pg_typeof(i)::text, pg_typeof(n/3)::text, pg_typeof(tz)::text
ts::date, tz::date, ts::time, tz::time, day::timestamp, day::timestamptz, ts::timestamptz, tz::timestamp, clock::interval, ts::timestamp(0), tz::timestamptz(1)
day::text::date, ts::text::timestamp, tz::text::timestamptz, ints::text::int[], ints::text[], ints::bigint[], (ts - '2024-01-01')::text::interval

-- Literals of dates and times
date '2024-02-29', '20240229'::date, '2/29/2024'::date, 'Feb 29, 2024'::date, '29-Feb-2024'::date, '2024/02/29'::date, '2024-02-29 +01'::date
'0044-03-15 BC'::date, '0044-03-15 10:00 BC'::timestamp, '0044-03-15 10:00+00 BC'::timestamptz, '12345-01-01'::date, '1800-01-01 00:00Z'::timestamptz
'infinity'::date, '-infinity'::timestamp, 'infinity'::timestamptz, 'epoch'::timestamptz, '2200-07-01 12:00Z'::timestamptz, '0044-03-15 BC'::date::text
timestamp '2024-01-01T10:00:00.123456789', timestamptz '2024-01-01T10:00:00Z', '2024-01-01 10:00-05:30'::timestamptz, '2024-01-01 10:00+05'::timestamp
timestamp with time zone '2024-07-01 10:00 America/New_York', '2024-07-01 10:00 PST'::timestamptz, timestamp without time zone '2024-01-01 1:02 pm'
'2024-03-31 02:30'::timestamptz, '2024-10-27 02:30'::timestamptz, time '10:00', '24:00:00'::time, '10:00:00.5+02'::time, '10:00+02'::timetz
interval '1 year 2 months 3 days 04:05:06.5', interval '-1 day +2 hours', interval '1.5 years', interval '1.5 months', interval '90 minutes', interval '0'
interval '1h30m', interval '2 weeks ago', interval 'P1Y2M3DT4H5M6S', interval '1-2', interval '3 04:05', interval '100 hours', '-00:00:01.5'::interval, '300s'::interval
interval '1' day, interval '2' year, interval '1.5' hour, interval '90' second, interval '1 2:30:40' day to minute, '1 mon -1 day'::interval

-- Dates and times
day + 1, 1 + day, day - 1, day - date '2024-01-01', day - '2024-01-01', day + interval '1 month', day - interval '1 hour', day + clock
ts + interval '1 month', ts + '1 day', tz + interval '1 day', tz + interval '24 hours', tz - interval '1 month', interval '1 day' + ts, clock + interval '3 hours'
ts - timestamp '2023-01-01', tz - timestamptz '2024-03-01', tz - ts, ts - day, clock - time '09:00', -(ts - day), i * interval '1 day', interval '1 hour' * n, interval '1 day' / 4
age(ts, timestamp '2023-01-31'), age(day, date '2000-01-01'), age(tz, '2023-06-15'::timestamptz), justify_hours(interval '50 hours'), justify_days(interval '35 days'), justify_interval(interval '1 mon -1 hour')
ts > '2024-03-01', tz > '2024-10-27 02:30+02', day = '2024-02-29', day < ts, tz BETWEEN '2024-01-01T00:00:00Z' AND '2024-12-31T00:00:00Z', day < now(), tz < 'tomorrow', isfinite(ts)
date_trunc('second', ts), date_trunc('minute', ts), date_trunc('hour', ts), date_trunc('day', ts), date_trunc('week', ts), date_trunc('month', ts), date_trunc('quarter', ts), date_trunc('year', ts)
DATE_TRUNC('SECOND', tz), date_trunc('minute', tz), date_trunc('hour', tz), date_trunc('day', tz), date_trunc('week', tz), date_trunc('month', tz), date_trunc('quarter', tz), date_trunc('year', tz)
date_trunc('month', day), date_trunc('century', ts), date_trunc('decade', ts), date_trunc('millennium', tz), date_trunc('milliseconds', ts), date_trunc('day', tz, 'Asia/Tokyo'), date_trunc('hour', ts - day)
extract(year from ts), extract(month from tz), extract(day from tz), extract(hour from tz), extract(minute from ts), extract(second from ts), extract(milliseconds from ts), extract(microseconds from ts)
EXTRACT(DOW FROM ts), extract(isodow from ts), extract(doy from day), extract(week from day), extract(isoyear from day), extract(quarter from ts), extract(century from ts), extract(decade from ts), extract('year' from day)
extract(epoch from ts), extract(epoch from tz), extract(epoch from day), extract(epoch from clock), extract(epoch from ts - day), extract(epoch from interval '1 year 1 month'), extract(timezone from tz), extract(timezone_hour from tz)
extract(day from interval '40 days'), extract(hour from interval '100 hours'), extract(second from clock), extract(year from date '0044-03-15 BC'), extract(julian from day), extract(month from age(ts, '2023-01-31'))
date_part('year', ts), date_part('second', ts), date_part('epoch', tz), date_part('dow', day), date_part('hour', day), date_part('day', ts - '2024-01-01')
ts AT TIME ZONE 'UTC', tz AT TIME ZONE 'UTC', tz AT TIME ZONE 'america/new_york', ts AT TIME ZONE 'Asia/Kolkata', day AT TIME ZONE 'UTC', ts AT TIME ZONE 'UTC' AT TIME ZONE 'Asia/Tokyo', timezone('UTC', tz)
tz AT TIME ZONE 'UTC+3', tz AT TIME ZONE '+05:30', tz AT TIME ZONE 'PST', tz AT TIME ZONE 'CET', tz AT TIME ZONE interval '-08:00', tz AT TIME ZONE current_setting('TimeZone'), tz AT TIME ZONE CASE WHEN ok THEN 'UTC' ELSE 'Asia/Tokyo' END
make_date(2024,2,29), make_time(1,2,3.5), make_timestamp(2024,1,2,3,4,5.5), make_timestamptz(2024,7,2,3,4,5), make_timestamptz(2024,7,2,3,4,5,'UTC'), make_interval(days => i), make_interval(1,2,3,4,5,6,7.5), to_timestamp(1700000000.5), to_timestamp(i)
date_bin('15 minutes', ts, '2001-01-01'), date_bin('1 day', tz, '2001-01-01'), current_date - current_date, now() - current_timestamp, localtimestamp::date - current_date, current_timestamp(0) > '2020-01-01'
ts + interval '1 month', ts + interval '30 days', tz + interval '720 hours', tz + interval '30 days', ts + make_interval(days => 30), i * interval '1 day', i * interval '24 hours', interval '3000000 hours'

-- What Grafana, Superset, Metabase, Tableau and Power BI generate
floor(extract(epoch from tz)/300)*300 AS "time", floor((extract(epoch from ts)-30)/60)*60+30, floor(b/60)*60, extract(epoch from tz)*1000, (extract(epoch from tz))::bigint, extract(epoch from ts - day)/3600
DATE_TRUNC('minute', ts) + INTERVAL '5 seconds' * FLOOR(EXTRACT(SECOND FROM ts) / 5), DATE_TRUNC('hour', tz) + INTERVAL '15 minutes' * FLOOR(EXTRACT(MINUTE FROM tz) / 15), (timestamp 'epoch' + i * interval '1 second')
CAST(DATE_TRUNC('week', CAST(tz AS timestamp) + INTERVAL '1 day') + INTERVAL '-1 day' AS date), CAST(extract(dow from tz) AS integer) + 1, CAST(n AS float) / NULLIF(i, 0), FLOOR((n - 0.0) / 12.5) * 12.5 + 0.0
CAST(TRUNC(EXTRACT(YEAR FROM ts)) AS INTEGER), (CASE WHEN i = 0 THEN CAST(NULL AS DOUBLE PRECISION) ELSE CAST(n AS DOUBLE PRECISION) / i END), STRPOS(LOWER(x), 'l') > 0, CAST(day AS TIMESTAMP) + 1 * INTERVAL '1 DAY'
ts >= TO_TIMESTAMP('2024-01-01 00:00:00.000000', 'YYYY-MM-DD HH24:MI:SS.US'), day < TO_DATE('2024-06-01', 'YYYY-MM-DD'), cast(n as decimal) * cast(i as decimal), "v"."i" IS NOT NULL, (i || ' days')::interval

-- Patterns
to_char(ts, 'YYYY-MM-DD HH24:MI:SS.MS'), to_char(tz, 'YYYY-MM-DD"T"HH24:MI:SS.USOF'), to_char(day, 'DD.MM.YY'), to_char(ts, 'HH12:MI am'), to_char(tz, 'TZH:TZM'), to_char(ts, 'yyyy-mm-dd hh24:mi')
to_char(ts, 'Day, DD Month YYYY'), to_char(ts, 'FMDay, FMDDth FMMonth'), to_char(ts, 'Dy DY dy Mon MON mon'), to_char(ts, 'IYYY-"W"IW-ID IDDD'), to_char(ts, 'YYYY"Q"Q WW W D DDD J CC RM'), to_char(ts, 'SSSS FF1 FF4 BC Y,YYY'), to_char(ts, 'TMMonth')
to_char(ts - day, 'HH24:MI:SS'), to_char(interval '100 hours 5 minutes', 'HH24:MI'), to_char(clock, 'HH12:MI PM'), to_char(day, 'YYYYMMDD')::int, to_char(ts, x)
to_char(n, '999,999.99'), to_char(n, 'FM999,999.00'), to_char(n, 'FM999990.99'), to_char(i, '000'), to_char(i, 'FM0000'), to_char(i, '9'), to_char(d, '990D9'), to_char(n, 'S9999'), to_char(n, '9999MI'), to_char(n, '9G999S'), to_char(n, 'FM$999,990.00'), to_char(d, '990.0"%"')
to_char(0, '999'), to_char(0.5, '9.99'), to_char(0, '9.99'), to_char(0, 'FM9.99'), to_char(-0.5, 'FM99.99'), to_char(5, 'FM9.99'), to_char(-0.001, '0.99'), to_char(1234567, '999,999'), to_char(12, 'SG999'), to_char(0.5, '.99'), to_number('12,345.67', '99,999.99'), to_number('-12', 'S99')
to_date('29.02.2024', 'DD.MM.YYYY'), to_date('20240229', 'YYYYMMDD'), to_date('2024-3', 'YYYY-MM'), to_date('05 Dec 2000', 'DD Mon YYYY'), to_date('March 5, 24', 'Month DD, YY'), to_date('2024-10-3', 'IYYY-IW-ID'), to_date('2024 060', 'YYYY DDD'), to_date(day::text, 'YYYY-MM-DD')
to_timestamp('2024-07-01 03:04 PM', 'YYYY-MM-DD HH12:MI AM'), to_timestamp('2024-07-01T10:00:00.5', 'YYYY-MM-DD"T"HH24:MI:SS.MS'), to_timestamp('2024-07-01 10:00 -05:30', 'YYYY-MM-DD HH24:MI TZH:TZM'), to_timestamp('2024/07/01', 'YYYY-MM-DD HH24:MI:SS')

-- Text
x || i, i || x, x || n, x || d, x || ok, x || day, x || tz, 'a' || 'b', concat(x, NULL, i, ok, d, ts), concat_ws('-', x, NULL, i), E'a\tb\\\x41\u00e9\'', $$it's$$, $a$b$a$, 'a\b', N'x'
length(x), char_length(x), octet_length(x), bit_length(x), upper(x), lower(x), initcap(x), initcap('o''neil mc-x1y'), reverse(x), repeat(x, 2), repeat(x, -1), md5(x), ascii(x), chr(233), upper('straße')
substring('hello', -1, 3), substring(x, 0, 3), substring(x from 2), substring(x from 2 for 3), substring(x for 2), substr(x, -2), substr(x, i, 2), left(x, 2), left(x, -2), right(x, 2), right(x, -2), overlay(x placing 'XY' from 2 for 1)
trim('  a  '), trim(both 'H' from x), trim(leading from '  a '), trim(trailing 'd' from x), btrim('xxaxx', 'x'), ltrim(x, 'H'), rtrim(x), trim(x, 'Hd'), lpad(x, 3), lpad(x, 15, 'ab'), rpad(x, 13), lpad(x, -1), rpad(x, 20, ''), lpad(i::text, 4, '0')
position('l' in x), strpos(x, 'zz'), replace(x, 'l', 'L'), replace(x, '', 'a'), translate(x, 'lo', 'x'), split_part(x, ' ', 2), split_part(x, ' ', -1), split_part(x, '', 1), starts_with(x, 'He'), x ^@ 'H'
format('%s-%s %I %L %%', x, i, coalesce(x, 'plain'), x), format('%2$s %1$5s|%-5s|', 'a', 'b'), format('%s %L', NULL, NULL), quote_literal(x), quote_nullable(i), quote_literal('a\b')
encode(bin, 'hex'), encode(bin, 'base64'), decode('4142', 'hex'), decode('QUI=', 'base64'), convert_to(x, 'UTF8'), convert_from('\x41'::bytea, 'UTF8'), sha256(bin), md5(bin)
'a_b' LIKE 'a\_b', 'axb' LIKE 'a\_b', x LIKE 'H%', x NOT LIKE '%o%', x ILIKE 'h%', x NOT ILIKE 'É%', x LIKE '%!%%' ESCAPE '!', 'a\b' LIKE 'a\b' ESCAPE '', x ~~ 'H%', x !~~* 'h%', x LIKE x, x LIKE '%' || 'o' || '%', x LIKE ANY (ARRAY['H%', '%b']), x NOT ILIKE ALL ('{h%,z%}')
x ~ 'l+o', x ~ '^W', x ~* '^h', x !~ 'o', x !~* 'WORLD', E'a\nb' ~ 'a.b', x ~ '\yWorld\y', x ~ '^\w+$', x ~ '[[:upper:]]', digits ~ '^\d+$', x OPERATOR(pg_catalog.~) '^(H.*)$' COLLATE pg_catalog.default, x ~ ANY (ARRAY['^H', 'b$'])
x SIMILAR TO 'H%', x SIMILAR TO '%(o|b)%', x NOT SIMILAR TO '_e%', 'a.c' SIMILAR TO 'a.c', 'abc' SIMILAR TO 'a.c', digits SIMILAR TO '[0-9]+', 'a%' SIMILAR TO 'a#%' ESCAPE '#'
regexp_replace(x, 'l', 'L'), regexp_replace(x, 'L', '_', 'gi'), regexp_replace(x, '(\w+) (\w+)', '\2 \1 \&'), substring(x from '[a-z]+'), substring(x from 'H(.)'), substring(x, 'zz'), regexp_match(x, '(l+)(z)?'), regexp_match(x, 'o'), regexp_split_to_array(x, '\s+'), regexp_count(x, 'l'), regexp_like(x, 'h', 'i'), regexp_substr(x, 'l+')
x < 'a', x COLLATE "C" > 'Z', x = 'Hello World', x IN ('a', 'Hello World'), x IS DISTINCT FROM 'a', x BETWEEN 'A' AND 'Z'
reverse('👨‍👩x'), btrim(E'\u00a0a '), initcap('éa_b ßa'), x ~ '^[[:alpha:]]', x ~ '^[\w]{4}', x ~ '\u00e9', lpad(x, NULL, ''), split_part(x, '', 2), 'a '::char(3) = 'a', 'abc'::"char", string_to_array('a,,b', ',', ''), ints @> ARRAY[NULL]::int[], array_dims(ints)

-- Conditions
i IN (1, 7), i NOT IN (1, NULL), i IN ('7'), n IN (12.5, 1), d IN (1.5, 2), f = 0.1, f = '0.1', f IN (0.1, 2), i BETWEEN SYMMETRIC 10 AND 0, i NOT BETWEEN 0 AND 10, i != 7, NOT i = 7, i = 7 IS TRUE, ok IS NOT FALSE, ok IS UNKNOWN, i ISNULL, i NOTNULL, ok AND i > 0 OR NULL, ok = 't'
(i, x) = (7, 'Hello World'), (i, NULL) = (7, 1), (i, s) < (7, 200), (i, s) >= (7, 100), (i, s) <> (7, 1), (i, s) IN ((7, 100), (1, 2)), ROW(i, x) IS NULL, (i, NULL) IS NOT NULL, (i, s) IS DISTINCT FROM (7, 100), ROW(i, x, NULL)::text
CASE WHEN ok THEN 'yes' ELSE 'no' END, CASE i WHEN 7 THEN 1 END, CASE WHEN ok THEN i ELSE b END, CASE WHEN ok THEN d ELSE 1 END, CASE WHEN ok THEN day ELSE ts END, CASE WHEN i = 7 THEN 0 ELSE 7/(i-7) END, CASE WHEN ok THEN NULL END
coalesce(i, 0), coalesce(x, 'none'), coalesce(s, b), coalesce(day, '2000-01-01'), coalesce(ints, '{}'), nullif(i, 7), nullif(x, ''), nullif(n, 12.5), greatest(i, 0, NULL), least(x, 'I'), greatest(day, ts), num_nulls(i, x), n / nullif(i - 7, 0)
= coalesce(n, 0), CASE WHEN ok THEN 1.55 ELSE b::numeric * 2 END, greatest(n, 1.005), coalesce(n/3, 0), CASE WHEN ok THEN n/7 ELSE 0 END, least(w, 1), coalesce(n, '1.005'), nullif(i, 1.5)

-- Arrays
'{1,2}'::int[], '{}'::text[], '{a,"b c",NULL,"NULL","",  d\\e }'::text[], ARRAY[1, 2.5]::float8[], ARRAY['a', NULL], ARRAY[]::int[], ARRAY[i, b], ARRAY['2024-01-01']::date[], ARRAY[tz], ARRAY[bin], ARRAY[ok], ARRAY[n], ARRAY[ts - day]
ints[1], ints[0], ints[-1], ints[9], ints[2:3], ints[:2], ints[2:], words[0:2], words[1], (ARRAY[1, 2])[2], array_length(ints, 1), cardinality(ints), array_upper(ints, 1), array_lower(ints, 1), array_ndims(ints), array_position(ints, 2)
ints || 4, 0 || ints, ints || ints, ints || '{9}', words || 'z'::text, array_append(ints, NULL), array_prepend(0, ints), array_cat(ints, NULL), array_remove(ints, 2), array_remove(ints, NULL), array_replace(ints, 1, 9)
2 = ANY(ints), 9 = ANY(ints), 9 <> ALL(ints), 0 < ALL(ints), 2 > ANY(ints), i = ANY('{7,8}'), i = ANY(ARRAY[1, NULL]), i <> ALL('{}'), x = ANY(words), 'a' = SOME(words), ints @> '{1}', ints <@ ARRAY[1, 2, 3], words && '{a}', ints = '{1,2,3}'
array_to_string(ints, ','), array_to_string(words, '|', '?'), array_to_string(ARRAY[d], ','), string_to_array(x, ' '), string_to_array(x, ''), string_to_array(x, NULL), ARRAY(SELECT generate_series(1, 3))

-- JSON
doc::json, doc::jsonb, doc::json->'a', doc::jsonb->'a', doc::json->>'price', doc::jsonb->'a'->>'b', doc::json->'list'->0, doc::jsonb->'list'->>-1, doc::json->'none', doc::json->>'none', doc::json->'zz', doc::json#>'{a,b}', doc::jsonb#>>'{list,1}', (doc::json->>'price')::numeric, (doc::jsonb)['a']
doc::jsonb @> '{"a": {"b": "é"}}', doc::jsonb @> '{"b": "é"}', '{"price": 12.5}' <@ doc::jsonb, doc::jsonb ? 'a', doc::jsonb ?| ARRAY['zz', 'list'], doc::jsonb ?& '{a,zz}', doc::jsonb || '{"a": 1}', doc::jsonb->'list' = '[1,"two"]', (doc::jsonb->'price')::float8
json_typeof(doc::json), jsonb_typeof(doc::jsonb->'price'), jsonb_array_length(doc::jsonb->'list'), json_extract_path_text(doc::json, 'a', 'b'), jsonb_extract_path(doc::jsonb, 'list', '0')
to_json(x), to_json(n), to_json(tz), to_json(ts), to_json(day), to_json(ints), to_jsonb(words), to_json(d), to_json(bin), json_build_object('i', i, 'n', n, 'x', x), jsonb_build_object('zz', ok, 'b', ints), json_build_array(1, x, NULL), row_to_json(ROW(i, x))

-- The session
current_user, session_user, user, current_database(), current_catalog, current_schema, current_schema(), current_schemas(true), current_setting('server_version_num')::int / 10000 - split_part(current_setting('server_version'), '.', 1)::int, current_setting('timezone'), current_setting('app.none', true), pg_catalog.lower(x)
