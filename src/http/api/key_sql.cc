#include "http/api/key_sql.h"

#include "text/value_text.h"

namespace strom::http {

namespace {

Json key_result_json(const serve::KeyResult& result, size_t row_limit) {
  const std::vector<serve::KeyColumn>& columns = result.description->columns;
  Json names = Json::array();
  for (const serve::KeyColumn& column : columns)
    names.push_back({{"name", column.name}, {"type", column.sql_type}});
  Json rows = Json::array();
  for (size_t row = 0; row < std::min(result.rows.size(), row_limit); ++row) {
    Json cells = Json::array();
    for (size_t i = 0; i < columns.size(); ++i) {
      const format::Value& value = result.rows[row].fields[i];
      cells.push_back(value.is_null() ? Json() : Json(text::value_text(value, columns[i].type)));
    }
    rows.push_back(std::move(cells));
  }
  return {{"columns", std::move(names)},
          {"rows", std::move(rows)},
          {"truncated", result.rows.size() > row_limit},
          {"warnings", result.warnings}};
}

}  // namespace

async::Task<Result<Json>> run_key_query(serve::KeyQuery& query, serve::UserConnections& users,
                                        const Request& request, int64_t row_limit, async::Deadline deadline) {
  if (!query.is_candidate()) co_return Json();
  const auto user = co_await users.get(identity_of(request), deadline);
  if (!user.ok()) co_return Json();  // A worker has its own connection, and reports its own failure.
  const serve::KeyResult result = STROM_CO_TRY(co_await query.run(**user, {}, deadline));
  co_return result.answered() ? key_result_json(result, static_cast<size_t>(row_limit)) : Json();
}

}  // namespace strom::http
