// node-postgres sends every parameter as text without a type.
const pg = require("pg");
const Cursor = require("pg-cursor");

const print = (step, value) => console.log(`${step}: ${JSON.stringify(value)}`);

async function cancel(client) {
  const query = new pg.Query(process.env.SLOW_QUERY);
  const failed = new Promise((resolve) => query.on("error", resolve));
  client.query(query);
  // A request that arrives before the query has no effect, so it is repeated.
  const timer = setInterval(() => new pg.Client().cancel(client, query), 500);
  print("cancelled", (await failed).code);
  clearInterval(timer);
}

async function main() {
  const client = new pg.Client();
  await client.connect();
  const rows = async (text, ...values) => (await client.query(text, values)).rows;
  print("tables", await rows("SELECT tablename FROM pg_tables WHERE schemaname = $1 ORDER BY 1", "shop"));
  const columns = "SELECT column_name, data_type, udt_name FROM information_schema.columns WHERE table_name = $1";
  print("columns", await rows(`${columns} ORDER BY ordinal_position`, "every_type"));

  const result = await client.query({ name: "by key", text: "SELECT * FROM every_type WHERE id = $1", values: [1] });
  for (const { name, dataTypeID } of result.fields) {
    const value = result.rows[0][name];
    print(`value ${name} ${dataTypeID}`, value);
    if (dataTypeID !== pg.types.builtins.JSON) print(`bound ${name}`, await rows(`SELECT id FROM every_type WHERE ${name} = $1`, value));
  }
  print("nulls", (await client.query({ name: "by key", values: [2] })).rows);
  print("any", await rows("SELECT id FROM orders WHERE id = ANY($1) ORDER BY id LIMIT $2", [2, 3, 4, 99], 2));

  const cursor = client.query(new Cursor("SELECT n FROM events WHERE n >= $1 ORDER BY n", [100]));
  print("paged", [(await cursor.read(1000))[0], (await cursor.read(1000))[0]]);
  await cursor.close();
  print("after the cursor", await rows("SELECT count(*) FROM events"));
  await cancel(client);
  await client.end();
}

main();
