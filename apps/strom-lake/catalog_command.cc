// strom-lake catalog: creates, alters, evolves, moves or purges one lake table for the coordinator.
// docs/formats/lake-children.md has the protocol.
#include <csignal>

#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "async/system_runtime.h"
#include "json/object.h"
#include "lake_options.h"
#include "lance_catalog.h"
#include "model/lake_path.h"
#include "subcommands.h"
#include "tier/dropped_lake.h"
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

// The stamp comes at once, because a staged table without one counts as abandoned.
Status stage_lake_table(columnar::Catalog& catalog, const model::TablePath& table,
                        const model::TableDescriptor& descriptor, const process::Message& committed) {
  const columnar::DroppedName name = tier::hidden_name(
      model::lake_path(table, descriptor.properties), model::TableId(committed.at("table_id").get<int64_t>()),
      model::Timestamp(committed.at("created").get<int64_t>()));
  const std::unique_ptr<columnar::Catalog> staged = catalog.staged(name.key);
  STROM_TRY(enable_lake_table(*staged, name.path,
                              evolution_of(committed, lake::Evolution::Mode::kResume, descriptor)));
  lake::Evolution claim = evolution_of(committed, lake::Evolution::Mode::kClaim, descriptor);
  claim.owner = committed.at("owner");
  claim.name = table.to_string();
  return staged->evolve_table(name.path, claim);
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

Result<model::DroppedLakes> dropped_lakes_of(const process::Message& member) {
  model::Properties format;
  format.set(model::kLakeFormatKey, member.at("format").get<std::string>());
  model::DroppedLakes dropped{.path = {member.at("database"), member.at("table")},
                              .format = STROM_TRY(model::TableOptions::parse(format)).lake_format.value(),
                              .cluster = member.at("cluster"),
                              .remote_root = member.at("remote_root"),
                              .is_in_use = member.at("in_use")};
  for (const process::Message& table : member.at("tables")) {
    dropped.tables.push_back({model::TableId(table.at("table_id").get<int64_t>()),
                              model::Timestamp(table.at("created").get<int64_t>()), table.at("refusal")});
  }
  return dropped;
}

// A move copies several files at a time.
constexpr async::SystemRuntime::Config kCatalogThreads{.shards = 1, .pool_threads = 1, .remote_threads = 8};

Result<process::Message> run_dropped_request(const process::Message& request) {
  const model::DroppedLakes dropped = STROM_TRY(dropped_lakes_of(request.at("dropped")));
  async::SystemRuntime runtime(kCatalogThreads);
  const tier::Warehouse warehouse =
      STROM_TRY(tier::open_warehouse(runtime, dropped.format, STROM_TRY(parse_piped_options(request))));
  std::optional<model::TableId> table;
  if (request.contains("table_id")) table = model::TableId(request.at("table_id").get<int64_t>());
  const std::string op = request.at("op");
  if (op == "vacate") {
    process::Message response;
    response["location"] =
        STROM_TRY(tier::vacate_lake_name(*warehouse.catalog, dropped, warehouse.store->uuid()));
    return response;
  }
  if (op != "purge-orphan" &&
      (!table || std::ranges::count(dropped.tables, *table, &model::DroppedLakes::Table::id) == 0))
    return make_error(ErrorCode::kInvalidConfig, "the request names none of its dropped tables");
  if (op == "move-back" || op == "publish") {
    STROM_TRY((op == "publish" ? tier::publish_lake_table : tier::move_lake_table_back)(*warehouse.catalog,
                                                                                        dropped, *table));
    return process::Message();
  }
  const model::DroppedLakeOutcome outcome =
      STROM_TRY(op == "purge" ? tier::purge_lake_table(*warehouse.catalog, dropped, *table)
                              : tier::purge_orphan_lake_table(*warehouse.catalog, dropped, table));
  process::Message response{{"unstamped", outcome.is_unstamped}};
  if (outcome.orphan) response["orphan"] = outcome.orphan->value;
  return response;
}

Status run_catalog_request(const process::Message& request) {
  const model::Properties options = STROM_TRY(parse_piped_options(request));
  const model::TablePath path{request.at("database"), request.at("table")};
  model::TableDescriptor descriptor = STROM_TRY(descriptor_of(request.at("descriptor")));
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
  async::SystemRuntime runtime(kCatalogThreads);
  const tier::Warehouse warehouse = STROM_TRY(tier::open_warehouse(runtime, *format, options));
  columnar::Catalog& catalog = *warehouse.catalog;
  model::DroppedLakes dropped{model::lake_path(path, descriptor.properties), *format};
  if (request.contains("dropped")) dropped = STROM_TRY(dropped_lakes_of(request.at("dropped")));
  if (request.at("op") == "check-switch") return tier::check_lake_switch(catalog, dropped, descriptor);
  const bool is_staged = create && request.value("staged", false);
  if (is_staged) STROM_TRY(tier::purge_blank_lake_table(catalog, dropped.path));
  const std::string location = STROM_TRY(tier::vacate_lake_name(catalog, dropped, warehouse.store->uuid()));
  if (is_staged && !STROM_TRY(catalog.ownership(dropped.path)))
    return stage_lake_table(catalog, path, descriptor, request.at("committed"));
  if (request.contains("committed") && !STROM_TRY(check_standing(catalog, path, descriptor, request)))
    return {};
  if (!location.empty() && !descriptor.custom_properties.contains("iceberg.location"))
    descriptor.custom_properties.set("iceberg.location", location);
  Status changed = change_lake_table(catalog, dropped.path, descriptor, request);
  if (changed.code() != ErrorCode::kLakeTableAlreadyExist || request.contains("committed")) return changed;
  return reword(changed.error(), "{}. {}", changed.error().message,
                tier::existing_lake_table_advice(catalog, dropped, path));
}

// A move that outlived a killed coordinator would delete the files of the next table with that name. Returns
// false if the coordinator has died already, and so has closed this process's standard output.
bool end_with_parent() {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  pollfd output{.fd = STDOUT_FILENO, .events = 0, .revents = 0};
  return ::poll(&output, 1, 0) <= 0;
}

}  // namespace

Command add_catalog_command(CLI::App& app) {
  app.add_subcommand("catalog", "Create, alter, move or purge a lake table. The coordinator runs this.");
  return [] {
    if (!end_with_parent()) return 1;
    return process::serve_call([](const process::Message& request) -> Result<process::Message> {
      if (!request.contains("descriptor")) return run_dropped_request(request);
      STROM_TRY(run_catalog_request(request));
      return process::Message();
    });
  };
}

}  // namespace strom::app
