#include "http/api/write_guard.h"

#include <fmt/format.h>

#include "base/check.h"

namespace strom::http {

namespace {

// Browsers differ in how they parse unusual types, so this accepts only what cannot be a form's type.
bool needs_preflight(std::string_view type) {
  if (type.starts_with("application/")) return !type.starts_with("application/x-www-form-urlencoded");
  return type == "text/csv" || type == "text/tab-separated-values";
}

}  // namespace

std::optional<Response> refuse_write(const serve::Host& host, const Request& request) {
  STROM_CHECK(request.method != "GET" && request.method != "HEAD", "a link could trigger this write");
  if (!host.options.get(option::kHttpWrites))
    return error_response(403, "the HTTP API is read-only; start the server with strom.http.writes=true");
  const std::string_view given = request.header("content-type").value_or("");
  // Of a comma-separated list, a browser may judge another entry than the first.
  if (request.method != "POST" || (needs_preflight(media_type(request)) && !given.contains(',')))
    return std::nullopt;
  return error_response(
      415, fmt::format("expected the Content-Type of the body, such as application/json, found '{}'", given));
}

}  // namespace strom::http
