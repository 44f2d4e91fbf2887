#include "sql/postgres/volatile_calls.h"

#include <algorithm>

#include <boost/algorithm/string/replace.hpp>

namespace strom::sql::postgres {

namespace {

constexpr std::string_view kMarkStart = " /*'\"";

}  // namespace

void VolatileCalls::add(Expr& call) {
  call.sql += fmt::format("{}{}*/", kMarkStart, calls_.size());
  calls_.push_back(call.sql);
}

bool VolatileCalls::occur_in(std::string_view sql) const {
  return !calls_.empty() && sql.contains(kMarkStart);
}

bool VolatileCalls::bind(Expr& value) const {
  if (!occur_in(value.sql) || !value.list.empty()) return true;
  for (std::string* sql : {&value.sql, &value.exact}) {
    for (const std::string& call : calls_) {
      if (sql->find(call) == sql->rfind(call)) continue;
      // Equal expressions must have equal SQL, for GROUP BY.
      const std::string name = fmt::format("strom_value_{}", std::ranges::count(*sql, '('));
      const std::string body = boost::replace_all_copy(*sql, call, name);
      if (body.contains("(SELECT ") || body.contains("(WITH ") || body.contains("unnest(")) return false;
      *sql = fmt::format("list_transform([{}], lambda {}: {})[1]", call, name, body);
    }
  }
  return true;
}

bool VolatileCalls::release(std::string& sql) const {
  if (!occur_in(sql)) return false;
  for (const std::string& call : calls_) boost::replace_all(sql, call.substr(call.rfind(kMarkStart)), "");
  return true;
}

}  // namespace strom::sql::postgres
