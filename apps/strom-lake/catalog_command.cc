// strom-lake catalog: creates or alters one lake table for the coordinator. src/tier/README.md has the
// protocol.
#include <iostream>

#include <nlohmann/json.hpp>

#include "async/system_runtime.h"
#include "lake_commands.h"
#include "lake_options.h"
#include "lance_catalog.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

Result<model::TableDescriptor> descriptor_of(const nlohmann::json& member) {
  return model::TableDescriptor::parse_json(member.is_string() ? member.get<std::string>() : member.dump());
}

Status run_catalog_request(const std::string& line) {
  const model::Properties options = STROM_TRY(parse_piped_options(line));
  const auto request = nlohmann::json::parse(line);
  const model::TablePath path{request.at("database"), request.at("table")};
  const model::TableDescriptor descriptor = STROM_TRY(descriptor_of(request.at("descriptor")));
  const bool create = request.at("op") == "create";
  const bool allow_data = request.value("allow_data", false);
  const auto format = STROM_TRY(model::TableOptions::parse(descriptor.properties)).lake_format;
  if (!format) return make_error(ErrorCode::kInvalidTable, "table {} has no table.datalake.format", path);
  if (format == model::LakeFormat::kLance) {
    if (create) return create_lance_table(path, descriptor, options, allow_data);
    if (STROM_TRY(descriptor_of(request.at("previous"))).schema == descriptor.schema) return {};
    return make_error(ErrorCode::kInvalidAlterTable, "the columns of the Lance table {} cannot be changed",
                      path);
  }
  async::SystemRuntime runtime({.shards = 1, .pool_threads = 1, .remote_threads = 1});
  const tier::Warehouse warehouse = STROM_TRY(tier::open_warehouse(runtime, *format, options));
  if (create) return warehouse.catalog->create_table(path, descriptor, allow_data);
  return warehouse.catalog->alter_table(path, STROM_TRY(descriptor_of(request.at("previous"))), descriptor);
}

int run_catalog() {
  std::string line;
  std::getline(std::cin, line);
  Status status;
  try {
    status = run_catalog_request(line);
  } catch (const nlohmann::json::exception& malformed) {
    status = make_error(ErrorCode::kInvalidConfig, "malformed catalog request: {}", malformed.what());
  }
  const nlohmann::json response{{"error_code", static_cast<int>(status.code())},
                                {"message", status.ok() ? "" : status.error().message}};
  fmt::print("{}\n", response.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
  return 0;
}

}  // namespace

Command add_catalog_command(CLI::App& app) {
  app.add_subcommand("catalog", "Create or alter a lake table. The coordinator runs this.");
  return run_catalog;
}

}  // namespace strom::app
