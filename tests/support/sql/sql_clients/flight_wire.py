"""Flight SQL's messages, for requests that the drivers do not send."""

from pyarrow import flight


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(tag, value):
    if isinstance(value, int):
        return varint(tag << 3) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(tag << 3 | 2) + varint(len(data)) + data


def command(name, *fields):
    return field(1, f"type.googleapis.com/arrow.flight.protocol.sql.{name}") + field(2, b"".join(fields))


def descriptor(name, *fields):
    return flight.FlightDescriptor.for_command(command(name, *fields))


def fetch(client, name, *fields, options=None):
    info = client.get_flight_info(descriptor(name, *fields), options)
    return client.do_get(info.endpoints[0].ticket, options).read_all().to_pylist()


def error_of(call, *arguments, **options):
    try:
        call(*arguments, **options)
    except Exception as error:
        return f"{type(error).__name__}: {error} {error.__cause__}"
    return "no error"
