// LogicalType: what the text in a STRING column, or in an array of STRING, stands for. It changes no stored
// byte (ANS-3). Values only; any thread. Format: docs/formats/logical-types.md. Fluss has no counterpart.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/source_names.h"
#include "model/table_info.h"
#include "model/text_fold.h"

namespace strom::model {

// A custom property. It is followed by a column's ID, and has LogicalType::to_json().
inline constexpr std::string_view kLogicalTypePrefix = "strom.column.";

// The labels of an enum, with three bytes for each. A larger one is recorded as kOther.
inline constexpr size_t kMaxLabelBytes = 32 << 10;
// Arithmetic refuses numbers with more digits after the point, so that ten remain before it for the others.
inline constexpr int32_t kMaxComputedScale = 28;

struct LogicalType {
  enum class Kind : uint8_t {
    kText,     // It has a collation.
    kVarchar,  // It compares as its text does.
    kChar,
    kUuid,
    kTime,
    kInterval,
    kNumeric,
    kEnum,  // With a collation, only ORDER BY uses the order of its labels, as in MySQL.
    kJson,
    kJsonb,
    kOther,  // Only its equality is known, which is that of its text.
  };

  Kind kind = Kind::kOther;
  std::string name = {};       // of kEnum and kOther, without a schema
  std::string collation = {};  // See Collation::named().
  int32_t length = 0;          // of kChar, whose text is padded to it, and kVarchar; 0 if there is none
  // These two are the most digits that a kNumeric has after its point, without and with trailing zeros.
  int32_t scale = 0;
  std::optional<int32_t> padded_scale = std::nullopt;
  std::vector<std::string> labels = {};  // in their order
  int32_t former_labels = 0;  // So many of the last ones are unknown to the source, but rows may have them.

  Fold fold() const { return Collation::named(collation).fold; }
  std::vector<std::string> source_labels() const { return {labels.begin(), labels.end() - former_labels}; }
  // Whether values are equal only if their texts are.
  bool has_one_text() const;
  // Whether values are in the order of their texts.
  bool sorts_as_text() const;
  // Makes the scales or the labels cover this stored text. Returns whether they have changed.
  bool cover(std::string_view text);
  // For messages, such as "numeric" or "character(3)".
  std::string to_string() const;

  std::string to_json() const;
  // A kind of a later release is read as kOther. kInvalidConfig.
  static Result<LogicalType> parse_json(std::string_view text);
  friend bool operator==(const LogicalType&, const LogicalType&) = default;
};
using LogicalTypePtr = std::shared_ptr<const LogicalType>;

std::string logical_type_key(int32_t column_id);
// Whether a pipeline keeps this custom property current. A lake table has no copy of it.
inline bool describes_source(std::string_view key) {
  return key.starts_with(kLogicalTypePrefix) || key == kSourceNameKey;
}
bool can_have_logical_type(const DataType& type);
// Null unless the column can have a logical type, and has a valid one.
LogicalTypePtr logical_type_of(const Properties& custom, const Column& column);
inline LogicalTypePtr logical_type_of(const TableInfo& table, const Column& column) {
  return logical_type_of(table.custom_properties, column);
}
// For SQL that sees only the stored text. The source compares such a column otherwise, or takes other
// spellings of its values.
bool compares_unlike_text(const TableInfo& table, const Column& column);
std::string text_comparison_warning(const TableInfo& table, const std::vector<const Column*>& columns);
// It changes with any logical type.
uint32_t logical_types_checksum(const Properties& custom);
// Gives each type the ID that its column's name has in `to`, and removes those of the other columns.
void renumber_logical_types(Properties& custom, const Schema& from, const Schema& to);

}  // namespace strom::model
