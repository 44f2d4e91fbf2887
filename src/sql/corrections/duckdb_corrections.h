// The corrections of DuckDB's results, which apply to every session and so to every interface. Decision 115
// gives the reasons. One thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "sql/duckdb_api.h"

namespace strom::sql {

Status register_corrections(duckdb_v2_connection_handle connection);

// Whether DuckDB may read the string as an interval.
bool is_interval_text(std::string_view text);
// Returns how many constant intervals the SQL may have.
size_t count_intervals(std::string_view sql);

// DuckDB's optimizer computes two expressions only once if they differ only in equally long intervals, such
// as '1 month' and '30 days'. This class turns those rules off for the statements that may have two
// intervals.
class ExpressionMerging {
 public:
  // Both may be called only while no result is open. resume() restores the session's own setting.
  Status suspend(duckdb_v2_connection_handle connection);
  Status resume(duckdb_v2_connection_handle connection);

 private:
  std::optional<std::string> disabled_before_;
};

// Fails if the session has changed a setting on which the result of this stored view's query depends.
Status check_view_settings(duckdb_v2_context_handle context, std::string_view query);

}  // namespace strom::sql
