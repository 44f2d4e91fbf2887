#include "sql/write/row_converter.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/compute/cast.h>
#include <arrow/record_batch.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "columnar/arrow_status.h"
#include "model/names.h"
#include "model/sequence_groups.h"
#include "sql/query_errors.h"
#include "sql/source_types.h"
#include "sql/write/arrow_values.h"
#include "sql/write/decoded_size.h"
#include "sql/write/exact_values.h"

namespace strom::sql {

namespace {

constexpr std::string_view kPartitionAdvice =
    "; Fluss clients know no other partitions, so use an expression such as regexp_replace(value, "
    "'[^A-Za-z0-9-]', '_', 'g')";
constexpr int64_t kConvertedCells = 65'536;
constexpr int64_t kConvertedRows = 2048;
constexpr int64_t kConvertedBytes = int64_t{64} << 20;

// Returns as many of the first rows as may be converted at once, and at least one.
Result<columnar::Batch> convertible_prefix(columnar::Batch rows) {
  for (; rows->num_rows() > 1; rows = rows->Slice(0, rows->num_rows() / 2)) {
    if (decodes_within(*rows, kConvertedBytes)) return rows;
  }
  if (decodes_within(*rows, kMaxDecodedRowBytes)) return rows;
  return make_error(kQueryInvalid, "a row takes more than {} MiB when decoded", kMaxDecodedRowBytes >> 20);
}

// These values come from the table, so they are taken as they are, even if SQL would refuse to write them.
Result<std::vector<format::Value>> values_read(const std::shared_ptr<arrow::Array>& array,
                                               const model::DataType& type) {
  using Values = std::optional<std::vector<format::Value>>;
  bool rounded = false;
  return arrow_values(array, type, {}, rounded,
                      [](const auto& plain, const model::DataType&) -> Result<Values> {
                        if (plain->type_id() != arrow::Type::STRING) return Values();
                        Values texts(std::in_place);
                        texts->reserve(static_cast<size_t>(plain->length()));
                        for (int64_t row = 0; row < plain->length(); ++row)
                          texts->push_back(columnar::value_at(*plain, row));
                        return texts;
                      });
}

// Returns the columns with an inserted value that the leader will ignore, whatever the stored row.
Result<std::set<size_t>> columns_without_sequence(const WritePlan& plan, const TableRows& rows) {
  std::set<size_t> positions;
  if (plan.action != WritePlan::Action::kInsert) return positions;
  for (const auto& group : STROM_TRY(model::sequence_groups(plan.table.properties, plan.table.schema))) {
    for (const format::RowValue& row : rows) {
      const auto has_value = [&](size_t position) { return !row.fields[position].is_null(); };
      if (std::ranges::any_of(group.sequence, has_value)) continue;
      std::ranges::copy_if(group.members, std::inserter(positions, positions.end()), has_value);
    }
  }
  return positions;
}

// Returns the values of a converted column in a type that exact_values() turns into text.
Result<std::shared_ptr<arrow::Array>> logical_input(const std::shared_ptr<arrow::Array>& array,
                                                    const model::Column& column,
                                                    const model::LogicalType& type, bool is_key) {
  const bool is_list = arrow::is_list_like(array->type_id());
  const arrow::Type::type scalar = is_list ? array->type()->field(0)->type()->id() : array->type_id();
  if (is_key && arrow::is_decimal(scalar) && type.kind == model::LogicalType::Kind::kNumeric &&
      !type.has_one_text())
    return make_error(kQueryInvalid,
                      "column {}: a key is identified by its stored text, which a DECIMAL does not "
                      "determine; give it as a string, or use UPDATE",
                      column.name);
  if (scalar != arrow::Type::TIME64) return array;
  return columnar::from_arrow(
      arrow::compute::Cast(*array, is_list ? arrow::list(arrow::utf8()) : arrow::utf8()));
}

}  // namespace

Result<RowConverter> RowConverter::make(const WritePlan& plan, std::vector<size_t> targets, bool utc) {
  auto router = client::RowRouter::make(plan.table);
  if (!router.ok()) return Error{kQueryInvalid, router.error().message};
  return RowConverter(plan, std::move(targets), *std::move(router), utc);
}

Status RowConverter::check_nulls(const TableRows& rows, size_t position) const {
  const model::Column& column = plan_.table.schema.columns()[position];
  const auto is_null = [&](const format::RowValue& row) { return row.fields[position].is_null(); };
  if (model::contains(plan_.table.schema.auto_increment_columns(), column.name)) {
    if (std::ranges::all_of(rows, is_null)) return {};
    return make_error(kQueryInvalid,
                      "the servers assign auto-increment column {}; leave it out or give DEFAULT",
                      column.name);
  }
  if (column.type.nullable || std::ranges::none_of(rows, is_null)) return {};
  return make_error(kQueryInvalid, "column {}: expected {}, found NULL", column.name, column.type);
}

bool RowConverter::names_stored_rows(size_t position) const {
  return plan_.action != WritePlan::Action::kInsert && contains(plan_.key, position);
}

Result<TableRows> RowConverter::convert(const arrow::RecordBatch& slice) const {
  const auto& columns = plan_.table.schema.columns();
  TableRows rows(static_cast<size_t>(slice.num_rows()),
                 {std::vector<format::Value>(columns.size() + plan_.read.size())});
  const size_t written = targets_.size() - plan_.read.size();
  for (size_t i = 0; i < targets_.size(); ++i) {
    const model::Column& column = columns[targets_[i]];
    // Rounding could merge two keys. Where no warning is shown, only a FLOAT, which is approximate, is
    // rounded.
    Rounding rounding{.only_floats = !warn_};
    const model::LogicalTypePtr logical =
        i < written && !names_stored_rows(targets_[i]) ? converted_type(plan_.table, column) : nullptr;
    auto array = slice.column(static_cast<int>(i));
    if (logical != nullptr)
      array = STROM_TRY(logical_input(array, column, *logical, contains(plan_.key, targets_[i])));
    std::string zeros;
    auto values = i < written ? exact_values(array, column.type, utc_,
                                             contains(plan_.key, targets_[i]) ? nullptr : &rounding,
                                             warn_ ? &zeros : nullptr)
                              : values_read(array, column.type);
    const size_t place = i < written ? targets_[i] : columns.size() + i - written;
    if (!values.ok()) return make_error(kQueryInvalid, "column {}: {}", column.name, values.error().message);
    for (size_t row = 0; logical != nullptr && row < rows.size(); ++row) {
      if (const Status made = make_canonical(*logical, (*values)[row]); !made.ok())
        return make_error(kQueryInvalid, "column {}: {}", column.name, made.error().message);
    }
    if (!zeros.empty() && warned_of_zeros_.insert(targets_[i]).second) {
      warn_(fmt::format(
          "column {} holds numbers, so '{}' loses its leading zeros; a code needs a STRING column",
          column.name, excerpt(zeros)));
    }
    if (rounding.happened && warned_.insert(targets_[i]).second && warn_) {
      warn_(fmt::format("column {} is {}, so some of its new values lose their last digits", column.name,
                        column.type));
    }
    for (size_t row = 0; row < rows.size(); ++row) {
      if (!(*values)[row].is_null()) rows[row].fields[place] = std::move((*values)[row]);
    }
  }
  for (const size_t position : plan_.given) STROM_TRY(check_nulls(rows, position));
  for (const size_t position : STROM_TRY(columns_without_sequence(plan_, rows))) {
    if (!warn_ || !warned_.insert(columns.size() + position).second) continue;
    warn_(fmt::format("some values of column {} are not stored, because the sequence of its group is NULL",
                      columns[position].name));
  }
  for (const format::RowValue& row : rows) {
    const auto partition = router_.partition(row);
    if (partition.ok()) continue;
    const bool has_null = std::ranges::any_of(plan_.table.partition_keys, [&](const std::string& key) {
      return row.fields[plan_.table.schema.index_of(key).value()].is_null();
    });
    return make_error(kQueryInvalid, "{}{}", excerpt(partition.error().message, 300),
                      has_null ? "" : kPartitionAdvice);
  }
  return rows;
}

Status RowConverter::convert_all(columnar::BatchStream& batches,
                                 const std::function<Status(TableRows)>& consume) const {
  const int64_t step =
      std::clamp<int64_t>(kConvertedCells / std::ssize(plan_.table.schema.columns()), 1, kConvertedRows);
  while (const columnar::Batch batch = STROM_TRY(batches())) {
    if (batch->num_columns() != std::ssize(targets_))
      return make_error(kQueryInvalid, "expected {} columns, found {}", targets_.size(),
                        batch->num_columns());
    if (const arrow::Status valid = batch->ValidateFull(); !valid.ok())
      return make_error(kQueryInvalid, "invalid Arrow data: {}", excerpt(valid.message(), 200));
    for (int64_t first = 0; first < batch->num_rows();) {
      const columnar::Batch slice = STROM_TRY(convertible_prefix(batch->Slice(first, step)));
      first += slice->num_rows();
      STROM_TRY(consume(STROM_TRY(convert(*slice))));
    }
  }
  return {};
}

}  // namespace strom::sql
