"""If the registry calls two random schemas compatible, fastavro or jsonschema must read the writer's values with the reader."""

import base64
import hashlib
import io
import json
import random
import re
import subprocess

import fastavro
import jsonschema
import pytest

from server import BINARY

WRITERS = 9  # The check stops after ten conflicts.
SEEDS = [range(8), pytest.param(range(8, 100), marks=pytest.mark.full)]
OPEN_KEYWORDS = ["additionalProperties", "items", "unevaluatedProperties", "unevaluatedItems"]
SCALARS = [None, True, 0, 1, 2, 1.5, "", "a", "ab"]
JSON_VALUES = [*SCALARS, [], {}]
JSON_VALUES += [nested for one in JSON_VALUES for nested in ([one], [0, one], {"a": one}, {"b": one}, {"a": 1, "c": one})]


def check_schema(request):
    return json.loads(subprocess.check_output([f"{BINARY}-lake", "check-schema"], input=json.dumps(request), text=True))


@pytest.mark.parametrize(("kind", "text", "normal"), [
    ("AVRO", '{"type": "fixed", "namespace": "a", "name": "F", "size": 1}', '{"name":"a.F","size":1,"type":"fixed"}'),
    ("JSON", '{"type": "number", "maximum": 1.50}', '{"maximum":1.5,"type":"number"}'),
    ("PROTOBUF", "message M { optional M m = 1; }", 'syntax = "proto2";\n\nmessage M {\n  optional .M m = 1;\n}\n\n'),
])
def test_fingerprints_stay_as_they_are_stored(kind, text, normal):
    expected = hashlib.sha256(json.dumps([kind, normal, {}], separators=(",", ":")).encode()).digest()
    assert base64.b64decode(check_schema({"candidate": {"schemaType": kind, "schema": text}})["fingerprint"]) == expected


def verdicts(kind, generate, seed):
    """Returns a reader, and for each writer whether it is compatible. A writer repeats most of the reader's random choices."""
    mutations = random.Random(seed)

    def variant(rate):
        base = random.Random(seed)

        def choose(options):
            shared = options[int(base.random() * len(options))]
            return mutations.choice(options) if mutations.random() < rate else shared

        return generate(choose)

    reader, writers = variant(0), [variant(0.2) for _ in range(WRITERS)]
    documents = [{"schemaType": kind, "schema": json.dumps(schema)} for schema in [*writers, reader]]
    versions = [{"version": number, "id": number} for number in range(WRITERS)]
    request = {"candidate": documents[-1], "compatibility": "BACKWARD", "versions": versions}
    conflicts = check_schema(request | {"schemas": dict(enumerate(documents))})["conflicts"]
    refused = {int(re.search(r"version (\d+)", conflict)[1]) for conflict in conflicts}
    return reader, [(writer, number not in refused) for number, writer in enumerate(writers)]


def json_schema(choose, depth=2):
    def child():
        return json_schema(choose, depth - 1)

    keywords = {
        "type": lambda: choose(["integer", "number", "string", "object", "array", ["null", "string"]]),
        "enum": lambda: [choose(SCALARS), choose(SCALARS)],
        "required": lambda: [choose("ab")],
        "dependentRequired": lambda: {"a": [choose("bc")]},
        **dict.fromkeys(["minimum", "exclusiveMaximum", "maxLength", "minItems", "minContains"], lambda: choose([0, 1, 2])),
    }
    if depth > 0:
        keywords |= dict.fromkeys(["properties", "patternProperties"], lambda: {choose("ab"): child()})
        keywords |= dict.fromkeys(OPEN_KEYWORDS, lambda: choose([False, {"$ref": "#"}, child()]))
        keywords |= dict.fromkeys(["anyOf", "allOf", "prefixItems"], lambda: [child(), child()])
        keywords |= dict.fromkeys(["not", "if", "then", "contains", "propertyNames"], child)
    return {name: keywords[name]() for name in [choose(list(keywords)) for _ in range(choose([1, 1, 2, 3]))]}


@pytest.mark.parametrize("seeds", SEEDS)
def test_a_compatible_json_schema_accepts_the_writers_values(seeds):
    seen = set()
    for seed in seeds:
        reader, writers = verdicts("JSON", json_schema, seed)
        rejected = [value for value in JSON_VALUES if not jsonschema.Draft202012Validator(reader).is_valid(value)]
        for writer, compatible in writers:
            assert compatible or writer != reader
            assert not (compatible and any(map(jsonschema.Draft202012Validator(writer).is_valid, rejected))), (reader, writer)
            seen.add((compatible, writer == reader))
    assert len(seen) == 3


def avro_schema(choose, name="R"):
    kind = "record" if name == "R" else choose(["int", "long", "double", "string", "enum", "array", "record"][: 9 - len(name)])
    if kind == "enum":
        return {"type": kind, "name": name, "symbols": list(choose(["A", "AB", "BC"]))}
    if kind == "array":
        return {"type": kind, "items": avro_schema(choose, f"{name}i")}
    if kind != "record":
        return kind
    types = {field: avro_schema(choose, name + field) for field in choose(["a", "ab", "ba"])}
    fields = [{"name": field} | choose([{"type": one}, {"type": ["null", one], "default": None}]) for field, one in types.items()]
    return {"type": kind, "name": name, "fields": fields}


def avro_values(schema):
    """Values that together use every branch and symbol."""
    if isinstance(schema, str):
        return [{"int": 1, "long": 2**40, "double": 0.5, "string": "a"}[schema]]
    if isinstance(schema, list):
        return [None, *avro_values(schema[1])]
    if schema["type"] != "record":
        return schema.get("symbols") or [avro_values(schema["items"])]
    fields = {field["name"]: avro_values(field["type"]) for field in schema["fields"]}
    return [{name: values[i % len(values)] for name, values in fields.items()} for i in range(max(map(len, fields.values())))]


def fastavro_reads(reader, writer):
    for value in avro_values(writer):
        data = io.BytesIO()
        fastavro.schemaless_writer(data, writer, value)
        try:
            fastavro.schemaless_reader(io.BytesIO(data.getvalue()), writer, reader)
        except (fastavro.read.SchemaResolutionError, KeyError):  # the latter for an enum and a record of one name
            return False
    return True


@pytest.mark.parametrize("seeds", SEEDS)
def test_avro_verdicts_equal_those_of_a_real_reader(seeds):
    seen = set()
    for seed in seeds:
        reader, writers = verdicts("AVRO", avro_schema, seed)
        for writer, compatible in writers:
            assert compatible == fastavro_reads(reader, writer), (reader, writer)
            seen.add((compatible, writer == reader))
    assert len(seen) == 3
