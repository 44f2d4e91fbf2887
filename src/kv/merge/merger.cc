#include "kv/merge/merger.h"

#include <algorithm>

#include "kv/merge/engines.h"
#include "kv/merge/sequence_groups.h"

namespace strom::kv {

using model::DeleteBehavior;

Result<Merged> EngineMerger::remove(const std::optional<StoredRow>& old, MadeRows& made) const {
  if (deletes_ == DeleteBehavior::kIgnore) return Merged{};
  if (deletes_ == DeleteBehavior::kDisable) {
    return make_error(ErrorCode::kDeletionDisabled,
                      "deletes are disabled for this table ('{}' is 'disable'); the whole batch was rejected",
                      model::kDeleteBehaviorKey);
  }
  if (!old) return Merged{};
  return remove_row(*old, made);
}

Result<Merged> EngineMerger::remove_row(const StoredRow& /*old*/, MadeRows& /*made*/) const {
  return Merged{.kind = Merged::Kind::kRemoved};
}

namespace {

// Whether the write names every column, which is as good as naming none.
bool names_all(const model::Schema& schema, const std::vector<int32_t>& positions) {
  for (size_t i = 0; i < schema.columns().size(); ++i) {
    if (std::ranges::find(positions, static_cast<int32_t>(i)) == positions.end()) return false;
  }
  return true;
}

Status check_auto_increment(const model::Schema& schema, const std::vector<int32_t>& positions) {
  if (schema.auto_increment_columns().empty()) return {};
  const std::string& name = schema.auto_increment_columns().front();
  const auto column = static_cast<int32_t>(schema.index_of(name).value());
  if (!positions.empty() && std::ranges::find(positions, column) == positions.end()) return {};
  return make_error(ErrorCode::kInvalidTargetColumn,
                    "'{}' is an auto-increment column: writes must specify target columns that exclude it",
                    name);
}

}  // namespace

Result<std::unique_ptr<Merger>> make_merger(std::shared_ptr<const TableRows> table,
                                            const MergeRequest& request) {
  return make_merger(std::move(table), request, {});
}

Result<std::unique_ptr<Merger>> make_merger(std::shared_ptr<const TableRows> table,
                                            const MergeRequest& request,
                                            std::vector<model::SequenceGroup> groups) {
  const model::Schema& schema = *table->schemas->latest().schema;
  STROM_TRY(check_auto_increment(schema, request.target_columns));
  std::optional<TargetColumns> targets;
  if (!request.target_columns.empty() && !names_all(schema, request.target_columns)) {
    // In these tables a client cannot complete rows with conditional writes, so Fluss's rule is relaxed.
    const bool takes_not_null =
        !groups.empty() || table->options.merge_engine == model::MergeEngine::kAggregation;
    targets = STROM_TRY(TargetColumns::make(schema, request.target_columns, takes_not_null));
  }
  std::optional<model::MergeEngine> engine = table->options.merge_engine;
  if (request.overwrite) engine.reset();
  const DeleteBehavior by_default = engine ? DeleteBehavior::kIgnore : DeleteBehavior::kAllow;
  const DeleteBehavior deletes =
      request.overwrite ? DeleteBehavior::kAllow : table->options.delete_behavior.value_or(by_default);
  if (!engine) {
    if (!groups.empty() && !request.overwrite)
      return make_sequence_merger(std::move(table), std::move(groups), targets, deletes);
    if (targets) return make_partial_merger(std::move(table), *std::move(targets), deletes);
    return make_last_row_merger(deletes);
  }
  if (*engine == model::MergeEngine::kAggregation) {
    return make_aggregation_merger(std::move(table), std::move(targets), deletes);
  }
  if (targets) {
    return make_error(
        ErrorCode::kInvalidTargetColumn,
        "the merge engine {} does not support partial updates, but the write targets {} of {} columns",
        to_string(*engine), request.target_columns.size(), schema.columns().size());
  }
  if (*engine == model::MergeEngine::kFirstRow) return make_first_row_merger(deletes);
  return make_versioned_merger(std::move(table), deletes);
}

}  // namespace strom::kv
