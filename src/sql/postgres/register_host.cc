#include "sql/postgres/register_host.h"

#include <algorithm>
#include <vector>

#include "base/display_text.h"
#include "sql/duckdb_scalar.h"
#include "sql/postgres/host_functions.h"

namespace strom::sql::postgres {

namespace {

Status run_host_function(const ScalarCall& call) {
  std::vector<duckdb_v2_vector_view> views;
  views.reserve(call.arguments.size());
  for (duckdb_v2_vector_handle argument : call.arguments)
    views.push_back(STROM_TRY(view_of_vector(argument)));
  duckdb_v2_arena_handle arena = nullptr;
  duckdb_v2_bytes* cells = STROM_TRY(call.results<duckdb_v2_bytes>());
  STROM_TRY(STROM_DUCKDB_CALL(vector_get_arena, call.result, &arena));
  std::vector<std::optional<std::string_view>> arguments(views.size() - 1);
  const HostFunction* function = nullptr;
  for (idx_t row = 0; row < call.rows; ++row) {
    const std::string_view name = text_cell(views.front(), row).value_or("");
    if (function == nullptr || function->name != name) function = find_host_function(name);
    if (function == nullptr || arguments.size() < function->arguments)
      return raised("42883",
                    fmt::format("{} has no function {} with these arguments", kHostFunction, excerpt(name)));
    for (size_t i = 0; i < arguments.size(); ++i) arguments[i] = text_cell(views[i + 1], row);
    const bool is_called = function->takes_nulls ||
                           std::ranges::all_of(arguments, [](const auto& own) { return own.has_value(); });
    std::optional<std::string> text;
    if (is_called) text = STROM_TRY(function->call(arguments));
    // A function that was given arbitrary text may have cut a character.
    if (text && !is_utf8(*text)) return raised("22021", "invalid byte sequence for encoding \"UTF8\"");
    STROM_TRY(store_text_cell(arena, text ? std::string_view(*text) : "", cells[row]));
    if (!text) STROM_TRY(call.set_null(row));
  }
  return {};
}

Status run_with_sqlstate(const ScalarCall& call) {
  Status status = run_host_function(call);
  if (status.ok() || status.code() == kRaised) return status;
  return raised(pgwire::sqlstate_of(status.error()), status.error().message);
}

}  // namespace

Status register_host_function(duckdb_v2_connection_handle connection) {
  return register_scalar(connection, {.name = kHostFunction,
                                      .parameters = {{"name", "VARCHAR"}, {"arguments", "VARCHAR", true}},
                                      .result = "VARCHAR",
                                      .run = run_with_sqlstate,
                                      .takes_nulls = true});
}

}  // namespace strom::sql::postgres
