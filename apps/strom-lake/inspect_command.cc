// strom-lake inspect: tells the coordinator what a lake table shows. docs/formats/lake-children.md has the
// protocol.
#include <iostream>

#include <nlohmann/json.hpp>

#include "async/system_runtime.h"
#include "lake_options.h"
#include "subcommands.h"
#include "tier/sighting.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

Result<nlohmann::json> inspect_lake_table(const std::string& line) {
  const model::TableInfo table = STROM_TRY(piped_table(line));
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1, .remote_threads = 1});
  const tier::Warehouse warehouse =
      STROM_TRY(tier::open_warehouse(runtime, table, STROM_TRY(parse_piped_options(line))));
  const bool files = nlohmann::json::parse(line).at("files");
  const model::LakeSighting seen = STROM_TRY(tier::sight_table(*warehouse.catalog, table, files)).seen;
  nlohmann::json sighting{{"offsets_path", seen.offsets_path},
                          {"has_snapshots", seen.has_snapshots},
                          {"whole_history", seen.whole_history},
                          {"owner", seen.owner},
                          {"damage", seen.damage}};
  if (seen.snapshot) sighting["snapshot"] = *seen.snapshot;
  if (seen.current) sighting["current"] = *seen.current;
  return sighting;
}

int run_inspect() {
  std::string line;
  std::getline(std::cin, line);
  nlohmann::json response;
  try {
    const Result<nlohmann::json> sighting = inspect_lake_table(line);
    response = {{"error_code", static_cast<int>(sighting.code())}};
    if (sighting.ok()) response["sighting"] = *sighting;
    if (!sighting.ok()) response["message"] = sighting.error().message;
  } catch (const nlohmann::json::exception& malformed) {
    response = {{"error_code", static_cast<int>(ErrorCode::kInvalidConfig)},
                {"message", fmt::format("malformed inspect request: {}", malformed.what())}};
  }
  fmt::print("{}\n", response.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  return 0;
}

}  // namespace

Command add_inspect_command(CLI::App& app) {
  app.add_subcommand("inspect", "Report the state of a lake table. The coordinator runs this.");
  return run_inspect;
}

}  // namespace strom::app
