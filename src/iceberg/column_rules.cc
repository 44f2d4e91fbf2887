#include "iceberg/column_rules.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/array/util.h>
#include <arrow/buffer.h>
#include <arrow/record_batch.h>
#include <arrow/scalar.h>
#include <arrow/type.h>

#include "base/strings.h"
#include "columnar/arrow_status.h"
#include "iceberg/file_writer.h"
#include "iceberg/name_mapping.h"

namespace strom::iceberg {
namespace {

// Null if the value does not fit the field.
std::shared_ptr<arrow::Scalar> datum_scalar(const Datum& datum, const Field& field) {
  const auto type = file_schema({field})->field(0)->type();
  const bool is_text = field.kind == Kind::kString || field.kind == Kind::kBinary;
  if (field.is_nested() || field.kind == Kind::kDecimal || !field.is_supported()) return nullptr;
  if (const auto* text = std::get_if<std::string>(&datum); text != nullptr && is_text)
    return arrow::MakeScalar(type, arrow::Buffer::FromString(*text)).ValueOr(nullptr);
  if (const auto* real = std::get_if<double>(&datum); real != nullptr && field.is_floating())
    return arrow::MakeScalar(type, *real).ValueOr(nullptr);
  if (const auto* number = std::get_if<int64_t>(&datum); number != nullptr && !is_text)
    return arrow::MakeScalar(type, *number).ValueOr(nullptr);
  return nullptr;
}

// Returns null if the value is malformed, or the field is nested or of an unsupported type.
std::shared_ptr<arrow::Scalar> default_scalar(const Json& value, const Field& field) {
  if (value.is_boolean()) return datum_scalar(int64_t{value.get<bool>() ? 1 : 0}, field);
  if (value.is_number_integer()) return datum_scalar(value.get<int64_t>(), field);
  if (value.is_number()) return datum_scalar(value.get<double>(), field);
  if (!value.is_string() || field.is_nested() || !field.is_supported()) return nullptr;
  const auto text = value.get<std::string>();
  if (field.kind == Kind::kString) return datum_scalar(text, field);
  if (field.kind == Kind::kBinary) {
    const Buffer bytes = from_hex(to_lower(text));
    return bytes.size() * 2 == text.size() ? datum_scalar(strom::to_string(bytes), field) : nullptr;
  }
  const auto type = file_schema({field})->field(0)->type();
  if (field.kind != Kind::kDecimal) return arrow::Scalar::Parse(type, text).ValueOr(nullptr);
  arrow::Decimal128 unscaled;
  int32_t precision = 0;
  int32_t scale = 0;
  const bool fits = arrow::Decimal128::FromString(text, &unscaled, &precision, &scale).ok() &&
                    scale == field.scale && unscaled.FitsInPrecision(field.precision);
  return fits ? std::make_shared<arrow::Decimal128Scalar>(unscaled, type) : nullptr;
}

void add_initial_defaults(const std::vector<Field>& fields, bool top_level, columnar::ColumnRules& rules) {
  for (const Field& field : fields) {
    if (const auto value = field.defaults.find("initial-default"); value != field.defaults.end())
      rules.defaults[field.id] = top_level ? default_scalar(*value, field) : nullptr;
    add_initial_defaults(field.children, false, rules);
  }
}

bool has_metrics(const ContentFile& file, const lake::MappedName& field) {
  return file.columns.contains(field.id) ||
         std::ranges::any_of(field.children, [&](const auto& child) { return has_metrics(file, child); });
}

}  // namespace

Result<columnar::Batch> with_write_defaults(columnar::Batch rows, const Layout& layout) {
  for (const Field& field : layout.defaulted) {
    const Json& text = field.defaults.at("write-default");
    const auto value = default_scalar(text, field);
    if (value == nullptr) {
      return make_error(
          ErrorCode::kInvalidTable,
          "column '{}' of the Iceberg table has the default {}; expected a value of type {}. Change it there",
          field.name, json::print(text), field.type_text());
    }
    const auto column = STROM_TRY(columnar::from_arrow(arrow::MakeArrayFromScalar(*value, rows->num_rows())));
    rows = STROM_TRY(columnar::from_arrow(rows->AddColumn(rows->num_columns(), field.name, column)));
  }
  return rows;
}

ProjectionRules::ProjectionRules(const Layout& layout)
    : common_{.identity = columnar::ColumnRules::Identity::kIdOrMapping},
      partition_fields_(layout.spec.size()) {
  // With a malformed mapping, only the files that need it are unreadable.
  if (auto mapping = parse_name_mapping(layout.name_mapping); mapping.ok())
    common_.mapping = std::make_shared<const lake::NameMapping>(*std::move(mapping));
  add_initial_defaults(layout.schema.columns, true, common_);
  for (const Field& field : layout.schema.columns) {
    if (!field.is_supported()) common_.uncopyable.insert(field.id);
    const lake::MappedName* entry =
        common_.mapping ? lake::find_mapped_name(*common_.mapping, field.name) : nullptr;
    if (entry != nullptr && entry->id != field.id)
      reused_names_.emplace_back(lake::mapped_name_of(field), *entry);
  }
  for (size_t i = 0; i < layout.spec.size(); ++i) {
    const Field* source = layout.schema.find(layout.spec[i].source_id);
    if (source != nullptr && layout.spec[i].transform == "identity")
      identity_sources_.emplace_back(i, *source);
  }
}

bool ProjectionRules::has_reliable_metrics(int32_t field_id) const {
  return std::ranges::none_of(reused_names_, [&](const auto& fields) {
    return fields.first.id == field_id || fields.second.id == field_id;
  });
}

columnar::ColumnRules ProjectionRules::of(const ContentFile& file) const {
  if (file.content == Content::kPositionDeletes) return {};
  columnar::ColumnRules rules = common_;
  // The metrics tell whether the engine that imported the file meant the name's earlier or current field.
  for (const auto& [current, earlier] : reused_names_) {
    if (!has_metrics(file, current) || has_metrics(file, earlier)) continue;
    lake::NameMapping mapping = *rules.mapping;
    mapping.insert(mapping.begin(), current);
    rules.mapping = std::make_shared<const lake::NameMapping>(std::move(mapping));
  }
  for (const auto& [position, field] : identity_sources_) {
    if (file.partition.size() == partition_fields_ && !is_null(file.partition[position]))
      rules.defaults[field.id] = datum_scalar(file.partition[position], field);
  }
  return rules;
}

}  // namespace strom::iceberg
