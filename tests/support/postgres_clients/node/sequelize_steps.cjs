// Sequelize looks for tables in the schema public, whatever the search path is.
const { DataTypes, Op, Sequelize } = require("sequelize");

const print = (step, value) => console.log(`${step}: ${JSON.stringify(value)}`);

async function main() {
  const { PGDATABASE, PGUSER, PGPASSWORD, PGHOST, PGPORT } = process.env;
  const options = { dialect: "postgres", host: PGHOST, port: PGPORT, logging: false, define: { timestamps: false } };
  const sequelize = new Sequelize(PGDATABASE, PGUSER, PGPASSWORD, options);
  const catalog = sequelize.getQueryInterface();
  const tables = (await catalog.showAllTables()).sort();
  print("tables", tables);
  for (const table of tables) {
    for (const column of Object.entries(await catalog.describeTable(table)).sort()) print(`column of ${table}`, column);
    for (const { name, primary, unique, fields } of await catalog.showIndex(table)) {
      print(`index of ${table}`, [name, primary, unique, fields.map((field) => field.attribute)]);
    }
  }

  const columns = Object.entries(await catalog.describeTable("every_type")).sort();
  const attributes = Object.fromEntries(columns.map(([name, { type, primaryKey }]) => [name, { type, primaryKey }]));
  const EveryType = sequelize.define("EveryType", attributes, { tableName: "every_type" });
  print("rows", await EveryType.findAll({ order: ["id"] }));
  const Event = sequelize.define("event", { n: { type: DataTypes.INTEGER, primaryKey: true } }, { schema: "public" });
  print("counted", await Event.count());
  print("paged", await Event.findAll({ where: { n: { [Op.gte]: 1000 } }, order: ["n"], offset: 1000, limit: 2 }));
  await sequelize.close();
}

main();
