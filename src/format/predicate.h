// Predicate: a condition on the rows of a table: columns compared with literals, joined by AND and OR. Asked
// of a row, it says whether the row matches; asked of a batch's statistics, whether any of its rows may.
//     auto young = Predicate::compare(schema, 2, Operator::kLess, {Value(int32_t{18})});
//     Predicate::all_of({*young, *named}).matches(row)
// Comparisons are those of SQL: what is compared with null does not match, nor does what is compared with
// NaN, except by <> and NOT IN; −0.0 equals 0.0; text is compared byte by byte. Values only; any thread.
// Format on the wire: rpc/proto/predicate.proto. Upstream counterpart: the package predicate.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "base/result.h"
#include "format/log_batch_statistics.h"
#include "format/row/value.h"
#include "model/schema.h"

namespace strom::format {

// The numbers are those of the wire.
enum class Operator : uint8_t {
  kEqual = 0,
  kNotEqual = 1,
  kLess = 2,
  kLessOrEqual = 3,
  kGreater = 4,
  kGreaterOrEqual = 5,
  kIsNull = 6,
  kIsNotNull = 7,
  kStartsWith = 8,  // this and the next two: CHAR and STRING only
  kContains = 9,
  kEndsWith = 10,
  kIn = 11,
  kNotIn = 12,
};

struct Predicate;

struct Comparison {
  Operator op;
  std::optional<size_t> column;  // position in the row; nothing: the schema lacks the column
  model::DataType type;
  std::vector<Value> literals;  // of `type` or null: none for the null tests, any number for IN, else one
  std::optional<model::DataType> stored_type = std::nullopt;  // of the column, if it is narrower than `type`
};
struct AllOf {
  std::vector<Predicate> parts;  // without parts: true
};
struct AnyOf {
  std::vector<Predicate> parts;  // without parts: false
};

struct Predicate {
  std::variant<Comparison, AllOf, AnyOf> node;

  // `column` is a position in `schema`. kUnknownServerError, the protocol's code for a wrong argument: there
  // is no such column, it can't be compared (ARRAY, MAP, ROW) or not in this way, or the literals are not of
  // its type or of another number than the operator takes.
  static Result<Predicate> compare(const model::Schema& schema, size_t column, Operator op,
                                   std::vector<Value> literals = {});
  static Predicate all_of(std::vector<Predicate> parts) { return {AllOf{std::move(parts)}}; }
  static Predicate any_of(std::vector<Predicate> parts) { return {AnyOf{std::move(parts)}}; }
  // NOT: matches the rows for which this one is false, but not those for which null decides. Nothing when it
  // has LIKE tests (kStartsWith, kContains, kEndsWith), which have no opposite on the wire.
  std::optional<Predicate> negated() const;

  // The same predicate for the rows of another schema of the table; columns are found by their ids.
  Predicate for_schema(const model::Schema& from, const model::Schema& to) const;

  // `row` has the columns of the schema; a column that the schema lacks is null.
  bool matches(const RowValue& row) const;
  // False only when no row of the batch can match. Statistics that are missing or can't be read rule out
  // nothing. `statistics` are of a batch of `record_count` rows, written with the schema of this predicate.
  bool may_match(const BatchStatistics& statistics, int32_t record_count) const;
};

}  // namespace strom::format
