"""asyncpg asks the catalog about array types, and uses binary values throughout."""

import asyncio
import os

import asyncpg


async def main():
    connection = await asyncpg.connect()
    for row in await connection.fetch(
        "SELECT table_name, table_type FROM information_schema.tables WHERE table_schema = $1 ORDER BY 1", "shop"
    ):
        print("table:", *row)
    statement = await connection.prepare("SELECT * FROM every_type WHERE id = $1")
    print("described:", [(column.name, column.type.name) for column in statement.get_attributes()], statement.get_parameters())
    print("nulls:", tuple(await statement.fetchrow(2)))
    for column, value in zip(statement.get_attributes(), await statement.fetchrow(1), strict=True):
        print(f"value {column.name}: {value!r}")
        if column.type.name != "json":
            found = await connection.fetchval(f"SELECT id FROM every_type WHERE {column.name} = $1", value)
            print(f"bound {column.name}:", found)
    print("catalog:", await connection.fetchval("SELECT indkey::text FROM pg_index WHERE indexrelid = 'by_customer'::regclass"))
    print("any:", sorted(row["id"] for row in await connection.fetch("SELECT id FROM orders WHERE id = ANY($1)", [2, 3, 99])))
    async with connection.transaction(readonly=True):
        print("paged:", sum([row["n"] async for row in connection.cursor("SELECT n FROM events", prefetch=300)]))
    try:
        await connection.fetch(os.environ["SLOW_QUERY"], timeout=1)
    except TimeoutError:
        print("cancelled:", await connection.fetchval("SELECT max(id) FROM orders"))
    await connection.close()

    # A pool resets each connection that it takes back.
    async with asyncpg.create_pool(min_size=1, max_size=2) as pool:
        print("pooled:", await asyncio.gather(*(pool.fetchval("SELECT total FROM orders WHERE id = $1", i) for i in range(1, 6))))


asyncio.run(main())
