#include "registry/rest_source.h"

#include <fstream>

#include "auth/crypto.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "model/schema_registry.h"
#include "registry/references.h"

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

class RestSource final : public SchemaSource {
 public:
  RestSource(SchemaSourceOptions options, webclient::HttpClient http)
      : options_(std::move(options)), http_(std::move(http)) {}

  Result<std::optional<SchemaText>> find(int32_t id) override {
    auto found = fetch(id);
    if (found.ok()) return found;
    return in_context(found.error(), "failed to get schema {} from the registry at {}", id, options_.url);
  }

  Result<std::optional<int32_t>> latest_id(const std::string& subject) override {
    const auto version = get(fmt::format("/subjects/{}/versions/latest", percent_encode(subject)),
                             model::RegistryCode::kSubjectNotFound);
    if (version.code() == ErrorCode::kSchemaNotExist) return std::optional<int32_t>();
    if (version.ok()) return std::optional(count_member(*version, "id"));
    return in_context(version.error(), "failed to get subject '{}' from the registry at {}", excerpt(subject),
                      options_.url);
  }

 private:
  Result<std::optional<SchemaText>> fetch(int32_t id) {
    if (id < 0) return std::optional<SchemaText>();
    auto document = get(fmt::format("/schemas/ids/{}", id));
    if (document.code() == ErrorCode::kSchemaNotExist) return std::optional<SchemaText>();
    if (!document.ok()) return document.error();
    if (model::has_decoding_rules(json::print(member(*document, "ruleSet"))))
      return invalid_schema("{}", model::kDecodingRulesProblem);
    const FetchReference fetch_version = [this](const Json& reference) {
      return get(fmt::format("/subjects/{}/versions/{}?deleted=true",
                             percent_encode(text_member(reference, "subject")),
                             count_member(reference, "version")));
    };
    return std::optional(STROM_TRY(resolve_references(*document, fetch_version)));
  }

  // A 404 without the registry's own code may come from a proxy or a wrong URL, and says nothing about the
  // ID.
  Result<Json> get(const std::string& path,
                   model::RegistryCode absence = model::RegistryCode::kSchemaNotFound) {
    webclient::HttpRequest request{
        .url = options_.url + path,
        .headers = {"Accept: application/vnd.schemaregistry.v1+json, application/json"},
        .ca_path = options_.ca_path,
        .timeout = kSourceTimeout};
    if (!options_.credentials_path.empty())
      request.headers.push_back(STROM_TRY(authorization_header(options_)));
    const webclient::HttpResponse response = STROM_TRY(http_(request));
    if (response.status == 401 || response.status == 403) {
      return make_error(ErrorCode::kAuthenticate, "GET {} returned status {}; check {}", path,
                        response.status, options_.credentials_setting);
    }
    auto body = json::parse(response.body);
    if (response.status == 200) return body;
    const bool absent = response.status == 404 && body.ok() &&
                        count_member(*body, "error_code") == static_cast<int32_t>(absence);
    return make_error(absent ? ErrorCode::kSchemaNotExist : ErrorCode::kNetwork,
                      "GET {} returned status {}: {}", path, response.status, excerpt(response.body, 200));
  }

  const SchemaSourceOptions options_;
  const webclient::HttpClient http_;
};

}  // namespace

Result<std::unique_ptr<SchemaSource>> open_rest_source(SchemaSourceOptions options,
                                                       webclient::HttpClient http) {
  std::string& url = options.url;
  while (url.ends_with('/')) url.pop_back();
  if ((!url.starts_with("http://") && !url.starts_with("https://")) ||
      url.find_first_of("@?#, ") != std::string::npos) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid strom.registry.url; expected one http[s]://HOST[:PORT][/PATH], with any login in "
        "strom.registry.credentials.path");
  }
  return std::unique_ptr<SchemaSource>(std::make_unique<RestSource>(std::move(options), std::move(http)));
}

}  // namespace strom::registry
