#include "ingest/table_mirror/target_table.h"

#include "base/logging.h"
#include "ingest/table_mirror/column_steps.h"
#include "ingest/table_mirror/plan.h"
#include "ingest/topic_mirror/targets.h"
#include "model/mirror_guard.h"
#include "model/schema_mapping.h"
#include "model/sequence_groups.h"
#include "model/store_settings.h"
#include "model/table_index.h"

namespace strom::ingest::table_mirror {

using async::Task;

namespace {

std::vector<std::string> fixed_columns(const model::TableInfo& table) {
  std::vector<std::string> names = table.schema.primary_key();
  names.insert(names.end(), table.partition_keys.begin(), table.partition_keys.end());
  names.insert(names.end(), table.bucket_keys.begin(), table.bucket_keys.end());
  for (const auto& name : {table.options.merge_version_column, table.options.kv_ttl_time_column}) {
    if (name) names.push_back(*name);
  }
  return names;
}

// The source has changed or removed such a property before it dropped or renamed a column that it names.
std::vector<client::PropertyChange> properties_in_the_way(const model::TableInfo& target,
                                                          const model::ColumnChanges& changes) {
  std::vector<std::string> leaving = changes.drop;
  const auto names_any = [&](const std::string& text) {
    return std::ranges::any_of(leaving, [&](const std::string& column) { return text.contains(column); });
  };
  std::vector<client::PropertyChange> removals;
  for (const model::TableIndex& index : model::table_indexes(target)) {
    const std::vector<std::string> columns = index.column_names();
    if (std::ranges::find_first_of(columns, leaving) != columns.end())
      removals.push_back({index.key(), std::nullopt});
  }
  for (const auto& [key, value] : target.custom_properties) {
    if (model::is_sequence_group_property(key) && (names_any(key) || names_any(value)))
      removals.push_back({key, std::nullopt});
  }
  for (const model::RenameColumn& rename : changes.rename) leaving.push_back(rename.from);
  for (const auto& [key, value] : target.properties) {
    const bool has_columns = key == model::kStatisticsColumnsKey || key == "table.datalake.sort-by" ||
                             key == "table.datalake.partition-by";
    if (has_columns && names_any(value)) removals.push_back({key, std::nullopt});
  }
  for (const auto& [key, value] : target.custom_properties) {
    if (key.starts_with("schema.watermark.") && names_any(value)) removals.push_back({key, std::nullopt});
  }
  return removals;
}

}  // namespace

// The checkpoint describes the source first, so that the next worker can take over a target that exists.
Task<Result<model::TableInfo>> TargetTable::create(const model::TableInfo& source) {
  TablePlan plan = STROM_CO_TRY(co_await plan_table(source_, source, {}));
  if (!plan.refusal().empty()) co_return Error{ErrorCode::kInvalidTable, plan.refusal()};
  table_.state.source_id = source.table_id.value;
  table_.state.source_created = source.created.value;
  table_.state.source_schema = source.schema_id.value;
  table_.state.truncations = model::setting_or(source.properties, model::kStartOffsetsKey);
  table_.state.deleted = plan.deleted;
  table_.state.properties = property_checksums(plan.descriptor);
  table_.state.estimated_rows = plan.target.estimated_records.value_or(0);
  STROM_CO_TRY(co_await table_.store());
  if (table_.target_path.database == table_.path.database && !table_.is_rebuild) {
    auto database =
        co_await client::Admin(source_.connection()).database(table_.path.database, source_.deadline());
    STROM_CO_TRY(co_await table_.admin().create_database(
        table_.path.database, database.ok() ? database->descriptor : model::DatabaseDescriptor(),
        client::IfExists::kIgnore, worker_.deadline()));
  }
  model::TableInfo target = STROM_CO_TRY(
      co_await topic_mirror::create_mirror_target(worker_, table_.target_path, std::move(plan.descriptor)));
  if (model::mirror_of(target.properties) != topic_mirror::own_mark(worker_))
    co_return make_error(ErrorCode::kTableAlreadyExist, "another table has the name {}", table_.target_path);
  co_return target;
}

Status TargetTable::check_source(const model::TableInfo& source) {
  if (source.table_id.value != table_.state.source_id ||
      source.created.value != table_.state.source_created) {
    return table_.needs_resync(
        "the source table was dropped and recreated, or --from leads to another cluster");
  }
  if (model::setting_or(source.properties, model::kStartOffsetsKey) == table_.state.truncations) return {};
  // The next session of a rebuild starts again.
  if (table_.is_rebuild) return Error{ErrorCode::kNetwork, "the table was truncated"};
  return table_.broken("the source table was truncated, and the target still has its earlier rows");
}

Status TargetTable::check_target(const std::optional<model::TableInfo>& target) const {
  if (!target || target->table_id.value != table_.state.target_id) {
    return make_error(
        ErrorCode::kTableNotExist,
        "the target was {}; undrop it, copy the table again with `strom ingest resync {} {}`, or "
        "leave it out with `strom ingest alter --exclude`",
        target ? "replaced by another table" : "dropped", worker_.pipeline().name, table_.state.target);
  }
  if (model::mirror_of(target->properties) == topic_mirror::own_mark(worker_)) return {};
  return make_error(client::kSourceFenced, "the target is being promoted");
}

// The target's schema ID shows whether an alter has succeeded, so a worker may die between any two steps.
Task<Status> TargetTable::follow_columns(model::TableInfo target) {
  const int32_t newest = table_.session->source.schema_id.value;
  client::Admin source(source_.connection());
  while (target.schema_id.value != table_.state.target_schema || table_.state.source_schema != newest) {
    if (target.schema_id.value < table_.state.target_schema || newest < table_.state.source_schema) {
      co_return make_error(
          ErrorCode::kNetwork,
          "the source has schema {} and the target schema {}, expected at least {} and {}; after "
          "a restore, resync the table",
          newest, target.schema_id, table_.state.source_schema, table_.state.target_schema);
    }
    const model::SchemaId id(table_.state.source_schema);
    const model::SchemaId next_id(std::min(id.value + 1, newest));
    const model::Schema before =
        STROM_CO_TRY(from_source(co_await source.schema(table_.path, id, source_.deadline()))).schema;
    const model::Schema after =
        STROM_CO_TRY(from_source(co_await source.schema(table_.path, next_id, source_.deadline()))).schema;
    if (target.schema_id.value == table_.state.target_schema) {
      target = STROM_CO_TRY(co_await alter_columns(target, before, after));
      table_.state.source_schema = next_id.value;
    } else if (table_.state.target_schema > 0 && same_columns(target.schema, after)) {
      table_.state.source_schema = next_id.value;
    } else if (!same_columns(target.schema, before)) {
      co_return table_.needs_resync("the target's columns differ from the source's");
    }
    table_.state.target_schema = target.schema_id.value;
    STROM_CO_TRY(co_await table_.store());
  }
  co_return Status();
}

Task<Result<model::TableInfo>> TargetTable::alter_columns(model::TableInfo target, model::Schema before,
                                                          model::Schema after) {
  const model::ColumnChanges changes = column_step(before, after, fixed_columns(target));
  if (changes.empty()) co_return target;
  std::vector<client::PropertyChange> first = properties_in_the_way(target, changes);
  for (const client::PropertyChange& removed : first) table_.state.properties.erase(removed.key);
  // An explicit `false` is the user's decision, and makes the change fail.
  if (model::changes_layout(before, after) && !model::allows_layout_changes(target.custom_properties) &&
      !worker_.pipeline().table_properties.contains(model::kLayoutChangesKey))
    first.push_back({std::string(model::kLayoutChangesKey), "true"});
  if (!first.empty()) {
    // The next survey sets again what the source still has.
    STROM_CO_TRY(co_await table_.store());
    STROM_CO_TRY(
        co_await table_.admin().alter_table(table_.target_path, std::move(first), worker_.deadline()));
  }
  const Status altered =
      co_await table_.admin().alter_columns(table_.target_path, changes, worker_.deadline());
  if (!altered.ok())
    co_return in_context(altered.error(), "failed to follow a change of the source's columns");
  log_info("ingest", "altered table pipeline={} table={} added={} modified={} dropped={} renamed={}",
           worker_.pipeline().name, table_.target_path, changes.add.size(), changes.modify.size(),
           changes.drop.size(), changes.rename.size());
  for (const async::Deadline deadline = worker_.deadline();
       !table_.stopping() && !deadline.passed(worker_.loop());) {
    const auto found = STROM_CO_TRY(co_await topic_mirror::find_mirror_target(worker_, table_.target_path));
    STROM_CO_TRY(check_target(found));
    if (found->schema_id > target.schema_id) {
      if (same_columns(found->schema, after)) co_return *found;
      co_return table_.needs_resync("the target's columns differ from the source's");
    }
    co_await worker_.pause(Millis(20));
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the new schema of table {}",
                       table_.target_path);
}

Task<Result<TargetOptions>> TargetTable::wanted_options(const model::TableInfo& target) {
  TargetSite site = table_.session->site;
  site.may_enable_lake = target.options.lake_enabled;
  TargetOptions wanted = STROM_CO_TRY(target_options(table_.session->source, worker_.pipeline(), site));
  if (!target.options.lake_enabled && !table_.is_rebuild)
    STROM_CO_TRY(co_await check_own_lake(source_, table_.session->source, wanted.descriptor));
  co_return wanted;
}

Task<Status> TargetTable::follow_options(const model::TableInfo& target) {
  lacks_lake_ = table_.session->source.options.lake_enabled && !target.options.lake_enabled &&
                !worker_.pipeline().table_properties.contains(model::kLakeEnabledKey);
  const TargetOptions wanted = STROM_CO_TRY(co_await wanted_options(target));
  PropertyChecksums checksums = property_checksums(wanted.descriptor);
  if (checksums == table_.state.properties) co_return Status();
  if (table_.is_rebuild) co_return co_await table_.restart_rebuild("the table's options have changed");
  const std::vector<client::PropertyChange> changes =
      property_changes(table_.state.properties, wanted.descriptor, target);
  if (!changes.empty()) {
    const Status altered =
        co_await table_.admin().alter_table(table_.target_path, changes, worker_.deadline());
    if (!altered.ok()) {
      co_return reword(
          altered.error(),
          "failed to follow a change of the source's options: {}; override it with `strom ingest "
          "alter {} --set KEY=VALUE`",
          altered.error().message, worker_.pipeline().name);
    }
    log_info("ingest", "altered table options pipeline={} table={} count={}", worker_.pipeline().name,
             table_.target_path, changes.size());
  }
  table_.state.properties = std::move(checksums);
  co_return co_await table_.store();
}

}  // namespace strom::ingest::table_mirror
