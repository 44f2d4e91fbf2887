#include "base/strings.h"
#include "coordinator/lake/config.h"
#include "coordinator/lake/snapshot_reader.h"
#include "coordinator/plan.h"
#include "model/lake_lineage.h"
#include "strom/migrate/checks.h"
#include "strom/server/lake_children.h"

namespace strom::app::migrate {

using async::Task;

namespace {

// Further tables would wait for the same catalog or store.
constexpr size_t kMaxLakeFailuresInARow = 3;

bool is_readable_format(std::optional<model::LakeFormat> format) {
  return format == model::LakeFormat::kPaimon || format == model::LakeFormat::kIceberg;
}

class LakeTables {
 public:
  LakeTables(async::Runtime& runtime, fs::FileSystem& files, const Options& options, std::string cluster_id,
             Findings& findings)
      : loop_(runtime.loop(0)),
        files_(files),
        options_(options),
        config_(options, files.root(), false),
        cluster_id_(std::move(cluster_id)),
        children_(runtime, options.get(option::kLakeExecutable), 1),
        findings_(findings) {}

  Task<std::optional<size_t>> check(const coordinator::State& state) {
    std::vector<const coordinator::TableState*> tables;
    for (const auto& [path, table] : state.tables) {
      const model::TableOptions options = coordinator::table_info(table).options;
      if (options.lake_enabled && is_readable_format(options.lake_format)) tables.push_back(&table);
    }
    if (tables.empty()) {
      co_await check_unused_catalog();
      co_return std::nullopt;
    }
    for (size_t i = 0, failures = 0; i < tables.size(); ++i) {
      if (failures == kMaxLakeFailuresInARow) {
        findings_.warning("{} further lake tables were not checked", tables.size() - i);
        break;
      }
      const Status opened = co_await check_table(*tables[i]);
      failures = opened.ok() ? 0 : failures + 1;
      if (!opened.ok()) refuse(*tables[i], opened.error().message);
    }
    co_return snapshots_;
  }

 private:
  Task<Result<LakeInspection>> inspect(model::TableInfo table, model::LakeTableNode node) {
    co_return co_await children_.inspect_registered(
        std::move(table), std::move(node), config_.child_options(),
        async::Deadline::after(loop_, options_.get(option::kLakeCatalogTimeout), &never_stopped_));
  }

  // Looking for any table shows whether Strom supports the catalog and its store.
  Task<void> check_unused_catalog() {
    const std::string format = to_lower(config_.cluster_format());
    if (format != "paimon" && format != "iceberg") co_return;
    coordinator::TableState absent{};
    absent.path = {"strom_migrate_check", "absent"};
    absent.registration.properties.set(std::string(model::kLakeEnabledKey), "true");
    absent.registration.properties.set(std::string(model::kLakeFormatKey), format);
    absent.schema = model::SchemaBuilder().column("id", model::DataType::integer()).build().value();
    const auto found = co_await inspect(coordinator::table_info(absent), model::LakeTableNode());
    if (!found.ok()) findings_.warning("no table can enable the lake on Strom: {}", found.error().message);
  }

  // Fails only if the catalog or the store does.
  Task<Status> check_table(const coordinator::TableState& table) {
    const model::LakeRecord record{
        .path = table.path,
        .table = table.id(),
        .owner = model::lake_owner(cluster_id_, table.id(), table.registration.created),
        .node = table.lake.value_or(model::LakeTableNode())};
    const LakeInspection found = STROM_CO_TRY(co_await inspect(coordinator::table_info(table), record.node));
    model::LakeLineage lineage = model::judge_lineage(record, record, found.seen);
    // Running servers may have committed since the metadata was read.
    if (lineage == model::LakeLineage::kAhead && !findings_.is_stopped)
      lineage = model::LakeLineage::kInterrupted;
    std::string fault = found.seen.damage;
    if (fault.empty()) fault = model::describe_lineage(lineage, record, found.seen);
    if (fault.empty()) fault = found.unreadable;
    if (!fault.empty()) {
      refuse(table, fault);
      co_return Status();
    }
    if (const model::LakeSnapshotEntry* registered = record.node.latest()) {
      ++snapshots_;
      if (!registered->tiered_file.empty()) co_await check_offsets(table, registered->tiered_file);
    }
    if (!found.unwritable.empty()) {
      findings_.warning("only Fluss's Flink job can tier table {}, not Strom's workers: {}", table.path,
                        found.unwritable);
    }
    if (!found.has_system_columns) {
      findings_.warning(
          "the lake table of {} lacks __bucket, __offset and __timestamp, so queries get them only for the "
          "rows that are still in its log",
          table.path);
    }
    co_return Status();
  }

  Task<void> check_offsets(const coordinator::TableState& table, std::string file) {
    // A running coordinator deletes the file with the next commit.
    if (!findings_.is_stopped) co_return;
    const coordinator::LakeOffsetsFiles offsets(loop_, files_, table.path, table.id());
    const auto read = co_await offsets.read(file);
    if (read.ok() && read->has_value()) co_return;
    findings_.error(
        "failed to read the offsets of the lake snapshot of {}: {}; check remote.data.dir and the options "
        "of its store",
        table.path, read.ok() ? fmt::format("{} not found", file) : read.error().message);
  }

  // An operator who has turned verification off relies on the Flink job and on other engines.
  void refuse(const coordinator::TableState& table, std::string_view reason) {
    const model::LakeFormat format = *coordinator::table_info(table).options.lake_format;
    (options_.get(option::kLakeVerify) ? findings_.errors : findings_.warnings)
        .push_back(fmt::format(
            "failed to open the lake of table {} in {}: {}; check the datalake.{}.* options and the "
            "warehouse, or set {} to false",
            table.path, config_.location(format), reason, to_string(format), model::kLakeEnabledKey));
  }

  async::EventLoop& loop_;
  fs::FileSystem& files_;
  const Options& options_;
  const coordinator::LakeConfig config_;
  const std::string cluster_id_;
  async::StopSource never_stopped_;  // A child process needs one.
  LakeChildren children_;
  Findings& findings_;
  size_t snapshots_ = 0;
};

}  // namespace

Task<std::optional<size_t>> check_lake_tables(async::Runtime& runtime, fs::FileSystem& files,
                                              const Options& options, const coordinator::State& state,
                                              std::string cluster_id, Findings& findings) {
  LakeTables tables(runtime, files, options, std::move(cluster_id), findings);
  co_return co_await tables.check(state);
}

}  // namespace strom::app::migrate
