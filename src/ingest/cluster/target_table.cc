// How a feed creates its target, and makes it follow the columns and options of the source.
#include "base/logging.h"
#include "ingest/cluster/column_steps.h"
#include "ingest/cluster/feed.h"
#include "ingest/cluster/plan.h"
#include "ingest/mirror/targets.h"
#include "ingest/names.h"
#include "model/mirror_guard.h"
#include "model/schema_mapping.h"
#include "model/sequence_groups.h"
#include "model/store_settings.h"
#include "model/table_index.h"

namespace strom::ingest::cluster {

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

client::Admin Feed::admin() const {
  return worker_.admin(model::mirror_number(worker_.pipeline().id));
}

// Returns false if there is nothing to follow. Otherwise the target has the source's columns.
Task<Result<bool>> Feed::open() {
  std::optional<model::TableInfo> target =
      STROM_CO_TRY(co_await mirror::find_mirror_target(worker_, target_path_));
  const bool owned = target && model::mirror_of(target->properties) == mirror::own_mark(worker_);
  const bool selected = selects_table(worker_.pipeline(), {path_.database, path_.table});
  if (selected && !state_.broken.empty() && !must_resync()) co_return needs_resync(state_.broken);
  std::optional<model::TableInfo> source;
  if (selected) source = STROM_CO_TRY(co_await source_.find(path_));
  gone_ = selected && !source;
  if (!source) {
    abandoned_ = !owned && !(target && target->table_id.value == state_.target_id);
    lag_records_.reset();
    gate_.take_failure(selected ? "the source table was dropped; use --force to keep the target as it is"
                                : "the pipeline no longer selects it; use --force to keep it as it is");
    co_return false;
  }
  if (must_resync()) {
    STROM_CO_TRY(co_await begin_resync(*source, target));
    target.reset();
  }
  if (state_.target_id < 0) {
    if (!owned || !target || state_.source_id < 0) target = STROM_CO_TRY(co_await create(*source));
    state_.target_id = target->table_id.value;
  }
  STROM_CO_TRY(check_source(*source));
  STROM_CO_TRY(check_target(target));
  const TargetSite site = STROM_CO_TRY(co_await target_site(source_, *source));
  session_.emplace(Session{.source = *std::move(source), .site = site, .opened = now()});
  if (session_->source.has_primary_key())
    session_->router = STROM_CO_TRY(client::RowRouter::make(session_->source));
  STROM_CO_TRY(co_await follow_columns(*std::move(target)));
  co_return true;
}

// The old target goes only once a new one can be planned, and can be undropped.
Task<Status> Feed::begin_resync(const model::TableInfo& source,
                                const std::optional<model::TableInfo>& target) {
  const TablePlan plan = STROM_CO_TRY(co_await plan_table(source_, source, {}, true));
  if (!plan.refusal().empty()) co_return Error{ErrorCode::kInvalidTable, plan.refusal()};
  if (target && model::mirror_of(target->properties) == mirror::own_mark(worker_)) {
    STROM_CO_TRY(co_await mirror::drop_mirror_target(worker_, target_path_, target->table_id));
    log_info("ingest", "dropped target for a resync pipeline={} table={}", worker_.pipeline().name,
             target_path_);
  } else if (target && target->table_id.value == state_.target_id) {
    co_return check_target(target);
  }
  state_ = {.target = state_.target, .resync = worker_.pipeline().resync_revision(state_.target)};
  released_.clear();
  arrived_ms_ = worker_.wall_ms();
  co_return co_await store();
}

// The checkpoint describes the source first, so that the next worker can take over a target that exists.
Task<Result<model::TableInfo>> Feed::create(const model::TableInfo& source) {
  TablePlan plan = STROM_CO_TRY(co_await plan_table(source_, source, {}));
  if (!plan.refusal().empty()) co_return Error{ErrorCode::kInvalidTable, plan.refusal()};
  state_.source_id = source.table_id.value;
  state_.source_created = source.created.value;
  state_.source_schema = source.schema_id.value;
  state_.truncations = model::setting_or(source.properties, model::kStartOffsetsKey);
  state_.properties = property_checksums(plan.descriptor);
  state_.estimated_rows = plan.target.estimated_records.value_or(0);
  STROM_CO_TRY(co_await store());
  if (target_path_.database == path_.database) {
    auto database = co_await client::Admin(source_.connection()).database(path_.database, source_.deadline());
    STROM_CO_TRY(co_await admin().create_database(
        path_.database, database.ok() ? database->descriptor : model::DatabaseDescriptor(),
        client::IfExists::kIgnore, worker_.deadline()));
  }
  model::TableInfo target =
      STROM_CO_TRY(co_await mirror::create_mirror_target(worker_, target_path_, std::move(plan.descriptor)));
  if (model::mirror_of(target.properties) != mirror::own_mark(worker_))
    co_return make_error(ErrorCode::kTableAlreadyExist, "another table has the name {}", target_path_);
  co_return target;
}

Status Feed::check_source(const model::TableInfo& source) {
  if (source.table_id.value != state_.source_id || source.created.value != state_.source_created) {
    return needs_resync("the source table was dropped and recreated, or --from leads to another cluster");
  }
  if (model::setting_or(source.properties, model::kStartOffsetsKey) != state_.truncations)
    return broken("the source table was truncated, and the target still has its earlier rows");
  return {};
}

Status Feed::check_target(const std::optional<model::TableInfo>& target) const {
  if (!target || target->table_id.value != state_.target_id) {
    return make_error(
        ErrorCode::kTableNotExist,
        "the target was {}; undrop it, copy the table again with `strom ingest resync {} {}`, or "
        "leave it out with `strom ingest alter --exclude`",
        target ? "replaced by another table" : "dropped", worker_.pipeline().name, state_.target);
  }
  if (model::mirror_of(target->properties) == mirror::own_mark(worker_)) return {};
  return make_error(client::kSourceFenced, "the target is being promoted");
}

// The target's schema ID shows whether an alter has succeeded, so a worker may die between any two steps.
Task<Status> Feed::follow_columns(model::TableInfo target) {
  const int32_t newest = session_->source.schema_id.value;
  client::Admin source(source_.connection());
  while (target.schema_id.value != state_.target_schema || state_.source_schema != newest) {
    if (target.schema_id.value < state_.target_schema || newest < state_.source_schema) {
      co_return make_error(
          ErrorCode::kNetwork,
          "the source has schema {} and the target schema {}, expected at least {} and {}; after "
          "a restore, resync the table",
          newest, target.schema_id, state_.source_schema, state_.target_schema);
    }
    const model::SchemaId id(state_.source_schema);
    const model::SchemaId next_id(std::min(id.value + 1, newest));
    const model::Schema before =
        STROM_CO_TRY(from_source(co_await source.schema(path_, id, source_.deadline()))).schema;
    const model::Schema after =
        STROM_CO_TRY(from_source(co_await source.schema(path_, next_id, source_.deadline()))).schema;
    if (target.schema_id.value == state_.target_schema) {
      target = STROM_CO_TRY(co_await alter_columns(target, before, after));
      state_.source_schema = next_id.value;
    } else if (state_.target_schema > 0 && same_columns(target.schema, after)) {
      state_.source_schema = next_id.value;
    } else if (!same_columns(target.schema, before)) {
      co_return needs_resync("the target's columns differ from the source's");
    }
    state_.target_schema = target.schema_id.value;
    STROM_CO_TRY(co_await store());
  }
  co_return Status();
}

Task<Result<model::TableInfo>> Feed::alter_columns(model::TableInfo target, model::Schema before,
                                                   model::Schema after) {
  const model::ColumnChanges changes = column_step(before, after, fixed_columns(target));
  if (changes.empty()) co_return target;
  std::vector<client::PropertyChange> first = properties_in_the_way(target, changes);
  for (const client::PropertyChange& removed : first) state_.properties.erase(removed.key);
  // An explicit `false` is the user's decision, and makes the change fail.
  if (model::changes_layout(before, after) && !model::allows_layout_changes(target.custom_properties) &&
      !worker_.pipeline().table_properties.contains(model::kLayoutChangesKey))
    first.push_back({std::string(model::kLayoutChangesKey), "true"});
  if (!first.empty()) {
    // The next survey sets again what the source still has.
    STROM_CO_TRY(co_await store());
    STROM_CO_TRY(co_await admin().alter_table(target_path_, std::move(first), worker_.deadline()));
  }
  const Status altered = co_await admin().alter_columns(target_path_, changes, worker_.deadline());
  if (!altered.ok())
    co_return in_context(altered.error(), "failed to follow a change of the source's columns");
  log_info("ingest", "altered table pipeline={} table={} added={} modified={} dropped={} renamed={}",
           worker_.pipeline().name, target_path_, changes.add.size(), changes.modify.size(),
           changes.drop.size(), changes.rename.size());
  for (const async::Deadline deadline = worker_.deadline();
       !stopping() && !deadline.passed(worker_.loop());) {
    const auto found = STROM_CO_TRY(co_await mirror::find_mirror_target(worker_, target_path_));
    STROM_CO_TRY(check_target(found));
    if (found->schema_id > target.schema_id) {
      if (same_columns(found->schema, after)) co_return *found;
      co_return needs_resync("the target's columns differ from the source's");
    }
    co_await worker_.pause(Millis(20));
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the new schema of table {}",
                       target_path_);
}

Task<Result<TargetOptions>> Feed::wanted_options(const model::TableInfo& target) {
  TargetSite site = session_->site;
  site.may_enable_lake = target.options.lake_enabled;
  TargetOptions wanted = STROM_CO_TRY(target_options(session_->source, worker_.pipeline(), site));
  if (!target.options.lake_enabled)
    STROM_CO_TRY(co_await check_own_lake(source_, session_->source, wanted.descriptor));
  co_return wanted;
}

Task<Status> Feed::follow_options(const model::TableInfo& target) {
  lacks_lake_ = session_->source.options.lake_enabled && !target.options.lake_enabled &&
                !worker_.pipeline().table_properties.contains(model::kLakeEnabledKey);
  const TargetOptions wanted = STROM_CO_TRY(co_await wanted_options(target));
  PropertyChecksums checksums = property_checksums(wanted.descriptor);
  if (checksums == state_.properties) co_return Status();
  const std::vector<client::PropertyChange> changes =
      property_changes(state_.properties, wanted.descriptor, target);
  if (!changes.empty()) {
    const Status altered = co_await admin().alter_table(target_path_, changes, worker_.deadline());
    if (!altered.ok()) {
      co_return reword(
          altered.error(),
          "failed to follow a change of the source's options: {}; override it with `strom ingest "
          "alter {} --set KEY=VALUE`",
          altered.error().message, worker_.pipeline().name);
    }
    log_info("ingest", "altered table options pipeline={} table={} count={}", worker_.pipeline().name,
             target_path_, changes.size());
  }
  state_.properties = std::move(checksums);
  co_return co_await store();
}

}  // namespace strom::ingest::cluster
