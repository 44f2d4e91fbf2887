#include "registry/rest_client.h"

#include <fstream>

#include "auth/crypto.h"
#include "base/display_text.h"
#include "registry/rest_source.h"

namespace strom::registry {

namespace {

Result<std::string> authorization_header(const SchemaSourceOptions& options) {
  char buffer[4096] = {};
  std::ifstream file(options.credentials_path);
  file.getline(buffer, sizeof buffer);
  std::string_view line = buffer;
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (!file.fail() && line.contains(':')) return "Authorization: Basic " + auth::to_base64(line);
  return make_error(ErrorCode::kInvalidConfig, "failed to read a line USER:PASSWORD from {} ({})",
                    options.credentials_path, options.credentials_setting);
}

}  // namespace

Result<RestClient> RestClient::open(SchemaSourceOptions options, webclient::HttpClient http) {
  std::string& url = options.url;
  while (url.ends_with('/')) url.pop_back();
  if ((!url.starts_with("http://") && !url.starts_with("https://")) ||
      url.find_first_of("@?#, ") != std::string::npos) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid strom.registry.url; expected one http[s]://HOST[:PORT][/PATH], with any login in "
        "strom.registry.credentials.path");
  }
  return RestClient(std::move(options), std::move(http));
}

Result<RestClient> RestClient::open_cancellable(SchemaSourceOptions options,
                                                std::shared_ptr<const std::atomic<bool>> cancelled) {
  auto http = [cancelled = std::move(cancelled), perform = webclient::make_http_client()](
                  const webclient::HttpRequest& request) -> Result<webclient::HttpResponse> {
    if (*cancelled) return make_error(ErrorCode::kNetwork, "the request was cancelled");
    return perform(request);
  };
  return open(std::move(options), std::move(http));
}

Result<webclient::HttpResponse> RestClient::send(const std::string& path) const {
  webclient::HttpRequest request{
      .url = options_.url + path,
      .headers = {"Accept: application/vnd.schemaregistry.v1+json, application/json"},
      .ca_path = options_.ca_path,
      .timeout = kSourceTimeout};
  if (!options_.credentials_path.empty())
    request.headers.push_back(STROM_TRY(authorization_header(options_)));
  webclient::HttpResponse response = STROM_TRY(http_(request));
  if (response.status != 401 && response.status != 403) return response;
  return make_error(ErrorCode::kAuthenticate, "GET {} returned status {}; check {}", path, response.status,
                    options_.credentials_setting);
}

Result<Json> RestClient::get(const std::string& path, model::RegistryCode absence) const {
  return body_of(path, STROM_TRY(send(path)), absence);
}

// A 404 without the registry's own code may come from a proxy or a wrong URL, and says nothing about the ID.
Result<Json> RestClient::body_of(const std::string& path, const webclient::HttpResponse& response,
                                 model::RegistryCode absence) {
  auto body = json::parse(response.body);
  if (response.status == 200) return body;
  const bool absent = response.status == 404 && body.ok() &&
                      count_member(*body, "error_code") == static_cast<int32_t>(absence);
  return make_error(absent ? ErrorCode::kSchemaNotExist : ErrorCode::kNetwork,
                    "GET {} returned status {}: {}", path, response.status, excerpt(response.body, 200));
}

}  // namespace strom::registry
