// Partial updates: a write names the columns that it writes, and the others keep their values. Cases D-50,
// D-52.
#include <algorithm>

#include "kv/merge/engines.h"
#include "model/names.h"

namespace strom::kv {

using format::FieldBytes;

namespace {

constexpr ErrorCode kCode = ErrorCode::kInvalidTargetColumn;

class PartialMerger final : public EngineMerger {
 public:
  PartialMerger(std::shared_ptr<const TableRows> table, TargetColumns targets, model::DeleteBehavior deletes)
      : EngineMerger(deletes), rows_(std::move(table)), targets_(std::move(targets)) {}

  Result<Merged> put(const std::optional<StoredRow>& old, const StoredRow& row,
                     MadeRows& made) const override {
    if (old && targets_.only_key()) return Merged{};
    if (!old) {
      // Clients leave the columns null that they don't write; what stands there all the same is not stored.
      const bool changed = targets_.clear_others(made.new_fields);
      if (!changed) return as_written(row, made);
      return rows_.join(made.new_fields, made);
    }
    STROM_TRY(rows_.split(*old, made.old_fields));
    for (size_t i = 0; i < made.new_fields.size(); ++i) {
      if (targets_.contains(i)) made.old_fields[i] = made.new_fields[i];
    }
    return rows_.join(made.old_fields, made);
  }
  bool looks_at_old() const override { return true; }

 protected:
  Result<Merged> remove_row(const StoredRow& old, MadeRows& made) const override {
    return targets_.remove_from(old, rows_, made);
  }

 private:
  NewestRows rows_;
  TargetColumns targets_;
};

}  // namespace

Result<TargetColumns> TargetColumns::make(const model::Schema& schema, std::span<const int32_t> positions,
                                          bool takes_not_null) {
  const std::vector<model::Column>& columns = schema.columns();
  TargetColumns targets;
  targets.targeted_.resize(columns.size());
  targets.in_key_.resize(columns.size());
  for (const int32_t position : positions) {
    if (position < 0 || static_cast<size_t>(position) >= columns.size()) {
      return make_error(kCode,
                        "target column index {} (zero-based) is out of range: the table has {} columns",
                        position, columns.size());
    }
    targets.targeted_[static_cast<size_t>(position)] = true;
  }
  for (const std::string& name : schema.primary_key()) {
    const size_t position = *schema.index_of(name);
    targets.in_key_[position] = true;
    if (targets.targeted_[position]) continue;
    return make_error(kCode, "the target columns must include the whole primary key, but '{}' is missing",
                      name);
  }
  for (size_t i = 0; i < columns.size(); ++i) {
    // The server gives the auto-increment column its value, so that one is never missing.
    const bool given = model::contains(schema.auto_increment_columns(), columns[i].name);
    if (targets.in_key_[i] || columns[i].type.nullable || given) continue;
    if (takes_not_null && targets.targeted_[i]) continue;
    if (takes_not_null)
      return make_error(kCode, "column '{}' is NOT NULL, so the target columns must include it",
                        columns[i].name);
    return make_error(
        kCode,
        "column '{}' is NOT NULL: partial updates require all columns outside the primary key to be nullable",
        columns[i].name);
  }
  return targets;
}

bool TargetColumns::clear_others(std::span<FieldBytes> fields) const {
  bool changed = false;
  for (size_t i = 0; i < fields.size(); ++i) {
    if (targeted_[i] || fields[i].is_null()) continue;
    fields[i] = {};
    changed = true;
  }
  return changed;
}

Result<Merged> TargetColumns::remove_from(const StoredRow& old, const NewestRows& rows,
                                          MadeRows& made) const {
  std::vector<FieldBytes>& fields = made.old_fields;
  STROM_TRY(rows.split(old, fields));
  bool others = false;
  for (size_t i = 0; i < fields.size(); ++i) {
    if (!targeted_[i]) {
      others = others || !fields[i].is_null();
    } else if (!in_key_[i]) {
      if (const model::Column& column = rows.schema().columns()[i]; !column.type.nullable)
        return make_error(kCode, "column '{}' is NOT NULL, so a partial delete cannot clear it", column.name);
      fields[i] = {};
    }
  }
  if (!others) return Merged{.kind = Merged::Kind::kRemoved};
  return rows.join(fields, made);
}

std::unique_ptr<Merger> make_partial_merger(std::shared_ptr<const TableRows> table, TargetColumns targets,
                                            model::DeleteBehavior deletes) {
  return std::make_unique<PartialMerger>(std::move(table), std::move(targets), deletes);
}

}  // namespace strom::kv
