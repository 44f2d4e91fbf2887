#include "ingest/table_mirror/plan.h"

#include <algorithm>

#include "client/dropped_tables.h"
#include "client/kv_snapshots.h"
#include "client/lake.h"
#include "client/lake_record.h"
#include "client/log_scanner.h"
#include "client/remote_storage.h"
#include "ingest/table_mirror/bucket_copy.h"
#include "ingest/topic_mirror/targets.h"
#include "model/lake_path.h"
#include "model/rebuild.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

constexpr std::string_view kRemoteStorageRemedy =
    "Make the source's remote.data.dir readable for this cluster's coordinator under the same name, or "
    "migrate "
    "the cluster in place with `strom migrate`.";

model::MirrorFinding blocking_finding(std::string code, std::string message, std::string remedy) {
  return {
      .code = std::move(code), .message = std::move(message), .remedy = std::move(remedy), .blocks = true};
}

Task<Status> read_one_record(SourceCluster& source, const model::TableInfo& table,
                             client::BucketRange range) {
  client::ScanOptions options{.request_bytes = 64 << 10, .bucket_bytes = 64 << 10, .patience = Millis(-1)};
  const auto scanner = STROM_CO_TRY(co_await client::LogScanner::open_range(
      source.connection(), table, std::move(options), std::move(range), source.deadline()));
  const auto polled = co_await scanner->poll(source.deadline());
  co_await scanner->close();
  co_return polled.ok() ? Status() : polled.error();
}

Task<Status> read_snapshot_byte(SourceCluster& source, const SourcePartition& partition) {
  client::Connection& connection = source.connection();
  const auto latest =
      STROM_CO_TRY(co_await client::latest_kv_snapshots(connection, partition.path, source.deadline()));
  if (latest.empty()) co_return Status();
  const auto& [bucket, snapshot] = *latest.begin();
  const auto files =
      STROM_CO_TRY(co_await client::kv_snapshot_files(connection, bucket, snapshot.id, source.deadline()));
  client::RemoteStorage storage(connection);
  if (!files.empty()) STROM_CO_TRY(co_await storage.read_range(files.front().uri, 0, 1, source.deadline()));
  co_return Status();
}

class SourceTablePlanner {
 public:
  SourceTablePlanner(SourceCluster& source, const model::TableInfo& table)
      : source_(source),
        table_(table),
        path_(target_path_of(source.worker().pipeline(), table.path)),
        plan_{{.source = table.path.to_string(), .table = path_.to_string()}} {}

  Task<Result<TablePlan>> plan(const std::vector<model::PipelineTable>& taken, bool replaces) {
    const model::Pipeline& pipeline = source_.worker().pipeline();
    const TargetSite site = STROM_CO_TRY(co_await target_site(source_, table_));
    check_table(taken);
    const bool is_rebuild = model::rebuild_of(pipeline).has_value();
    replaces = replaces || is_rebuild;
    if (!replaces) STROM_CO_TRY(co_await check_name(site));
    if (refused()) co_return std::move(plan_);
    auto options = target_options(table_, pipeline, site);
    if (!options.ok()) {
      plan_.add(blocking_finding("invalid_option", options.error().message, "Correct --set."));
      co_return std::move(plan_);
    }
    plan_.descriptor = std::move(options->descriptor);
    for (model::MirrorFinding& finding : options->findings) plan_.add(std::move(finding));
    partitions_ = STROM_CO_TRY(co_await source_.partitions(table_));
    STROM_CO_TRY(co_await describe());
    STROM_CO_TRY(co_await (is_rebuild ? check_rebuilt_history() : check_history()));
    if (!is_rebuild) STROM_CO_TRY(co_await check_removed_rows());
    STROM_CO_TRY(co_await check_reading());
    if (!replaces && plan_.target.action == model::mirror_action::kCreate) {
      const Status own = co_await check_own_lake(source_, table_, plan_.descriptor);
      if (own.code() != ErrorCode::kInvalidTable) STROM_CO_TRY(own);
      if (!own.ok()) plan_.add(blocking_finding("lake_table", own.error().message, ""));
    }
    co_return std::move(plan_);
  }

 private:
  bool refused() const { return plan_.target.action == model::mirror_action::kRefuse; }

  void check_table(const std::vector<model::PipelineTable>& taken) {
    if (const auto& columns = table_.schema.auto_increment_columns(); !columns.empty()) {
      plan_.add(blocking_finding(
          "auto_increment",
          fmt::format("its column '{}' is an auto-increment column, which a mirror cannot write",
                      columns.front()),
          "Leave the table out with --exclude."));
    }
    if (table_.bucket_count > model::kSourceIdsPerPipeline || taken.size() >= model::kMaxPipelineTables) {
      plan_.add(blocking_finding("limit",
                                 fmt::format("a mirror can have {} tables with {} buckets each",
                                             model::kMaxPipelineTables, model::kSourceIdsPerPipeline),
                                 "Split --tables among several pipelines."));
    }
    const auto other = std::ranges::find(taken, plan_.target.table, &model::PipelineTable::table);
    if (other != taken.end() && other->source != plan_.target.source) {
      plan_.add(blocking_finding("name_collision",
                                 fmt::format("its target {} is that of {}", path_, other->source),
                                 "Omit --database, or mirror each database with a pipeline of its own."));
    }
  }

  Task<Status> check_name(TargetSite site) {
    const auto present = STROM_CO_TRY(co_await topic_mirror::find_mirror_target(source_.worker(), path_));
    if (!present) co_return Status();
    if (site.same_cluster && path_ == table_.path) {
      plan_.add(blocking_finding("own_target", "it would be its own target", "Give another --database."));
    } else if (const auto mark = model::mirror_of(present->properties); !mark) {
      plan_.add(blocking_finding(
          "target_exists", fmt::format("its target {} already exists", path_),
          "Check that --from is the source and this cluster the destination. Then give another --database, "
          "leave it out with --exclude, or drop that table if it is not needed here."));
    } else if (mark != topic_mirror::own_mark(source_.worker())) {
      plan_.add(blocking_finding(
          "target_exists",
          fmt::format("its target {} already exists, and pipeline {} mirrors it", path_, mark->pipeline),
          "Give another --database, or leave it out with --exclude."));
    } else if (!refused()) {
      plan_.target.action = model::mirror_action::kKeep;
    }
    co_return Status();
  }

  Task<Status> describe() {
    model::PlannedTarget& target = plan_.target;
    target.source_buckets = table_.bucket_count;
    target.buckets = plan_.descriptor.bucket_count().value_or(1);
    target.settings = plan_.descriptor.properties;
    if (table_.is_partitioned()) target.partitions = std::ssize(partitions_);
    if (table_.is_rescaled()) {
      plan_.add({.code = "rescaled",
                 .message = fmt::format("it was rescaled, but each partition of its target has {} buckets",
                                        target.buckets)});
    }
    // Counting the rows of a table with a TTL would scan it.
    const bool counts = table_.has_primary_key() && !table_.options.kv_ttl;
    int64_t records = 0;
    for (const SourcePartition& partition : partitions_) {
      Result<std::vector<int64_t>> rows = Error{ErrorCode::kUnsupportedVersion, ""};
      if (counts)
        rows = co_await client::Admin(source_.connection()).row_counts(partition.path, source_.deadline());
      for (size_t i = 0; i < partition.offsets.size(); ++i) {
        const auto [start, end] = partition.offsets[i];
        records += rows.ok() && i < rows->size() ? (*rows)[i] : end - start;
      }
    }
    target.estimated_records = records;
    co_return Status();
  }

  Task<Result<bool>> has_rows_only_in_lake() {
    if (!table_.options.lake_enabled) co_return false;
    if (table_.options.lake_historical_partition) co_return true;
    client::LakeClient lake(source_.connection());
    auto snapshot = STROM_CO_TRY(from_source(co_await lake.tiered_snapshot(table_.path, source_.deadline())));
    if (!snapshot) co_return false;
    // The lake keeps the rows that have expired on the servers.
    if (table_.options.kv_ttl) co_return true;
    for (const SourcePartition& partition : partitions_) {
      for (size_t i = 0; i < partition.offsets.size(); ++i) {
        const bool tiered = snapshot->offsets.erase(partition.bucket(table_.table_id, i)) > 0;
        if (tiered && !table_.has_primary_key() && partition.offsets[i].start.value > 0) co_return true;
      }
    }
    // What remains belongs to dropped partitions.
    if (std::ranges::any_of(snapshot->offsets, [](const auto& bucket) { return bucket.second.value > 0; }))
      co_return true;
    if (!source_.is_strom()) co_return false;
    const auto record = STROM_CO_TRY(from_source(co_await lake.readable_record(table_, source_.deadline())));
    co_return model::has_lake_only_rows(record.node, table_.is_partitioned());
  }

  Task<Status> check_history() {
    if (!STROM_CO_TRY(co_await has_rows_only_in_lake())) co_return Status();
    const bool accepted = leaves_out_history(source_.worker().pipeline());
    plan_.add({.code = "lake_history",
               .message = "its lake may have rows that its servers lack, and a mirror does not copy those",
               .remedy = accepted
                             ? ""
                             : "Accept that with --without-history, or leave the table out with --exclude. "
                               "Within a cluster, `strom table rebuild` copies them for a log table.",
               .blocks = !accepted});
    co_return Status();
  }

  // A log's rebuild starts from its lake. The rows of a KV store have no place for those that only a lake
  // has.
  Task<Status> check_rebuilt_history() {
    client::LakeClient lake(source_.connection());
    if (!table_.options.lake_enabled && table_.options.lake_format &&
        STROM_CO_TRY(co_await lake.readable_record(table_, source_.deadline())).node.latest() != nullptr) {
      plan_.add(blocking_finding("lake_history",
                                 "its lake is disabled, and may have rows that its servers lack",
                                 fmt::format("Set {}=true first.", model::kLakeEnabledKey)));
    }
    if (!table_.has_primary_key() || !table_.options.lake_enabled) co_return Status();
    const auto look = [this] { return source_.worker().lake().has_foreign_changes(table_); };
    if (STROM_CO_TRY(co_await has_rows_only_in_lake()) || STROM_CO_TRY(co_await source_.calls().run(look))) {
      plan_.add(blocking_finding("lake_history",
                                 "it has a primary key, and its lake may have rows that its servers lack",
                                 "Stop its writers, and copy it with CREATE OR REPLACE TABLE."));
    } else {
      plan_.add({.code = "lake_history",
                 .message = "only the servers' rows are copied, without any changes that other engines have "
                            "made in its lake table",
                 .blocks = false});
    }
    co_return Status();
  }

  Task<Status> check_removed_rows() {
    const model::DeletedRows deleted = STROM_CO_TRY(
        from_source(co_await read_deleted_rows(source_.connection(), table_, source_.deadline())));
    if (!STROM_CO_TRY(co_await may_log_deleted_rows(source_, partitions_, deleted))) {
      plan_.deleted = deleted;
      co_return Status();
    }
    const bool accepted = accepts_deleted_rows(source_.worker().pipeline());
    plan_.add(
        {.code = "removed_rows",
         .message = "rows were deleted from its lake, and the target gets those that its log still has",
         .remedy =
             accepted
                 ? "Repeat each DELETE on the target, with PURGE."
                 : "Wait until all records from before the latest DELETE have expired, or give the pipeline "
                   "--with-deleted-rows and repeat each DELETE on the target, with PURGE.",
         .blocks = !accepted});
    co_return Status();
  }

  // Tries what the copy will do, on the longest log and on one snapshot.
  Task<Status> check_reading() {
    const bool scans = table_.has_primary_key() && source_.can_scan();
    std::optional<client::BucketRange> longest;
    const SourcePartition* with_snapshot = nullptr;
    for (const SourcePartition& partition : partitions_) {
      std::vector<model::Offset> from(partition.offsets.size(), model::Offset(0));
      if (table_.has_primary_key() && !scans) {
        auto found = co_await snapshot_offsets(source_, table_, partition);
        if (found.code() == ErrorCode::kInvalidTable) {
          plan_.add(blocking_finding("no_snapshot", found.error().message, ""));
          co_return Status();
        }
        from = STROM_CO_TRY(std::move(found));
      }
      for (size_t i = 0; i < from.size(); ++i) {
        if (from[i].value > 0) with_snapshot = &partition;
        const auto [start, end] = partition.offsets[i];
        const model::Offset first = std::max({start, from[i], scans ? model::Offset(end.value - 1) : start});
        if (end - first > (longest ? longest->to - longest->from : 0))
          longest = {partition.bucket(table_.table_id, i), partition.path.partition, first, end};
      }
    }
    if (longest) judge_reading(co_await read_one_record(source_, table_, *longest));
    if (with_snapshot != nullptr) judge_reading(co_await read_snapshot_byte(source_, *with_snapshot));
    co_return Status();
  }

  void judge_reading(const Status& read) {
    if (read.code() == ErrorCode::kAuthorization) {
      plan_.add(
          blocking_finding("not_authorized", read.error().message, "Grant READ on it to the source's user."));
    } else if (read.code() == ErrorCode::kStorage || read.code() == ErrorCode::kInvalidConfig ||
               read.code() == ErrorCode::kSecurityToken) {
      plan_.add(blocking_finding("remote_storage", read.error().message, std::string(kRemoteStorageRemedy)));
    } else if (!read.ok()) {
      plan_.add({.code = "unreadable",
                 .message = source_error(read.error()).message,
                 .remedy = "The mirror retries that."});
    }
  }

  SourceCluster& source_;
  const model::TableInfo& table_;
  model::TablePath path_;
  TablePlan plan_;
  std::vector<SourcePartition> partitions_;
};

}  // namespace

void TablePlan::add(model::MirrorFinding finding) {
  finding.subject = "table " + target.source;
  if (finding.blocks) target.action = model::mirror_action::kRefuse;
  findings.push_back(std::move(finding));
}

std::string TablePlan::refusal() const {
  const auto found = std::ranges::find_if(findings, &model::MirrorFinding::blocks);
  if (found == findings.end()) return "";
  return found->remedy.empty() ? found->message : fmt::format("{}. {}", found->message, found->remedy);
}

model::TablePath target_path_of(const model::Pipeline& pipeline, model::TablePath source) {
  if (!pipeline.database.empty()) source.database = pipeline.database;
  return source;
}

bool leaves_out_history(const model::Pipeline& pipeline) {
  return pipeline.setting(model::pipeline_setting::kWithoutHistory) == "true";
}

Task<Result<TargetSite>> target_site(SourceCluster& source, const model::TableInfo& table) {
  const bool local = STROM_CO_TRY(co_await source.is_local(table));
  co_return TargetSite{.from_strom = source.is_strom(),
                       .same_cluster = local,
                       .default_lake_format = source.worker().lake().default_format()};
}

Task<Result<TablePlan>> plan_table(SourceCluster& source, const model::TableInfo& table,
                                   const std::vector<model::PipelineTable>& taken, bool replaces) {
  SourceTablePlanner planner(source, table);
  co_return co_await planner.plan(taken, replaces);
}

Task<Status> check_own_lake(SourceCluster& source, const model::TableInfo& table,
                            const model::TableDescriptor& target) {
  const model::TableOptions options = STROM_CO_TRY(model::TableOptions::parse(target.properties));
  if (!options.lake_enabled) co_return Status();
  LakeAccess& lake = source.worker().lake();
  const model::LakeFormat format = options.lake_format.value_or(lake.default_format());
  const model::TablePath path = target_path_of(source.worker().pipeline(), table.path);
  // CREATE_TABLE moves the lake table of a dropped table away, such as that of the target before a resync.
  const auto dropped = STROM_CO_TRY(co_await client::list_dropped_tables(
      source.worker().connection(), std::nullopt, source.worker().deadline()));
  const bool is_vacated = std::ranges::any_of(
      dropped, [&](const client::DroppedTable& one) { return one.has_lake && one.path == path; });
  const auto check = [&]() -> Status {
    // The catalog would adopt an empty table, although that may be the source's.
    const model::TablePath name = model::lake_path(path, target.properties);
    const std::optional<std::string> owner = STROM_TRY(lake.owner(format, name));
    const bool may_be_shared =
        table.options.lake_format == format && model::lake_path(table.path, table.properties) == name;
    if (owner && may_be_shared &&
        (owner->empty() ||
         model::is_same_lake_owner(*owner, model::lake_owner("", table.table_id, table.created)))) {
      return make_error(ErrorCode::kInvalidTable,
                        "the lake table {} may be the source's; give another --database or another "
                        "warehouse. If it belongs to a dropped table, `strom table purge {}` deletes it",
                        name, path);
    }
    return is_vacated ? Status() : lake.check_new_table(format, path, target);
  };
  if (format != model::LakeFormat::kPaimon && format != model::LakeFormat::kIceberg) co_return Status();
  const Status checked = co_await source.calls().run(check);
  if (checked.ok()) co_return checked;
  co_return make_error(ErrorCode::kInvalidTable,
                       "its target cannot get a lake table: {}. To do without, give --set {}=false",
                       checked.error().message, model::kLakeEnabledKey);
}

Task<Result<bool>> is_ignored(SourceCluster& source, const model::TableInfo& table,
                              const std::vector<model::PipelineTable>& own) {
  if (table.is_topic()) co_return true;
  const std::string name = table.path.to_string();
  const auto is_target = [&](const model::PipelineTable& one) {
    return one.table == name && one.source != name;
  };
  if (std::ranges::none_of(own, is_target)) co_return false;
  co_return co_await source.is_local(table);
}

}  // namespace strom::ingest::table_mirror
