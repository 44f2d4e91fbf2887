// RestClient: GET requests to a registry with Confluent's REST API. The calls block.
#pragma once

#include <atomic>
#include <memory>

#include "model/schema_registry.h"
#include "registry/schema_json.h"
#include "registry/schema_source.h"
#include "webclient/http.h"

namespace strom::registry {

class RestClient {
 public:
  // Sends no request. Fails with kInvalidConfig.
  static Result<RestClient> open(SchemaSourceOptions options, webclient::HttpClient http);
  // The same with a real HTTP client. Requests fail once `cancelled` is set.
  static Result<RestClient> open_cancellable(SchemaSourceOptions options,
                                             std::shared_ptr<const std::atomic<bool>> cancelled);

  const std::string& url() const { return options_.url; }
  // Fails with kAuthenticate for the statuses 401 and 403, and returns any other response.
  Result<webclient::HttpResponse> send(const std::string& path) const;
  // Fails with kSchemaNotExist only if the registry answers with the code `absence`.
  Result<Json> get(const std::string& path,
                   model::RegistryCode absence = model::RegistryCode::kSchemaNotFound) const;
  // The second half of get().
  static Result<Json> body_of(const std::string& path, const webclient::HttpResponse& response,
                              model::RegistryCode absence = model::RegistryCode::kSchemaNotFound);

 private:
  RestClient(SchemaSourceOptions options, webclient::HttpClient http)
      : options_(std::move(options)), http_(std::move(http)) {}

  SchemaSourceOptions options_;
  webclient::HttpClient http_;
};

}  // namespace strom::registry
