// RestClient: requests to an Iceberg REST catalog, with its configuration, authentication and retries. Calls
// block; any thread. No error message holds a token or a credential.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "iceberg/rest_responses.h"
#include "lake/cloud.h"

namespace strom::iceberg {

struct RestRequest {
  std::string resource;                            // what follows "/v1/PREFIX/"
  std::optional<std::string> body = std::nullopt;  // with a body, the method is POST
  model::Properties options = {};                  // a table's own headers and token
  bool deletes = false;                            // The method is DELETE.
};

struct RestResponse {
  int status = 0;
  std::string body;
  std::string message;  // of an error, without secrets

  bool succeeded() const { return status / 100 == 2; }
  bool is_unauthenticated() const { return status == 401 || status == 419; }
};

// The catalog's defaults, then the user's options, then the catalog's overrides.
struct RestSettings {
  model::Properties options;
  std::set<std::string, std::less<>> endpoints;  // empty if the catalog does not list them
};
using RestSettingsPtr = std::shared_ptr<const RestSettings>;

class RestClient {
 public:
  // `options` have passed check_rest_options(). `clock` and `cloud` outlive it.
  RestClient(model::Properties options, lake::Store& clock, lake::Cloud& cloud, webclient::HttpClient http);

  // Requests them at the first call, and again after forget_settings().
  Result<RestSettingsPtr> settings();
  void forget_settings();

  // Any status is a response. A POST is repeated only if the catalog has said that it did not process it.
  Result<RestResponse> send(const RestRequest& request);
  // The error for an unexpected status, with the catalog's message. `action` is like "load table db.t".
  Error failure(std::string_view action, const RestResponse& response) const;

 private:
  struct Call {
    std::string url;
    std::optional<std::string> body = std::nullopt;
    std::string bearer = {};
    bool asks_for_token = false;
    bool to_catalog = true;  // Another host gets neither the catalog's headers nor a signature.
    bool deletes = false;
  };

  Result<RestResponse> send_authenticated(Call call, const model::Properties& options);
  Result<std::string> token(const model::Properties& options, bool renew);
  Result<std::string> table_token(const model::Properties& table, const model::Properties& options);
  Result<IssuedToken> request_token(const model::Properties& options, std::string form, std::string bearer);
  Result<RestResponse> send_with_retries(const Call& call, const model::Properties& options);
  Result<webclient::HttpRequest> prepare(const Call& call, const model::Properties& options);

  model::Properties options_;  // the user's; they do not change
  lake::Store& clock_;
  lake::Cloud& cloud_;
  const webclient::HttpClient http_;

  std::mutex mutex_;  // guards the rest, and is not held during a request
  RestSettingsPtr settings_;
  std::string token_;
  int64_t renew_at_ms_ = INT64_MAX;
  int64_t expires_at_ms_ = INT64_MAX;
  int64_t quiet_until_ms_ = 0;  // from Retry-After
};

}  // namespace strom::iceberg
