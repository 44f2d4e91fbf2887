"""Compares the values of a source database with those of Strom."""

import datetime
import decimal
import math
import struct

EPOCH = datetime.datetime(1970, 1, 1)


def canonical(value, strom_type):
    """Gives a value one form, whether it comes from a source's driver, from Strom's JSON or from the lake reader."""
    root = strom_type.split("(")[0]
    if value is None:
        return None
    if root.startswith("ARRAY<"):
        return [canonical(element, strom_type[len("ARRAY<") : -1]) for element in value]
    if root in ("FLOAT", "DOUBLE"):
        number = float(value) + 0.0  # Python reads JSON's -0 as an integer, without its sign.
        return "NaN" if math.isnan(number) else struct.pack("f" if root == "FLOAT" else "d", number)
    if root == "DECIMAL":
        return decimal.Decimal(value)
    if root in ("DATE", "TIME", "TIMESTAMP", "TIMESTAMP_LTZ") and not isinstance(value, int):
        moment = datetime.datetime.fromisoformat(f"1970-01-01 {value}" if root == "TIME" else str(value))
        elapsed = moment.replace(tzinfo=None) - EPOCH - (moment.utcoffset() or datetime.timedelta())
        return elapsed.days if root == "DATE" else elapsed // datetime.timedelta(microseconds=1)
    return value.hex() if isinstance(value, bytes) else value
