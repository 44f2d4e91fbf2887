"""Gives an empty lake table the layout of Fluss 1.0, which has no __bucket, __offset and __timestamp."""

import json
import pathlib

SYSTEM_COLUMNS = {"__bucket", "__offset", "__timestamp"}


def without_system_columns(fields):
    return [field for field in fields if field["name"] not in SYSTEM_COLUMNS]


def remove_system_columns(lake_format, location):
    pattern = "schema/schema-*" if lake_format == "paimon" else "metadata/*.metadata.json"
    for file in pathlib.Path(location).glob(pattern):
        document = json.loads(file.read_text())
        for holder in [document] if lake_format == "paimon" else document["schemas"] + document["partition-specs"]:
            holder["fields"] = without_system_columns(holder["fields"])
        file.write_text(json.dumps(document))
