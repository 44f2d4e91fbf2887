// strom-lake inspect: tells the coordinator what a lake table shows. docs/formats/lake-children.md has the
// protocol.
#include "async/system_runtime.h"
#include "lake_options.h"
#include "subcommands.h"
#include "tier/sighting.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

Result<process::Message> inspect_lake_table(const process::Message& request) {
  const model::TableInfo table = STROM_TRY(piped_table(request));
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1, .remote_threads = 1});
  const tier::Warehouse warehouse =
      STROM_TRY(tier::open_warehouse(runtime, table, STROM_TRY(parse_piped_options(request))));
  const bool files = request.at("files");
  const model::LakeSighting seen = STROM_TRY(tier::sight_table(*warehouse.catalog, table, files)).seen;
  process::Message sighting{{"offsets_path", seen.offsets_path},
                            {"has_snapshots", seen.has_snapshots},
                            {"whole_history", seen.whole_history},
                            {"owner", seen.owner},
                            {"damage", seen.damage}};
  if (seen.snapshot) sighting["snapshot"] = *seen.snapshot;
  if (seen.current) sighting["current"] = *seen.current;
  return process::Message{{"sighting", std::move(sighting)}};
}

}  // namespace

Command add_inspect_command(CLI::App& app) {
  app.add_subcommand("inspect", "Report the state of a lake table. The coordinator runs this.");
  return [] { return process::serve_call(inspect_lake_table); };
}

}  // namespace strom::app
