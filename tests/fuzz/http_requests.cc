#include "tests/fuzz/http_requests.h"

#include "client/basic_credentials.h"
#include "http/api/cursor.h"
#include "http/api/preconditions.h"
#include "http/api/upload_options.h"
#include "http/origin.h"
#include "http/parser.h"

namespace strom::fuzz {

namespace {

bool is_upload(const http::Request& request) {
  return request.method == "POST" && !request.segments.empty() && request.segments.back() == "rows";
}

// No parameter may become a word that the loader would take for a path.
void check_upload_options(const http::Request& request) {
  for (const auto action : {http::UploadAction::kWrite, http::UploadAction::kPreview}) {
    const auto options = http::parse_upload_options(request, action);
    if (!options.ok()) continue;
    for (const std::string& word : options->arguments)
      STROM_CHECK(word.empty() || word.starts_with("--"), "'{}' is not an option", word);
  }
  const auto condition = http::precondition_arguments(request);
  if (!condition.ok()) return;
  const bool conditional = request.header("if-match") || request.header("if-none-match");
  STROM_CHECK(condition->empty() != conditional, "a condition was ignored or invented");
  for (const std::string& word : *condition)
    STROM_CHECK(word.starts_with("--if-") && !word.contains(' '), "'{}' is not a condition", word);
}

// Returns the complete requests, uploads with their bodies.
std::vector<http::Request> parse_in_pieces(std::string_view text, size_t piece) {
  http::RequestParser parser(is_upload);
  std::vector<http::Request> requests;
  for (size_t at = 0; at < text.size() && !parser.rejection(); at += piece) {
    parser.feed(text.substr(at, piece));
    while (true) {
      if (parser.in_upload()) requests.back().body += parser.take_upload();
      auto request = parser.in_upload() ? std::nullopt : parser.next();
      if (!request) break;
      requests.push_back(*std::move(request));
    }
  }
  if (parser.in_upload()) requests.pop_back();
  return requests;
}

}  // namespace

void http_requests(ByteView input) {
  Choices choices(input);
  const size_t piece = 1 + choices.byte();
  const std::string_view text = as_text(choices.rest());
  const auto requests = parse_in_pieces(text, text.size());
  STROM_CHECK(parse_in_pieces(text, piece) == requests, "pieces of {} bytes give other requests", piece);
  for (const http::Request& request : requests) {
    check_upload_options(request);
    STROM_CHECK(is_upload(request) || request.body.size() <= http::kMaxBodyBytes, "a body of {} bytes",
                request.body.size());
    (void)http::OriginPolicy({"example.com"}).check(request);
    if (const auto login = client::parse_basic_credentials(request.header("authorization").value_or("")))
      STROM_CHECK(!login->user.empty() && !login->user.contains(':'), "invalid user '{}'", login->user);
    const auto cursor = http::Cursor::parse(request.parameter("cursor").value_or(""));
    if (!cursor.ok()) continue;
    STROM_CHECK(http::Cursor::parse(cursor->to_string()).value() == *cursor, "'{}' does not round-trip",
                cursor->to_string());
  }
}

std::vector<Buffer> http_request_seeds() {
  return {
      seed({0},
           "GET /health HTTP/1.0\r\n\r\nHEAD / HTTP/1.1\r\nHost: [::1]:9249\r\nConnection: close\r\n\r\n"),
      seed({6},
           "GET /api/v1/tables/a%2Fb/t/rows?cursor=7.-1.3_3.0.12_3.1.-1~eu%24a&limit=5 HTTP/1.1\r\n"
           "Host: example.com.\r\nAuthorization: Basic YWxpY2U6czpjcmV0\r\n\r\n"),
      seed(
          {3},
          "POST /api/v1/tables/d/t/rows?null=&pad-rows=true&filename=a.csv HTTP/1.1\r\nIdempotency-Key: k\r\n"
          "Content-Type: text/csv\r\nTransfer-Encoding: chunked\r\n\r\n2\r\na\n\r\n1;x\r\n1\r\n0\r\n\r\n"
          "POST /rows HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"),
      seed({1},
           "POST /rows HTTP/1.1\r\nIf-Match: W/\"a,b\", \"0f\"\r\nIf-Match: \"\"\r\nContent-Length: "
           "2\r\n\r\n{}"
           "POST /rows HTTP/1.1\r\nIf-None-Match: *\r\nContent-Length: 2\r\n\r\n{}"),
      seed({2},
           "POST /api/v1/sql HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost\r\n"
           "Content-Length: 2\r\n\r\n{}"),
      seed({4},
           "POST /api/v1/sql HTTP/1.1\r\nHost: 10.0.0.1\r\nTransfer-Encoding: chunked\r\n\r\n"
           "1;a=b\r\n{\r\n1\r\n}\r\n0\r\nTrailer: x\r\n\r\n")};
}

}  // namespace strom::fuzz
