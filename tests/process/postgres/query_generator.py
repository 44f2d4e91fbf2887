"""Generates tables, expressions and joins for PostgreSQL's dialect from a seed.

A type is one letter. In a template, `<t>` is an expression of type t, `<T>` is one of the template's own type, and `{a|b}` is
one of the given texts or of a list in CHOICES. The templates leave out what the reference lists as a difference.
"""

import random
import re

TYPES = {"i": "INT", "l": "BIGINT", "n": "DECIMAL(10, 2)", "f": "DOUBLE PRECISION", "s": "TEXT", "b": "BOOLEAN", "d": "DATE"}
TYPES |= {"t": "TIMESTAMP(6)", "z": "TIMESTAMPTZ", "a": "INT[]"}
COMPUTED = {"v": "INTERVAL", "j": "JSONB"}
VALUES = {
    "i": "0|1|2|3|-1|-7|12|30|255",
    "l": "0|1|2|-3|30|4294967296|-1700000000123",
    "n": "0|1|2.5|-2.5|0.05|-0.75|12.50|1234.56",
    "f": "0|1|2|0.5|-0.25|2.5|-3.5|1024",
    "s": "|a|A|ab|b a| b |abcabc|é%_|10|9|a,b,,c|x\\y",
    "b": "true|false",
    "d": "2024-01-31|2024-02-29|2025-03-01|2025-03-31|2024-10-27|1969-12-31|2021-01-03",
    "t": "2024-01-31 23:59:59.5|2024-02-29 00:00|2024-03-31 02:30|2024-10-27 02:30|1969-12-31 23:59:59.75|2025-03-01 00:00",
    "z": "2024-10-27 00:30+00|2024-10-27 01:30+00|2024-03-30 01:15+00|2025-02-28 23:00+00|2024-01-31 12:00:00.25+00",
    "v": "1 month|30 days|1 day|24 hours|-1 mon 2 days|1 month -1 second|90 minutes|0|1 year 2 months|-36 hours",
    "j": '1|1.0|10|9|"a"|"B"|null|true|[]|{}|[1, "a", null]|[2]|{"a": 1, "b": null}|{"a": [1, {"b": 2}]}|{"ab": "x"}',
    "a": "|1|1,2,3|2,NULL|3,1,3|0,-1",
}
ORDERED = "ilnfsbdtzvja"
CHOICES = {
    "COMPARE": "=|<>|<|<=|>|>=|IS DISTINCT FROM|IS NOT DISTINCT FROM",
    "UNITS": "'year'|'quarter'|'month'|'week'|'day'|'hour'|'minute'",
    "FIELDS": "year|month|day|dow|doy|week|isoyear|quarter|epoch",
    "ZONES": "'UTC'|'America/New_York'|'Asia/Kolkata'|'+2'|'CET'",
}
ANY_TYPE = """coalesce(<T>, <T>); nullif(<T>, <T>); greatest(<T>, <T>); least(<T>, <T>, <T>); CASE WHEN <b> THEN <T> END
    CASE WHEN <b> THEN <T> ELSE <T> END; CASE <i> WHEN <i> THEN <T> WHEN <i> THEN <T> END"""
TEMPLATES = {
    "i": """<i> {+|-|*|/|%|&|#} <i>; - <i>; abs(<i>); length(<s>); strpos(<s>, <s>); ascii(<s>); <d> - <d>; <b>::int; <n>::int
        <f>::int; <a>[<i>]; cardinality(<a>); array_length(<a>, 1); array_position(<a>, <i>); gcd(<i>, <i>); octet_length(<s>)
        num_nulls(<i>, <s>); width_bucket(<f>, 0, 4, 8); regexp_count(<s>, {'a'|'[ab]'|'b*'})""",
    "l": "<l> {+|-|/|%} <i>; <i> * <l>; <i>::bigint; abs(<l>); <n>::bigint; mod(<l>, <l>)",
    "n": """<n> {+|-|*|%} <n>; <n> {+|*} <i>; round(<n> / <n>, 2); {round|trunc|floor|ceil|abs|sign}(<n>); <l>::numeric; - <n>
        {round|trunc}(<n>, {0|1|-1}); <f>::numeric(12, 1); extract({FIELDS} FROM <d>); extract({FIELDS} FROM <z>); div(<n>, <n>)
        extract({hour|second|epoch} FROM <t>); extract({year|month|day|hour|epoch} FROM <v>)""",
    "f": "<f> {+|-|*|/} <f>; <f> * <i>; <f> + <n>; {round|trunc|floor|ceil|abs|sign}(<f>); <i>::float8; date_part('doy', <t>)",
    "s": """<s> || <s>; <s> || <i>; {upper|lower|reverse|btrim|ltrim|initcap|md5|quote_literal|quote_ident}(<s>)
        {left|right}(<s>, <i>); substr(<s>, <i>); substr(<s>, <i>, <i>); {lpad|rpad}(<s>, <i> % 9, <s>); replace(<s>, <s>, <s>)
        translate(<s>, <s>, <s>); split_part(<s>, <s>, <i>); {btrim|rtrim}(<s>, <s>); concat(<s>, <b>, <d>)
        concat_ws(<s>, <i>, <s>)
        <i>::text; <b>::text; <d>::text; <t>::text; <z>::text; <v>::text; <a>::text; <j>::text; <j> ->> <s>; <j> ->> <i>
        to_char(<z>, 'YYYY-MM-DD HH24:MI Dy IW'); to_char(<n>, 'FM9990.00'); format('%s %L', <i>, <s>); jsonb_typeof(<j>)
        array_to_string(<a>, ','); overlay(<s> PLACING <s> FROM {1|2|5}); regexp_replace(<s>, {'a'|'(a)(b)'|'b+'}, '[\\&]', 'g')
        substring(<s> FROM {'a.'|'(b)?c'}); ROW(<i>, <s>)::text; string_to_array(<s>, <s>)::text""",
    "b": "; ".join(f"<{kind}> {{COMPARE}} <{kind}>" for kind in ORDERED)
    + """; <i> {COMPARE} <n>; <l> {COMPARE} <f>; <d> {COMPARE} <t>; <t> {COMPARE} <z>; <b> {AND|OR} <b>; <b> {AND|OR} <b>; NOT <b>
        <s> IS NULL; <b> IS {NOT TRUE|FALSE|UNKNOWN}; <i> {IN|NOT IN} (<i>, <l>, <n>); <s> {IN|NOT IN} (<s>, <s>)
        <v> IN (<v>, <v>)
        <n> {BETWEEN|NOT BETWEEN|BETWEEN SYMMETRIC} <i> AND <n>; <s> {LIKE|NOT LIKE|ILIKE} {'a%'|'_b%'|'%\\%%'|''}; <j> ? <s>
        <s> {~|!~*} {'^a'|'b$'|'[0-9]+'}; <i> {=|<>|<} {ANY|ALL} (<a>); <a> && <a>; starts_with(<s>, <s>); <j> IN (<j>, <j>)
        (<i>, <s>) {=|<>|<|>=} (<i>, <s>); (<i>, <d>) IS {NULL|NOT NULL}; <j> @> <j>; <a> @> <a>""",
    "d": "<d> {+|-} <i>; <t>::date; <z>::date; make_date(2024, {1|2|12}, {1|29})",
    "t": "<t> {+|-} <v>; <d> {+|-} <v>; date_trunc({UNITS}, <t>); <z> AT TIME ZONE {ZONES}; <z>::timestamp; <t>::timestamp(0)",
    "z": "<z> {+|-} <v>; date_trunc({UNITS}, <z>); <t> AT TIME ZONE {ZONES}; <t>::timestamptz; <d>::timestamptz",
    "v": """<v> {+|-} <v>; - <v>; <v> {*|/} {2|3|0.5|-1.5}; <t> - <t>; <z> - <z>; age(<t>, <t>); make_interval(0, <i>, 0, <i>)
        {justify_days|justify_hours|justify_interval}(<v>)""",
    "j": """<j> -> <s>; <j> -> <i>; <j> || <j>; <j> - <s>; <j> - <i>; to_jsonb(<s>); to_jsonb(<i>); to_jsonb(<a>)
        jsonb_build_object('a', <i>, 'b', <j>); jsonb_build_array(<b>, <d>); jsonb_strip_nulls(<j>)""",
    "a": "<a> || <a>; <a> || <i>; ARRAY[<i>, <i>]; (<a>)[<i>:<i>]; array_remove(<a>, <i>); array_replace(<a>, <i>, <i>)",
}
AGGREGATES = """count(*); count(<s>); count(DISTINCT <i>); count(DISTINCT <j>); sum(<i>); sum(<l>); sum(<n>); round(avg(<n>), 4)
    {min|max}(<s>); {min|max}(<z>); {min|max}(<a>); sum(<v>); {bool_and|bool_or}(<b>); count(*) FILTER (WHERE <b>)
    array_agg(DISTINCT <i>); string_agg(DISTINCT <s>, ','); percentile_disc(0.5) WITHIN GROUP (ORDER BY <d>)"""
# Each result is the same for all orders of the rows that tie.
WINDOWS = """{rank|dense_rank|cume_dist}() OVER (PARTITION BY <b> ORDER BY <i> {ASC|DESC|NULLS FIRST}); rank() OVER (ORDER BY <j>)
    sum(<n>) OVER (ORDER BY <s> {ASC|DESC}); count(<i>) OVER (ORDER BY <i> RANGE BETWEEN 2 PRECEDING AND 1 FOLLOWING)
    max(<d>) OVER (PARTITION BY <i>); sum(<i>) OVER (ORDER BY <d> GROUPS 1 PRECEDING EXCLUDE {GROUP|TIES|CURRENT ROW})"""
SLOT = re.compile(r"<([a-zT])>|\{([^{}]+)\}")
TABLES = ("r1", "r2", "r3")


def alternatives(text):
    return re.split(r"; |\n\s*", text)


def literal(kind, text):
    if kind == "a":
        return f"ARRAY[{text}]::INT[]"
    return f"'{text}'::{'NUMERIC' if kind == 'n' else (TYPES | COMPUTED)[kind]}"


class Generator(random.Random):
    def value(self, kind):
        return self.choice(VALUES[kind].split("|"))

    def tables(self):
        """Returns the statements that create two primary-key tables and a log table, in both servers' dialect."""

        def cell(kind):
            return "NULL" if self.random() < 0.2 else literal(kind, self.value(kind)) if kind == "a" else f"'{self.value(kind)}'"

        statements = []
        for table, key, count in zip(TABLES, (" PRIMARY KEY", " PRIMARY KEY", ""), (12, 7, 5), strict=True):
            columns = ", ".join(f"{kind} {name}" for kind, name in TYPES.items())
            rows = ", ".join(f"({number}, {', '.join(map(cell, TYPES))})" for number in range(count))
            statements += [f"CREATE TABLE {table} (id INT{key}, {columns})", f"INSERT INTO {table} VALUES {rows}"]
        return statements

    def filled(self, template, scope, depth, own=None):
        def fill(slot):
            if not slot[1]:
                return self.choice(CHOICES.get(slot[2], slot[2]).split("|"))
            return self.expression(own if slot[1] == "T" else slot[1], scope, depth)

        return SLOT.sub(fill, template)

    def expression(self, kind, scope, depth):
        """`scope` has the aliases of the tables whose columns the expression may use."""
        if depth > 0 and self.random() < 0.8:
            template = self.choice(alternatives(ANY_TYPE if self.random() < 0.15 else TEMPLATES[kind]))
            return f"({self.filled(template, scope, depth - 1, kind)})"
        if kind in TYPES and scope and self.random() < 0.7:
            return f"{self.choice(scope)}.{kind}"
        return f"(NULL::{(TYPES | COMPUTED)[kind]})" if self.random() < 0.05 else f"({literal(kind, self.value(kind))})"

    def expression_query(self):
        return f"SELECT x.id, {self.expression(self.choice(list(TEMPLATES)), ['x'], self.randint(1, 3))} FROM r1 x"

    def condition(self, scope):
        table, inner = self.choice(TABLES), f"q{len(scope)}"
        kind, both = self.choice("ilnsd"), [*scope, inner]
        rows = f"FROM {table} {inner} WHERE {self.expression('b', self.choice([both, [inner]]), 1)}"
        operand = self.expression(kind, scope, 1)
        return self.choice(
            [
                self.expression("b", scope, 2),
                self.expression("b", scope, 1),
                f"{self.choice(scope)}.id {self.choice(['= 1', 'IN (0, 2, 9)', '> 2', 'IS NULL'])}",
                f"{self.choice(['', 'NOT'])} EXISTS (SELECT 1 {rows})",
                f"{operand} {self.choice(['IN', 'NOT IN', '> ALL', '<= ANY'])} (SELECT {inner}.{kind} {rows})",
                f"{operand} < (SELECT max({inner}.{kind}) {rows})",
                f"(SELECT count(*) {rows}) = {self.randint(0, 1)}",
            ]
        )

    def source(self, alias):
        table = self.choice(TABLES)
        if self.random() < 0.7:
            return f"{table} {alias}"
        columns = ", ".join(f"{self.expression(kind, [alias], self.choice([0, 0, 1]))} AS {kind}" for kind in TYPES)
        return f"(SELECT id, {columns} FROM {table} {alias} WHERE {self.expression('b', [alias], 1)} IS NOT FALSE) {alias}"

    def joins(self):
        scope, sql = ["x"], self.source("x")
        for alias in ["y", "w"][: self.randint(1, 2)]:
            kind, column = self.choice(["INNER", "LEFT", "LEFT", "RIGHT", "FULL"]), self.choice(["id", *"ilnsdtz"])
            sql += f" {kind} JOIN {self.source(alias)} ON {self.choice(scope)}.{column} = {alias}.{column}"
            scope.append(alias)
            if self.random() < 0.4:
                sql += f" {self.choice(['AND'] if kind == 'FULL' else ['AND', 'OR'])} {self.expression('b', scope, 1)}"
        return scope, f"FROM {sql}{f' WHERE {self.condition(scope)}' if self.random() < 0.6 else ''}"

    def join_query(self):
        scope, rows = self.joins()
        kind = self.choice("ilnsbdz")
        first, shape = self.expression(kind, scope, 1), self.randrange(5)
        if shape == 0:
            keys = self.choice(["1", "ROLLUP (1)", "GROUPING SETS ((1), ())"])
            aggregate = self.filled(self.choice(alternatives(AGGREGATES)), scope, 1)
            return f"SELECT {first}, {aggregate}, count({scope[-1]}.*) {rows} GROUP BY {keys}"
        if shape == 1:
            return f"SELECT {first}, {self.filled(self.choice(alternatives(WINDOWS)), scope, 0)} {rows}"
        if shape == 2:
            other_scope, other_rows = self.joins()
            operator = f"{self.choice(['UNION', 'INTERSECT', 'EXCEPT'])} {self.choice(['', 'ALL'])}"
            return f"SELECT {first} {rows} {operator} SELECT {self.expression(kind, other_scope, 1)} {other_rows}"
        if shape == 3:
            return f"SELECT DISTINCT {first} {rows} ORDER BY 1 {self.choice(['ASC', 'DESC', 'NULLS FIRST'])} LIMIT 3"
        return f"SELECT {first}, {', '.join(f'{alias}.id' for alias in scope)} {rows}"
