// strom-lake catalog: creates, alters or evolves one lake table for the coordinator.
// docs/formats/lake-children.md has the protocol.
#include "async/system_runtime.h"
#include "json/object.h"
#include "lake_options.h"
#include "lance_catalog.h"
#include "model/lake_path.h"
#include "subcommands.h"
#include "tier/sighting.h"
#include "tier/warehouse.h"

namespace strom::app {

namespace {

Result<model::TableDescriptor> descriptor_of(const process::Message& member) {
  return model::TableDescriptor::parse_json(json::unquoted(member));
}

lake::Evolution evolution_of(const process::Message& committed, lake::Evolution::Mode mode,
                             const model::TableDescriptor& descriptor) {
  return {.mode = mode,
          .table = lake::table_identity(model::TableId(committed.at("table_id").get<int64_t>()),
                                        model::Timestamp(committed.at("created").get<int64_t>())),
          .schema_id = model::SchemaId(committed.at("schema_id").get<int32_t>()),
          .descriptor = descriptor,
          .first_names = committed.at("first_names").get<std::map<int32_t, std::string>>(),
          .tiered = committed.at("tiered").get<bool>()};
}

// The lake table, if there is one, first catches up with the changes that it missed while it was disabled.
Status enable_lake_table(columnar::Catalog& catalog, const model::TablePath& path,
                         lake::Evolution evolution) {
  Status resumed = catalog.evolve_table(path, evolution);
  evolution.first_names.clear();
  // An interrupted call leaves a lake table with the current names and no column map.
  if (resumed.code() == ErrorCode::kInvalidTable && !evolution.tiered)
    resumed = catalog.evolve_table(path, evolution);
  if (resumed.code() == ErrorCode::kInvalidTable) {
    return make_error(ErrorCode::kLakeTableAlreadyExist,
                      "lake table {} already exists and cannot be reused: {}", path, resumed.error().message);
  }
  if (resumed.code() != ErrorCode::kTableNotExist) STROM_TRY(std::move(resumed));
  STROM_TRY(catalog.create_table(path, evolution.descriptor, true));
  return catalog.evolve_table(path, evolution);
}

Status change_lake_table(columnar::Catalog& catalog, const model::TablePath& path,
                         const model::TableDescriptor& descriptor, const process::Message& request) {
  using enum lake::Evolution::Mode;
  const std::string op = request.at("op");
  if (op == "create" && !request.contains("committed"))
    return catalog.create_table(path, descriptor, request.value("allow_data", false));
  if (op == "create")
    return enable_lake_table(catalog, path, evolution_of(request.at("committed"), kResume, descriptor));
  if (op == "evolve")
    return catalog.evolve_table(path, evolution_of(request.at("committed"), kFollow, descriptor));
  const model::TableDescriptor previous = STROM_TRY(descriptor_of(request.at("previous")));
  if (op == "check") {
    lake::Evolution evolution = evolution_of(request.at("committed"), kPrepare, previous);
    evolution.proposed = descriptor;
    Status checked = catalog.evolve_table(path, evolution);
    if (checked.code() != ErrorCode::kInvalidTable) return checked;
    return make_error(ErrorCode::kInvalidAlterTable, "cannot alter lake table {}: {}", path,
                      checked.error().message);
  }
  // alter_table() matches columns by name.
  if (request.contains("committed"))
    STROM_TRY(catalog.evolve_table(path, evolution_of(request.at("committed"), kFollow, previous)));
  return catalog.alter_table(path, previous, descriptor);
}

// Returns whether the operation may touch the lake table. The options of a table whose lake table is missing
// or another's can still be altered, which may be the way out.
Result<bool> check_standing(columnar::Catalog& catalog, const model::TablePath& path,
                            const model::TableDescriptor& descriptor, const process::Message& request) {
  using enum model::LakeLineage;
  const process::Message& committed = request.at("committed");
  const model::TableId id(committed.at("table_id").get<int64_t>());
  const auto registration = STROM_TRY(model::TableRegistration::make(
      id, descriptor, std::nullopt, model::Timestamp(committed.at("created").get<int64_t>())));
  const model::TableInfo table = STROM_TRY(model::make_table_info(
      path, registration, {model::SchemaId(committed.at("schema_id").get<int32_t>()), descriptor.schema}));
  const model::LakeRecord record{
      path, id, committed.at("owner"),
      STROM_TRY(model::LakeTableNode::parse_json(committed.at("node").get<std::string>()))};
  tier::SightedTable sighted = STROM_TRY(tier::sight_table(catalog, table, false));
  sighted.seen.damage.clear();  // the operation itself judges the columns
  const model::LakeLineage lineage = model::judge_lineage(record, record, sighted.seen);
  const std::string op = request.at("op");
  // While the lake is enabled, rounds go on, and look like a lake that is ahead.
  const bool is_own = op == "create" ? lineage <= kUnproven : lineage != kForeign;
  const bool keeps_columns =
      op == "evolve" ||
      (op == "alter" && STROM_TRY(descriptor_of(request.at("previous"))).schema == descriptor.schema);
  if (keeps_columns) return is_own && sighted.lake != nullptr;
  if (is_own) return true;
  return make_error(lineage == kForeign && op == "create" ? ErrorCode::kLakeTableAlreadyExist
                                                          : ErrorCode::kInvalidAlterTable,
                    "cannot {} table {}: {}", op == "create" ? "enable the lake of" : "alter", path,
                    model::check_lineage(lineage, record, sighted.seen).error().message);
}

Status run_catalog_request(const process::Message& request) {
  const model::Properties options = STROM_TRY(parse_piped_options(request));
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
  if (request.contains("committed") &&
      !STROM_TRY(check_standing(*warehouse.catalog, path, descriptor, request)))
    return {};
  return change_lake_table(*warehouse.catalog, model::lake_path(path, descriptor.properties), descriptor,
                           request);
}

}  // namespace

Command add_catalog_command(CLI::App& app) {
  app.add_subcommand("catalog", "Create or alter a lake table. The coordinator runs this.");
  return [] {
    return process::serve_call([](const process::Message& request) -> Result<process::Message> {
      STROM_TRY(run_catalog_request(request));
      return process::Message();
    });
  };
}

}  // namespace strom::app
