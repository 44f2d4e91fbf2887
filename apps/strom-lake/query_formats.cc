#include "query_formats.h"

#include "api_format.h"
#include "base/display_text.h"
#include "query_response.h"
#include "sql/postgres/answer.h"

namespace strom::app {

namespace {

struct NamedQueryFormat {
  std::string_view name;
  sql::WorkerFormat respond;
};

constexpr NamedQueryFormat kQueryFormats[] = {
    {"json", respond_with_json},
    {"arrow", respond_with_arrow},
    {"api", run_api_format},
    {"postgres", sql::postgres::answer},
};

}  // namespace

Result<sql::WorkerFormat> find_query_format(std::string_view name) {
  for (const NamedQueryFormat& format : kQueryFormats) {
    if (format.name == name) return format.respond;
  }
  return make_error(sql::kQueryInvalid, "invalid query request: unknown format '{}'", excerpt(name));
}

}  // namespace strom::app
