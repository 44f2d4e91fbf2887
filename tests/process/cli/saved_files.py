"""Saves rows, as `scan --output json` prints them, in the ways that people and programs do."""

import gzip
import itertools
import json
import urllib.parse

CSV_HABITS = ["comments", "trailing-delimiter", "short-rows", "no-header", "no-quotes", "index", "concatenated"]


def csv_field(value, quote):
    if value is None:
        return ""
    text = value if isinstance(value, str) else json.dumps(value)
    return '"' + text.replace('"', '""') + '"' if quote and isinstance(value, str | list | dict) else text


def fits_without_quotes(row):
    return not any(isinstance(value, str) and (not value or set(value) & set("\t\r\n")) for value in row.values())


def as_csv(chance, names, rows, habit=None):
    """Returns the file's text and the options that it needs."""
    delimiter = "\t" if habit == "no-quotes" else chance.choice(",;\t|")
    lines = [delimiter.join(csv_field(row[name], habit != "no-quotes") for name in names) for row in rows]
    header, options = [delimiter.join(names)], []
    if habit == "comments":
        header = ["# exported today, by hand", "# units: none", *header]
    elif habit == "trailing-delimiter":
        lines = [line + delimiter for line in lines]
    elif habit == "short-rows":
        lines, options = [line.rstrip(delimiter) for line in lines], ["--pad-rows"]
    elif habit == "no-header":
        header, options = [], ["--no-header", "--delimiter", delimiter]
    elif habit == "no-quotes":
        options = ["--no-quotes"]
    elif habit == "index":
        header, lines = [delimiter + header[0]], [f"{n}{delimiter}{line}" for n, line in enumerate(lines)]
    elif habit == "concatenated":
        lines.insert(chance.randrange(len(lines) + 1), header[0])
    ending = chance.choice(["\n", "\r\n"])
    return "".join(line + ending for line in header + lines), options


def as_python_json(names, rows):
    """Returns JSON Lines without null fields, and with NaN and the infinities unquoted."""

    def plain(value):
        return float(value) if value in ("NaN", "Infinity", "-Infinity") else value

    return "".join(json.dumps({name: plain(row[name]) for name in names if row[name] is not None}) + "\n" for row in rows)


def save_in_parts(chance, directory, rows, keys=(), formats=("csv", "json", "csv.gz")):
    """Splits the rows into files that sort in their order. The columns in `keys` become directory names."""

    def directories(row):
        return [
            f"{key}={'__HIVE_DEFAULT_PARTITION__' if row[key] is None else urllib.parse.quote(csv_field(row[key], False), '')}"
            for key in keys
        ]

    names = [name for name in rows[0] if name not in keys]
    for number, ((_, parents), part) in enumerate(itertools.groupby(rows, lambda row: (chance.random() < 0.3, directories(row)))):
        chance.shuffle(names)
        extension, habit = chance.choice(formats), chance.choice([None, "comments", "trailing-delimiter", "concatenated"])
        text = as_python_json(names, part) if extension == "json" else as_csv(chance, names, part, habit)[0]
        content = text.encode(chance.choice(["utf-8", "utf-8-sig", "utf-16"]))
        path = directory.joinpath(f"part-{number}", *parents, f"rows.{extension}")
        path.parent.mkdir(parents=True)
        path.write_bytes(gzip.compress(content) if extension.endswith(".gz") else content)
