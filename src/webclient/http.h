// A blocking HTTP client for REST catalogs and schema registries. http.cc is the only user of libcurl. Any
// thread.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"

namespace strom::webclient {

struct HttpRequest {
  std::string url;
  std::vector<std::string> headers;  // "Name: value"
  std::optional<std::string> body;   // with a body, the method is POST; else GET
  std::string ca_path = {};          // a PEM file that replaces SSL_CERT_FILE and the system's CAs
  std::chrono::seconds timeout{60};
  bool deletes = false;  // The method is DELETE instead.

  const char* method() const { return deletes ? "DELETE" : body ? "POST" : "GET"; }
};

struct HttpResponse {
  int status = 0;
  std::string body;
  int64_t retry_after_s = 0;  // from the header Retry-After, which may also be a date
};

// kNetwork if there is no complete response; the message holds nothing of the request.
using HttpClient = std::function<Result<HttpResponse>(const HttpRequest&)>;

// Follows no redirects. Gives up if the response exceeds 64 MiB.
HttpClient make_http_client();

}  // namespace strom::webclient
