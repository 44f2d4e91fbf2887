#include "http/message.h"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "base/display_text.h"
#include "base/options_value.h"
#include "base/strings.h"
#include "json/object.h"

namespace strom::http {

namespace {

constexpr std::string_view kSecurityHeaders =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; "
    "img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors "
    "'none'\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "X-Frame-Options: DENY\r\n"
    "Referrer-Policy: same-origin\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n";

std::optional<std::string_view> find_field(const Fields& fields, std::string_view name) {
  const auto found = std::ranges::find(fields, name, &Fields::value_type::first);
  if (found == fields.end()) return std::nullopt;
  return found->second;
}

std::string_view reason_phrase(int status) {
  constexpr std::pair<int, std::string_view> kPhrases[] = {{200, "OK"},
                                                           {201, "Created"},
                                                           {202, "Accepted"},
                                                           {204, "No Content"},
                                                           {304, "Not Modified"},
                                                           {400, "Bad Request"},
                                                           {401, "Unauthorized"},
                                                           {403, "Forbidden"},
                                                           {404, "Not Found"},
                                                           {405, "Method Not Allowed"},
                                                           {408, "Request Timeout"},
                                                           {409, "Conflict"},
                                                           {412, "Precondition Failed"},
                                                           {413, "Content Too Large"},
                                                           {415, "Unsupported Media Type"},
                                                           {422, "Unprocessable Content"},
                                                           {429, "Too Many Requests"},
                                                           {431, "Request Header Fields Too Large"},
                                                           {501, "Not Implemented"},
                                                           {503, "Service Unavailable"},
                                                           {504, "Gateway Timeout"},
                                                           {505, "HTTP Version Not Supported"},
                                                           {507, "Insufficient Storage"}};
  for (const auto& [code, phrase] : kPhrases) {
    if (code == status) return phrase;
  }
  return "Internal Server Error";
}

}  // namespace

void Request::set_target(std::string_view target) {
  segments.clear();
  query.clear();
  if (!target.starts_with('/')) return;
  const size_t mark = std::min(target.find('?'), target.size());
  for (const std::string_view segment : split(target.substr(1, mark - 1), '/', ""))
    segments.push_back(percent_decode(segment));
  if (mark == target.size()) return;
  for (const std::string_view pair : split(target.substr(mark + 1), '&', "")) {
    if (pair.empty()) continue;
    const size_t equals = pair.find('=');
    query.emplace_back(form_decode(pair.substr(0, equals)),
                       equals == std::string_view::npos ? "" : form_decode(pair.substr(equals + 1)));
  }
}

std::optional<std::string_view> Request::header(std::string_view lower_case_name) const {
  return find_field(headers, lower_case_name);
}

std::optional<std::string_view> Request::parameter(std::string_view name) const {
  for (size_t i = 0; i < std::min<size_t>(query.size(), 64); ++i) {
    if (query[i].first == name) read_parameters |= uint64_t{1} << i;
  }
  return find_field(query, name);
}

std::string media_type(const Request& request) {
  const std::string_view type = request.header("content-type").value_or("");
  return to_lower(type.substr(0, type.find_first_of("; \t")));
}

Response error_response(int status, std::string_view message) {
  json::Ordered body;
  body["error"] = {{"status", status}, {"message", message}};
  return {.status = status, .body = json::print(body) + "\n"};
}

std::string error_message(const Response& response) {
  return json::text_member(json::member(json::parse_or_null(response.body), "error"), "message");
}

void add_warning_headers(Response& response, const std::vector<std::string>& warnings) {
  constexpr size_t kMaxWarningBytes = 800;
  constexpr size_t kMaxTotalBytes = 3000;
  constexpr std::string_view kPlain = " !\"#$&'()*+,-./:;<=>?@[\\]^_`{|}~";
  size_t total = 0;
  for (size_t i = 0; i < warnings.size(); ++i) {
    std::string value = percent_encode(excerpt(warnings[i], kMaxWarningBytes), kPlain);
    total += value.size() + sizeof("Strom-Warning: ");
    if (total > kMaxTotalBytes) value = fmt::format("further warnings: {}", warnings.size() - i);
    response.headers.emplace_back("Strom-Warning", std::move(value));
    if (total > kMaxTotalBytes) return;
  }
}

std::string response_head(const Response& response, bool keep_alive, Framing framing) {
  std::string head =
      fmt::format("HTTP/1.1 {} {}\r\nConnection: {}\r\n{}", response.status, reason_phrase(response.status),
                  keep_alive ? "keep-alive" : "close", kSecurityHeaders);
  const auto out = std::back_inserter(head);
  if (framing == Framing::kChunked) {
    fmt::format_to(out, "Content-Type: {}\r\nTransfer-Encoding: chunked\r\nTrailer: Strom-Warning\r\n",
                   response.content_type);
  } else if (response.status != 204 && response.status != 304) {
    fmt::format_to(out, "Content-Type: {}\r\nContent-Length: {}\r\n", response.content_type,
                   response.body.size());
  }
  if (!find_field(response.headers, "Cache-Control")) head += "Cache-Control: no-store\r\n";
  for (const auto& [name, value] : response.headers) fmt::format_to(out, "{}: {}\r\n", name, value);
  head += "\r\n";
  return head;
}

}  // namespace strom::http
