#include "sql/direct/column_sql.h"

#include <algorithm>
#include <set>

#include <arrow/type.h>
#include <arrow/type_traits.h>
#include <fmt/format.h>

#include "sql/sql_tokens.h"

namespace strom::sql {

namespace {

using arrow::Type;

std::optional<arrow::TimeUnit::type> time_unit_of(const arrow::DataType& type) {
  if (type.id() == Type::TIMESTAMP) return static_cast<const arrow::TimestampType&>(type).unit();
  if (arrow::is_time(type.id())) return static_cast<const arrow::TimeType&>(type).unit();
  return std::nullopt;
}

bool has_time_zone(const arrow::DataType& type) {
  return type.id() == Type::TIMESTAMP && !static_cast<const arrow::TimestampType&>(type).timezone().empty();
}

bool has_nanosecond_leaf(const arrow::DataType& type) {
  return time_unit_of(type) == arrow::TimeUnit::NANO ||
         std::ranges::any_of(type.fields(),
                             [](const auto& field) { return has_nanosecond_leaf(*field->type()); });
}

bool are_distinct_names(const std::vector<std::string>& names, std::set<std::string> taken) {
  return std::ranges::all_of(names, [&](const std::string& name) {
    return !name.empty() && !name.contains('\0') && taken.insert(to_upper(name)).second;
  });
}

// Whether both are times, both timestamps with a zone, or both timestamps without one.
bool differ_at_most_in_unit(const arrow::DataType& a, const arrow::DataType& b) {
  return time_unit_of(a) && time_unit_of(b) && arrow::is_time(a.id()) == arrow::is_time(b.id()) &&
         has_time_zone(a) == has_time_zone(b) && !has_nanosecond_leaf(a) && !has_nanosecond_leaf(b);
}

bool casts_exactly(const arrow::DataType& from, const arrow::DataType& to);

bool children_cast_exactly(const arrow::DataType& from, const arrow::DataType& to, bool by_name) {
  if (from.num_fields() != to.num_fields()) return false;
  std::vector<std::string> names;
  for (int i = 0; i < from.num_fields(); ++i) {
    if (by_name && from.field(i)->name() != to.field(i)->name()) return false;
    if (!casts_exactly(*from.field(i)->type(), *to.field(i)->type())) return false;
    names.push_back(from.field(i)->name());
  }
  return !by_name || are_distinct_names(names, {});
}

// Whether a cast keeps every value or fails, in Arrow and in DuckDB.
bool casts_exactly(const arrow::DataType& from, const arrow::DataType& to) {
  const auto is_bytes = [](Type::type id) { return id == Type::BINARY || id == Type::FIXED_SIZE_BINARY; };
  if (time_unit_of(to)) return differ_at_most_in_unit(from, to) && time_unit_of(from) <= time_unit_of(to);
  if (arrow::is_signed_integer(to.id())) return arrow::is_signed_integer(from.id());
  if (is_bytes(to.id())) return is_bytes(from.id());
  switch (to.id()) {
    case Type::BOOL:
    case Type::FLOAT:
    case Type::STRING:
    case Type::DATE32:
      return from.id() == to.id();
    case Type::DOUBLE:
      return from.id() == Type::DOUBLE || from.id() == Type::FLOAT;
    case Type::DECIMAL128:
      return from.id() == Type::DECIMAL128 && static_cast<const arrow::DecimalType&>(from).scale() ==
                                                  static_cast<const arrow::DecimalType&>(to).scale();
    case Type::STRUCT:
      return from.id() == Type::STRUCT && children_cast_exactly(from, to, true);
    case Type::LIST:
      return from.id() == Type::LIST && children_cast_exactly(from, to, false);
    case Type::MAP:
      // The resolved type of a map is a list of pairs.
      return (from.id() == Type::MAP || from.id() == Type::LIST) &&
             children_cast_exactly(*from.field(0)->type(), *to.field(0)->type(), false);
    default:
      return false;
  }
}

bool needs_rounding(const arrow::DataType& from, const arrow::DataType& to) {
  return differ_at_most_in_unit(from, to) && time_unit_of(from) > time_unit_of(to);
}

// Whether DuckDB has one type for this Arrow type, in a batch and in a Parquet file.
bool needs_no_cast(const arrow::DataType& type) {
  const Type::type id = type.id();
  return arrow::is_signed_integer(id) || id == Type::BOOL || id == Type::FLOAT || id == Type::DOUBLE ||
         id == Type::STRING || id == Type::DATE32 || id == Type::DECIMAL128;
}

// DuckDB's casts round to the nearest unit, whereas Strom's reader rounds down.
std::string rounded_down(const std::string& value, const arrow::DataType& type) {
  const bool seconds = time_unit_of(type) == arrow::TimeUnit::SECOND;
  if (type.id() == Type::TIMESTAMP && !has_time_zone(type))
    return fmt::format("system.main.date_trunc('{}', {})", seconds ? "second" : "millisecond", value);
  const std::string micros =
      fmt::format("system.main.epoch_us({})", has_time_zone(type) ? value : value + "::TIME");
  const std::string floor = fmt::format("{0} - ({0} % {1} + {1}) % {1}", micros, seconds ? 1'000'000 : 1000);
  return has_time_zone(type) ? fmt::format("system.main.make_timestamptz({})", floor)
                             : fmt::format("TIME '00:00:00' + system.main.to_microseconds({})", floor);
}

}  // namespace

bool may_read_directly(const arrow::Schema& table) {
  return are_distinct_names(table.field_names(), {}) &&
         std::ranges::none_of(table.fields(),
                              [](const auto& field) { return has_nanosecond_leaf(*field->type()); });
}

bool has_distinct_names(const std::vector<std::string>& stored_names) {
  return are_distinct_names(stored_names, {"FILE_INDEX", "FILE_ROW_NUMBER"});
}

std::optional<std::string> column_expression(const DirectColumn& column, const columnar::FileColumn& stored) {
  if (stored.stored == nullptr) return fmt::format("CAST(NULL AS {})", column.type);
  const arrow::DataType& from = *stored.stored->type();
  const arrow::DataType& to = *column.in_table->type();
  // Strom's reader converts to the lake table's type first. The resolved type tells that nested fields of the
  // same name are the same fields.
  const arrow::DataType& in_lake = *column.in_lake->type();
  const bool rounds = needs_rounding(from, to);
  const bool lake_keeps_enough = rounds ? differ_at_most_in_unit(to, in_lake) && casts_exactly(to, in_lake)
                                        : casts_exactly(*stored.resolved_type, in_lake);
  if (!lake_keeps_enough || (!rounds && !casts_exactly(from, to))) return std::nullopt;
  if (!rounds && !casts_exactly(*stored.resolved_type, to)) return std::nullopt;
  std::string value = fmt::format("{}.{}", kFileAlias, quoted_name(stored.stored->name()));
  if (from.Equals(to) && needs_no_cast(to)) return value;
  return fmt::format("CAST({} AS {})", rounds ? rounded_down(value, to) : value, column.type);
}

std::vector<std::string> stored_bounds(const DirectColumn& column, const columnar::FileColumn& stored,
                                       const columnar::ColumnRange& range) {
  const arrow::DataType& to = *column.in_table->type();
  std::vector<std::string> bounds;
  if (stored.stored == nullptr || to.id() != Type::TIMESTAMP || !needs_rounding(*stored.stored->type(), to))
    return bounds;
  const auto add = [&](const format::Value& bound, std::string_view comparison, int64_t slack_ms) {
    const auto* time = bound.get_if<format::Timestamp>();
    constexpr int64_t kMaxMillis = INT64_MAX / 2000;
    if (time == nullptr || time->millis < -kMaxMillis || time->millis > kMaxMillis) return;
    bounds.push_back(fmt::format("{}.{} {} system.main.make_timestamp{}({}::BIGINT)", kFileAlias,
                                 quoted_name(stored.stored->name()), comparison,
                                 has_time_zone(to) ? "tz" : "", (time->millis + slack_ms) * 1000));
  };
  add(range.min, ">=", 0);
  add(range.max, "<", 1000);
  return bounds;
}

bool can_store(const arrow::DataType& in_table, const arrow::DataType& stored) {
  if (arrow::is_nested(in_table.id())) return false;
  if (arrow::is_signed_integer(in_table.id())) return arrow::is_signed_integer(stored.id());
  if (time_unit_of(in_table)) return casts_exactly(in_table, stored);
  return stored.Equals(in_table) || (in_table.id() == Type::FIXED_SIZE_BINARY && stored.id() == Type::BINARY);
}

bool is_joinable_key(const arrow::DataType& type) {
  // Stored keys that differ in their milliseconds would become equal.
  if (type.id() == Type::TIMESTAMP) return time_unit_of(type) != arrow::TimeUnit::SECOND;
  return !arrow::is_floating(type.id()) && !arrow::is_nested(type.id()) && !arrow::is_time(type.id());
}

}  // namespace strom::sql
