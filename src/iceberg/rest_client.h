// RestClient: authenticated requests to an Iceberg REST catalog. Calls block; any thread. No error message
// holds a token or a credential.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "iceberg/json.h"
#include "lake/http.h"
#include "lake/store.h"
#include "model/properties.h"

namespace strom::iceberg {

class RestClient {
 public:
  // kInvalidConfig names the key.
  static Result<std::unique_ptr<RestClient>> open(const model::Properties& options, lake::Store& clock,
                                                  lake::HttpClient http);

  // GET, or POST with a body. `resource` follows "/v1/PREFIX/". Any status is a response.
  Result<lake::HttpResponse> send(const std::string& resource,
                                  const std::optional<Json>& body = std::nullopt);
  // The error for an unexpected status, with the catalog's message. `action` is like "load table db.t".
  Error failure(std::string_view action, const lake::HttpResponse& response) const;

 private:
  RestClient(model::Properties options, lake::Store& clock, lake::HttpClient http);
  std::string option(std::string_view key, std::string_view absent = "") const;
  Result<std::string> base_url();
  Result<std::string> token(bool renew);
  Result<lake::HttpResponse> send_authenticated(const std::string& url, const std::optional<Json>& body);
  std::string redact(std::string text) const;

  const model::Properties options_;
  lake::Store& clock_;
  const lake::HttpClient http_;
  std::string uri_;

  mutable std::mutex mutex_;  // guards the rest, and is not held during a request
  std::string base_url_;
  std::string token_;
  int64_t renew_at_ms_ = INT64_MAX;
};

}  // namespace strom::iceberg
