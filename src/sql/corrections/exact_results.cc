#include "sql/corrections/exact_results.h"

#include <algorithm>
#include <numeric>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/strings.h"
#include "sql/duckdb_scalar.h"
#include "sql/query_errors.h"
#include "text/sql_cursor.h"

namespace strom::sql {

namespace {

constexpr std::string_view kValueCheck = "strom_exact";

Error inexact_result(std::string_view what) {
  return make_error(kQueryInvalid, "a result cannot have {}; cast it to VARCHAR", what);
}

Status check_cell(DUCKDB_V2_LOGICAL_TYPE_ID type, const void* cells, idx_t at) {
  // The low 24 bits of a TIMETZ are its offset, which they count down from the largest one.
  constexpr uint64_t kZeroOffset = (16 * 3600) - 1;
  constexpr int64_t kMaxMicros = INT64_MAX / 1000;
  if (type == DUCKDB_V2_LOGICAL_TYPE_ID_UHUGEINT &&
      static_cast<const duckdb_v2_hugeint_t*>(cells)[at].upper < 0)
    return inexact_result("a UHUGEINT of 2^127 or more");
  if (type == DUCKDB_V2_LOGICAL_TYPE_ID_TIME_TZ &&
      (static_cast<const uint64_t*>(cells)[at] & 0xFFFFFF) != kZeroOffset)
    return inexact_result("a TIME WITH TIME ZONE that is not in UTC");
  if (type != DUCKDB_V2_LOGICAL_TYPE_ID_INTERVAL) return {};
  const int64_t micros = static_cast<const duckdb_v2_interval_t*>(cells)[at].micros;
  if (micros > kMaxMicros || micros < -kMaxMicros)
    return inexact_result("an INTERVAL of over 2,562,047 hours");
  return {};
}

// Checks only these rows, because the vector of a list's elements may still have those of removed rows.
Status check_vector(duckdb_v2_vector_handle vector, const std::vector<idx_t>& rows) {
  auto type = STROM_DUCKDB_OWNER(logical_type);
  DUCKDB_V2_LOGICAL_TYPE_ID id{};
  idx_t children = 0;
  STROM_TRY(STROM_DUCKDB_CALL(vector_flatten, vector));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_logical_type, vector, type.out()));
  STROM_TRY(STROM_DUCKDB_CALL(logical_type_get_id, type.get(), &id));
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_child_count, vector, &children));
  const duckdb_v2_vector_view view = STROM_TRY(view_of_vector(vector));
  duckdb_v2_vector_handle child = nullptr;
  idx_t elements = 0;
  if (id == DUCKDB_V2_LOGICAL_TYPE_ID_ARRAY) {
    STROM_TRY(STROM_DUCKDB_CALL(vector_get_child, vector, idx_t{0}, &child));
    STROM_TRY(STROM_DUCKDB_CALL(vector_get_size, child, &elements));
  }
  std::vector<idx_t> inner;
  for (const idx_t row : rows) {
    if (view.validity != nullptr && (view.validity[row / 64] >> (row % 64) & 1) == 0) continue;
    STROM_TRY(check_cell(id, view.data, row));
    duckdb_v2_list_entry range{row, children > 0 ? 1U : 0U};
    if (id == DUCKDB_V2_LOGICAL_TYPE_ID_LIST || id == DUCKDB_V2_LOGICAL_TYPE_ID_MAP)
      range = static_cast<const duckdb_v2_list_entry*>(view.data)[row];
    if (id == DUCKDB_V2_LOGICAL_TYPE_ID_ARRAY) range = {row * (elements / view.count), elements / view.count};
    for (idx_t i = 0; i < range.length; ++i) inner.push_back(range.offset + i);
  }
  for (idx_t i = 0; i < children; ++i) {
    STROM_TRY(STROM_DUCKDB_CALL(vector_get_child, vector, i, &child));
    STROM_TRY(check_vector(child, inner));
  }
  return {};
}

std::vector<idx_t> all_rows(idx_t count) {
  std::vector<idx_t> rows(count);
  std::iota(rows.begin(), rows.end(), 0);
  return rows;
}

Status check_values(const ScalarCall& call) {
  STROM_TRY(check_vector(call.arguments.front(), all_rows(call.rows)));
  return STROM_DUCKDB_CALL(vector_reference, call.result, call.arguments.front());
}

Status check_argument_type(duckdb_v2_function_bind_info_handle info,
                           duckdb_v2_scalar_function_bind_info_handle, duckdb_v2_context_handle) {
  auto type = STROM_DUCKDB_OWNER(logical_type);
  STROM_TRY(STROM_DUCKDB_CALL(function_bind_get_arg_type, info, idx_t{0}, type.out()));
  return require_exportable(STROM_TRY(DuckdbField{.type = type.get()}.type_name()), true);
}

}  // namespace

bool type_contains(std::string_view type, std::initializer_list<std::string_view> names) {
  if (std::ranges::none_of(names, [&](std::string_view name) { return type.contains(name); })) return false;
  for (auto in = text::SqlCursor::open(type); in && !in->at_end(); in->go_to(in->position() + 1)) {
    // A word before another one is the name of a field, except in TIME WITH TIME ZONE.
    const bool is_field = in->peek(1).kind == text::Lexeme::Kind::kWord && !in->next_is("TIME WITH");
    if (!is_field && in->next_is_any(names)) return true;
  }
  return false;
}

Status require_exportable(std::string_view type, bool values_are_checked) {
  if (type_contains(type, {"BIT", "BIGNUM", "VARIANT"}) ||
      (!values_are_checked && type_contains(type, {"UHUGEINT", "TIME WITH"})))
    return inexact_result(fmt::format("the type {}", excerpt(type)));
  return {};
}

bool needs_value_check(std::string_view type) {
  return type_contains(type, {"UHUGEINT", "TIME WITH", "INTERVAL"});
}

std::string with_value_checks(std::string_view query, const std::vector<BoundColumn>& columns) {
  std::vector<std::string> items;
  for (const BoundColumn& column : columns) {
    const std::string_view check = needs_value_check(column.type) ? kValueCheck : "";
    items.push_back(fmt::format("{}(#{}) AS {}", check, items.size() + 1, quoted_name(column.name)));
  }
  if (items.empty()) items.push_back(fmt::format("{}(COLUMNS(*))", kValueCheck));
  return fmt::format("FROM ({}\n) SELECT {}", trim(query, " \t\r\n;"), fmt::join(items, ", "));
}

Status check_chunk(duckdb_v2_data_chunk_handle chunk, idx_t columns) {
  idx_t count = 0;
  STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_size, chunk, &count));
  for (idx_t i = 0; i < columns; ++i) {
    duckdb_v2_vector_handle vector = nullptr;
    STROM_TRY(STROM_DUCKDB_CALL(data_chunk_get_vector, chunk, i, &vector));
    STROM_TRY(check_vector(vector, all_rows(count)));
  }
  return {};
}

Status register_value_check(duckdb_v2_connection_handle connection) {
  return register_scalar(connection, {.name = kValueCheck,
                                      .parameters = {{"value", "ANY"}},
                                      .result = "ANY",
                                      .run = check_values,
                                      .bind = check_argument_type,
                                      .takes_nulls = true});
}

}  // namespace strom::sql
