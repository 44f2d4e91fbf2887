// The engine 'versioned': a row replaces one whose version is not greater. Null is the least version. Case
// D-51.
#include <compare>
#include <limits>

#include "format/row/field_values.h"
#include "kv/merge/engines.h"

namespace strom::kv {

using model::TypeRoot;

namespace {

// A number, or a time as milliseconds and the rest.
struct Version {
  int64_t number = std::numeric_limits<int64_t>::min();
  int32_t nanos = 0;
  friend auto operator<=>(const Version&, const Version&) = default;
};

class VersionedMerger final : public EngineMerger {
 public:
  VersionedMerger(std::shared_ptr<const TableRows> table, size_t column, model::DeleteBehavior deletes)
      : EngineMerger(deletes), rows_(std::move(table)), column_(column) {}

  Result<Merged> put(const std::optional<StoredRow>& old, const StoredRow& row,
                     MadeRows& made) const override {
    if (old && STROM_TRY(version_of(*old)) > STROM_TRY(version_of(row))) return Merged{};
    return as_written(row, made);
  }
  bool looks_at_old() const override { return true; }

 private:
  Result<Version> version_of(const StoredRow& row) const;

  NewestRows rows_;
  size_t column_;
};

Result<Version> VersionedMerger::version_of(const StoredRow& row) const {
  const format::FieldBytes field = STROM_TRY(rows_.field(row, column_));
  const model::DataType& type = rows_.type_of(column_);
  const format::RowFormat format = rows_.table().format;
  // An INT has no version below its own least number either, so both types share one.
  if (field.is_null()) {
    return type.root == TypeRoot::kInteger ? Version{.number = std::numeric_limits<int32_t>::min()}
                                           : Version{};
  }
  if (type.root == TypeRoot::kInteger) return Version{.number = format::int32_value(format, field)};
  if (type.root == TypeRoot::kBigInt) return Version{.number = format::int64_value(format, field)};
  const format::Timestamp time = STROM_TRY(format::timestamp_value(format, type, field));
  return Version{.number = time.millis, .nanos = time.nanos_of_milli};
}

}  // namespace

Result<std::unique_ptr<Merger>> make_versioned_merger(std::shared_ptr<const TableRows> table,
                                                      model::DeleteBehavior deletes) {
  const std::string name = table->options.merge_version_column.value_or("");
  const auto column = table->schemas->latest().schema->index_of(name);
  if (!column) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' names the unknown column '{}'",
                      model::kMergeVersionColumnKey, name);
  }
  std::unique_ptr<Merger> merger = std::make_unique<VersionedMerger>(std::move(table), *column, deletes);
  return merger;
}

}  // namespace strom::kv
