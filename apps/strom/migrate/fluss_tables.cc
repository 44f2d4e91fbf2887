// Which tables Fluss 0.9.1 would misread.
#include <algorithm>
#include <set>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/remote_dirs.h"
#include "base/strings.h"
#include "coordinator/plan.h"
#include "model/lake_layout.h"
#include "model/lake_lineage.h"
#include "model/mirror.h"
#include "model/node_paths.h"
#include "model/option_traits.h"
#include "model/store_settings.h"
#include "model/table_index.h"
#include "strom/migrate/checks.h"

namespace strom::app::migrate {

using async::Task;

namespace {

constexpr std::string_view kCopyRemedy = "copy its rows to a new table, and drop it";
constexpr size_t kMaxListedTables = 5;

// Whether ignoring this option changes no row.
bool is_harmless_option(const model::TableInfo& table, std::string_view key, std::string_view value) {
  if (key == model::kLogLocalTtlKey)
    return table.options.log_local_ttl != Millis(0);  // Zero disables the TTL.
  const model::OptionTraits traits = model::option_traits(key);
  return traits.in_fluss == model::InFluss::kHarmless || traits.is_off(value);
}

std::string option_remedy(const model::TableInfo& table, std::string_view key) {
  if (key == model::kMirrorKey) return "promote the table with `strom ingest promote`";
  if (model::is_index_key(key)) return "drop the index";
  // The batches with statistics stay in the log, and a lake table keeps its name.
  const bool can_unset =
      model::is_alterable_table_option(key) && key != model::kStatisticsColumnsKey && !key.ends_with("-name");
  return can_unset ? fmt::format("run `strom table alter {} --unset {}`", table.path, key)
                   : std::string(kCopyRemedy);
}

// Adds the table to `ignored` under each harmless option.
void check_options_for_fluss(const model::TableInfo& table,
                             std::map<std::string, std::vector<std::string>>& ignored, Findings& findings) {
  for (const auto& [key, value] : table.properties) {
    if (!model::is_table_property(key) || model::option_traits(key).in_fluss == model::InFluss::kKnown)
      continue;
    if (is_harmless_option(table, key, value)) {
      ignored[key].push_back(table.path.to_string());
    } else {
      findings.error("table {} has {}={:.100}, which Fluss 0.9.1 would ignore; {}", table.path, key, value,
                     option_remedy(table, key));
    }
  }
  if (table.is_rescaled())
    findings.error("table {} was rescaled, but Fluss 0.9.1 has one bucket count; {}", table.path,
                   kCopyRemedy);
  if (table.has_primary_key() && table.options.log_format == model::LogFormat::kIndexed)
    findings.error("table {} has an INDEXED changelog, which Fluss cannot write; {}", table.path,
                   kCopyRemedy);
}

void check_lake_for_fluss(const model::TableInfo& table, const model::LakeTableNode& node,
                          const Options& options, Findings& findings) {
  if (!table.options.lake_enabled || !table.options.lake_format) return;
  const std::string_view format = to_string(*table.options.lake_format);
  const model::Properties catalog =
      model::catalog_settings(model::lake_settings(options), *table.options.lake_format);
  if (to_lower(options.get(option::kDatalakeFormat)) != format) {
    findings.error(
        "table {} is tiered to {}, but Fluss needs that format in datalake.format; set it in server.yaml, or "
        "set {} to false",
        table.path, format, model::kLakeEnabledKey);
  } else if (!catalog.contains("warehouse") && !catalog.contains("uri")) {
    findings.error("table {} is in Strom's default warehouse; set datalake.{}.warehouse to {}/warehouse",
                   table.path, format, options.get(option::kRemoteDataDir));
  } else if (format == "iceberg" && !catalog.contains("type") && !catalog.contains("catalog-impl")) {
    findings.error("table {} is in Strom's default catalog; set datalake.iceberg.type to hadoop", table.path);
  }
  const std::string* version = table.custom_properties.find(model::kIcebergVersionKey);
  if (format == "iceberg" && version != nullptr && *version == "3") {
    findings.error("table {} has {}=3, which Fluss's tiering job does not support; {}", table.path,
                   model::kIcebergVersionKey, kCopyRemedy);
  }
  if (node.holds_writes) {
    findings.error("the lake of table {} is ahead of its log; {}", table.path,
                   model::lake_repair_advice(table.path));
  }
  if (node.removal) {
    findings.warning(
        "rows were deleted from the lake of table {}; Fluss returns them as long as its log has them",
        table.path);
  }
}

// Fluss serves batches as they were stored, and its clients expect only appended columns.
Task<Status> check_schemas_for_fluss(metastore::Metastore& store, const model::TableInfo& table,
                                     Findings& findings) {
  const auto is_same = [](const model::Column& a, const model::Column& b) {
    return a.id == b.id && a.name == b.name && a.type == b.type;
  };
  for (int32_t id = 1; id < table.schema_id.value; ++id) {
    const auto node =
        STROM_CO_TRY(co_await store.get(model::node_paths::schema(table.path, model::SchemaId(id))));
    if (!node) continue;
    const model::Schema earlier = STROM_CO_TRY(model::Schema::parse_json(as_text(node->data)));
    const auto changed = std::ranges::mismatch(earlier.columns(), table.schema.columns(), is_same).in1;
    if (changed == earlier.columns().end()) continue;
    findings.error(
        "column {} of table {} was renamed, dropped, moved or modified, which Fluss cannot read; {}",
        changed->name, table.path, kCopyRemedy);
    break;
  }
  co_return Status();
}

void check_buckets_for_fluss(const coordinator::State& state, const Options& options, Findings& findings) {
  std::vector<std::string> further_dirs;
  for (RemoteDir& dir : remote_dirs(options).value()) further_dirs.push_back(std::move(dir.path));
  std::erase(further_dirs, options.get(option::kRemoteDataDir));
  std::set<model::TablePath> reported;
  for (const Bucket& bucket : list_buckets(state)) {
    if (bucket.state->leadership.isr.empty()) {
      findings.error("{} has no in-sync replica; start Strom, and follow the advice of `strom doctor`",
                     bucket.name());
    }
    if (bucket.remote_data_dir && contains(further_dirs, *bucket.remote_data_dir) &&
        reported.insert(bucket.path.path).second) {
      findings.error("table {} has files in {}, but Fluss 0.9.1 uses only remote.data.dir; {}",
                     bucket.path.path, *bucket.remote_data_dir, kCopyRemedy);
    }
  }
}

}  // namespace

Task<Status> check_tables_for_fluss(metastore::Metastore& store, const coordinator::State& state,
                                    const Options& options, Findings& findings) {
  std::map<std::string, std::vector<std::string>> ignored;
  for (const auto& [path, stored] : state.tables) {
    const model::TableInfo table = coordinator::table_info(stored);
    if (table.is_topic()) {
      findings.error("table {} is a Kafka topic, whose log Fluss cannot read; move its clients, and drop it",
                     path);
    } else if (path.database == model::kSystemDatabase) {
      findings.warning("Fluss has no consumer groups or transactions, and treats {} as an ordinary table",
                       path);
    } else {
      check_options_for_fluss(table, ignored, findings);
      check_lake_for_fluss(table, stored.lake.value_or(model::LakeTableNode()), options, findings);
      STROM_CO_TRY(co_await check_schemas_for_fluss(store, table, findings));
    }
  }
  check_buckets_for_fluss(state, options, findings);
  for (auto& [key, tables] : ignored) {
    const size_t count = tables.size();
    tables.resize(std::min(count, kMaxListedTables));
    findings.warning("Fluss 0.9.1 ignores {}, and refuses to alter the options of a table that has it: {}{}",
                     key, fmt::join(tables, ", "),
                     count > tables.size() ? fmt::format(" and {} more", count - tables.size()) : "");
  }
  co_return Status();
}

}  // namespace strom::app::migrate
