#include "kv/merge/sequence_groups.h"

#include <algorithm>

#include "base/contains.h"
#include "kv/merge/aggregate_field.h"

namespace strom::kv {

using format::FieldBytes;
using model::SequenceGroup;

namespace {

class SequenceMerger final : public Merger {
 public:
  // `groups` and `ungrouped` have only the columns that the put targets.
  SequenceMerger(std::shared_ptr<const TableRows> table, std::vector<SequenceGroup> groups,
                 std::vector<size_t> ungrouped, bool is_partial, model::DeleteBehavior deletes)
      : rows_(std::move(table)),
        groups_(std::move(groups)),
        ungrouped_(std::move(ungrouped)),
        refuses_deletes_(is_partial && deletes == model::DeleteBehavior::kAllow),
        whole_rows_(make_last_row_merger(deletes)) {}

  Result<Merged> put(const std::optional<StoredRow>& old, const StoredRow& /*row*/,
                     MadeRows& made) const override {
    if (old) {
      STROM_TRY(rows_.split(*old, made.old_fields));
    } else {
      made.old_fields.assign(rows_.arity(), {});
    }
    bool changed = take(ungrouped_, made);
    for (const SequenceGroup& group : groups_) {
      if (!STROM_TRY(is_current(group, made))) continue;
      changed |= take(group.sequence, made);
      changed |= take(group.members, made);
    }
    if (old && !changed) return Merged{};
    return rows_.join(made.old_fields, made);
  }

  // A delete has no sequence, so a partial one could clear values that are newer than itself.
  Result<Merged> remove(const std::optional<StoredRow>& old, MadeRows& made) const override {
    if (!refuses_deletes_) return whole_rows_->remove(old, made);
    return make_error(ErrorCode::kInvalidTargetColumn,
                      "a table with sequence groups takes no partial delete; delete the whole row, or write "
                      "nulls with a later sequence");
  }

  bool looks_at_old() const override { return true; }

 private:
  // Copies these columns of the put's row into the stored one. Returns whether any has changed.
  static bool take(const std::vector<size_t>& columns, MadeRows& made) {
    bool changed = false;
    for (const size_t column : columns) {
      const FieldBytes written = made.new_fields[column];
      const FieldBytes stored = std::exchange(made.old_fields[column], written);
      changed = changed || stored.is_null() != written.is_null() ||
                !std::ranges::equal(stored.view(), written.view());
    }
    return changed;
  }

  // Whether the put's sequence has a value, and is not below the stored one.
  Result<bool> is_current(const SequenceGroup& group, const MadeRows& made) const {
    if (std::ranges::all_of(group.sequence, [&](size_t column) { return made.new_fields[column].is_null(); }))
      return false;
    for (const size_t column : group.sequence) {
      const FieldBytes stored = made.old_fields[column];
      const FieldBytes written = made.new_fields[column];
      if (stored.is_null() != written.is_null()) return stored.is_null();
      if (stored.is_null()) continue;
      const int order =
          STROM_TRY(compare_fields(rows_.type_of(column), rows_.table().format, written, stored));
      if (order != 0) return order > 0;
    }
    return true;
  }

  NewestRows rows_;
  std::vector<SequenceGroup> groups_;
  std::vector<size_t> ungrouped_;
  bool refuses_deletes_;
  std::unique_ptr<Merger> whole_rows_;
};

}  // namespace

Result<std::unique_ptr<Merger>> make_sequence_merger(std::shared_ptr<const TableRows> table,
                                                     std::vector<SequenceGroup> groups,
                                                     const std::optional<TargetColumns>& targets,
                                                     model::DeleteBehavior deletes) {
  const model::Schema& schema = *table->schemas->latest().schema;
  std::vector<size_t> written;
  for (size_t column = 0; column < schema.columns().size(); ++column) {
    if (!targets || targets->contains(column)) written.push_back(column);
  }
  STROM_TRY(model::check_whole_groups(groups, schema, written));
  std::erase_if(groups,
                [&](const SequenceGroup& group) { return !contains(written, group.sequence.front()); });
  for (const SequenceGroup& group : groups) {
    for (const size_t column : group.columns()) std::erase(written, column);
  }
  std::unique_ptr<Merger> merger = std::make_unique<SequenceMerger>(
      std::move(table), std::move(groups), std::move(written), targets.has_value(), deletes);
  return merger;
}

}  // namespace strom::kv
