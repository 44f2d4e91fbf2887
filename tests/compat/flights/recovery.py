"""Every acknowledged row is there after kill -9 of the server, and a writer at work gets on when it is back."""

import asyncio
import tempfile

import search_path  # noqa: F401

from server import Server

import flights
import keyed

DATABASE, ROUNDS, DEADLINE_S = "recovery", 3, 300


async def everything(server, tables):
    """Through a new connection, in all ways of reading."""
    connection = await flights.connect(f"localhost:{server.port}")
    equal = await keyed.verify(connection, DATABASE, tables)
    await connection.close()
    return equal


async def in_flight(server, weather, round_number):
    """The server is killed while all hours of weather are written anew."""
    for row in weather.rows.values():
        row["wind_dir"] = round_number
    written = asyncio.create_task(weather.write())
    await weather.looked_up(list(weather.rows)[:1])
    server.kill()
    server.start()
    await written
    equal = await weather.scanned() == weather.rows
    print(f"killed at work, round {round_number}: every value equal to the source: {equal}", flush=True)
    return equal


async def run(server):
    tables = [keyed.Keyed(name) for name in keyed.TABLES]
    connection = await flights.connect(f"localhost:{server.port}")
    await keyed.load(connection, DATABASE, tables)
    results = []
    server.kill()
    server.start()
    results.append(await everything(server, tables))
    for number in range(ROUNDS):
        results.append(await in_flight(server, tables[-1], number))
    server.kill()
    server.start()
    results.append(await everything(server, tables))
    return results


def main():
    flights.limit_time(DEADLINE_S, "recovery")
    with tempfile.TemporaryDirectory(prefix="strom-recovery.") as directory, Server(directory) as server:
        results = asyncio.run(run(server.start()))
        server.stop()
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    flights.leave(all(results))


if __name__ == "__main__":
    main()
