"""find_text.py DIRECTORY TEXT: prints the files that hold the text, also in compressed Parquet pages or Avro blocks."""

import contextlib
import io
import os
import pathlib
import sys

import fastavro
import pyarrow.parquet as pq


def decoded(content):
    if content.startswith(b"PAR1") and content.endswith(b"PAR1"):
        return str(pq.ParquetFile(io.BytesIO(content)).read(use_threads=False).to_pydict())
    return str(list(fastavro.reader(io.BytesIO(content)))) if content.startswith(b"Obj\x01") else ""


directory, text = sys.argv[1:]
for path in (pathlib.Path(parent, name) for parent, _, names in os.walk(directory) for name in names):
    with contextlib.suppress(FileNotFoundError):  # A server may be deleting files.
        found = path.read_bytes()
        if text.encode() in found or text in decoded(found):
            print(path)
