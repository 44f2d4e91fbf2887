// A blocking HTTP client for the REST catalog. http.cc is the only user of libcurl. Any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace strom::iceberg {

struct HttpRequest {
  std::string url;
  std::vector<std::string> headers;  // "Name: value"
  std::optional<std::string> body;   // with a body, the method is POST; else GET
};

struct HttpResponse {
  int status = 0;
  std::string body;
};

// kNetwork if there is no complete response; the message holds nothing of the request.
using HttpClient = std::function<Result<HttpResponse>(const HttpRequest&)>;

// Follows no redirects. Gives up after 60 s, or if the response exceeds 64 MiB.
HttpClient make_http_client();

}  // namespace strom::iceberg
