// strom-lake inspect: tells the coordinator what a lake table shows. docs/formats/lake-children.md has the
// protocol.
#include "async/system_runtime.h"
#include "lake_options.h"
#include "subcommands.h"
#include "tier/sighting.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

// Reading the first rows also tests the format of the data files, and the permission to read them.
Status read_registered_snapshot(columnar::LakeTable& lake, const model::TableInfo& table,
                                const model::LakeTableNode& node) {
  const model::LakeRecord record{.path = table.path, .table = table.table_id, .owner = "", .node = node};
  const std::vector<columnar::Split> splits = STROM_TRY(tier::plan_registered(lake, record, {}));
  if (splits.empty()) return {};
  columnar::BatchStream rows = STROM_TRY(splits.front().open(columnar::row_schema(table.schema.columns())));
  STROM_TRY(rows());
  return {};
}

void add_registered_findings(columnar::LakeTable& lake, const model::TableInfo& table,
                             const model::LakeTableNode& node, process::Message& response) {
  response["has_system_columns"] = lake.has_system_columns();
  // A transaction writes nothing until it has rows.
  if (const auto begun = lake.begin(); !begun.ok()) response["unwritable"] = begun.error().message;
  if (node.latest() == nullptr) return;
  if (const Status read = read_registered_snapshot(lake, table, node); !read.ok()) {
    response["unreadable"] =
        fmt::format("cannot read the registered snapshot {}: {}", node.latest()->id, read.error().message);
  }
}

Result<process::Message> inspect_lake_table(const process::Message& request) {
  const model::TableInfo table = STROM_TRY(piped_table(request));
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1, .remote_threads = 1});
  const tier::Warehouse warehouse =
      STROM_TRY(tier::open_warehouse(runtime, table, STROM_TRY(parse_piped_options(request))));
  const bool files = request.at("files");
  const tier::SightedTable sighted = STROM_TRY(tier::sight_table(*warehouse.catalog, table, files));
  const model::LakeSighting& seen = sighted.seen;
  process::Message sighting{{"offsets_path", seen.offsets_path},
                            {"has_snapshots", seen.has_snapshots},
                            {"whole_history", seen.whole_history},
                            {"owner", seen.owner},
                            {"damage", seen.damage}};
  if (seen.snapshot) sighting["snapshot"] = *seen.snapshot;
  if (seen.current) sighting["current"] = *seen.current;
  process::Message response{{"sighting", std::move(sighting)}};
  if (request.contains("node") && sighted.lake != nullptr && seen.damage.empty()) {
    const auto node = STROM_TRY(model::LakeTableNode::parse_json(request.at("node").get<std::string>()));
    add_registered_findings(*sighted.lake, table, node, response);
  }
  return response;
}

}  // namespace

Command add_inspect_command(CLI::App& app) {
  app.add_subcommand("inspect", "Report the state of a lake table. The coordinator runs this.");
  return [] { return process::serve_call(inspect_lake_table); };
}

}  // namespace strom::app
