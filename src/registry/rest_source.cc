#include "registry/rest_source.h"

#include "base/display_text.h"
#include "base/strings.h"
#include "model/schema_registry.h"
#include "registry/references.h"
#include "registry/rest_client.h"

namespace strom::registry {

namespace {

class RestSource final : public SchemaSource {
 public:
  explicit RestSource(RestClient client) : client_(std::move(client)) {}

  Result<std::optional<SchemaText>> find(int32_t id) override {
    auto found = fetch(id);
    if (found.ok()) return found;
    return in_context(found.error(), "failed to get schema {} from the registry at {}", id, client_.url());
  }

  Result<std::optional<int32_t>> latest_id(const std::string& subject) override {
    const auto version = client_.get(fmt::format("/subjects/{}/versions/latest", percent_encode(subject)),
                                     model::RegistryCode::kSubjectNotFound);
    if (version.code() == ErrorCode::kSchemaNotExist) return std::optional<int32_t>();
    if (version.ok()) return std::optional(count_member(*version, "id"));
    return in_context(version.error(), "failed to get subject '{}' from the registry at {}", excerpt(subject),
                      client_.url());
  }

 private:
  Result<std::optional<SchemaText>> fetch(int32_t id) {
    if (id < 0) return std::optional<SchemaText>();
    auto document = client_.get(fmt::format("/schemas/ids/{}", id));
    if (document.code() == ErrorCode::kSchemaNotExist) return std::optional<SchemaText>();
    if (!document.ok()) return document.error();
    if (model::has_decoding_rules(json::print(member(*document, "ruleSet"))))
      return invalid_schema("{}", model::kDecodingRulesProblem);
    const FetchReference fetch_version = [this](const Json& reference) {
      return client_.get(fmt::format("/subjects/{}/versions/{}?deleted=true",
                                     percent_encode(text_member(reference, "subject")),
                                     count_member(reference, "version")));
    };
    return std::optional(STROM_TRY(resolve_references(*document, fetch_version)));
  }

  const RestClient client_;
};

}  // namespace

Result<std::unique_ptr<SchemaSource>> open_rest_source(SchemaSourceOptions options,
                                                       webclient::HttpClient http) {
  RestClient client = STROM_TRY(RestClient::open(std::move(options), std::move(http)));
  return std::unique_ptr<SchemaSource>(std::make_unique<RestSource>(std::move(client)));
}

}  // namespace strom::registry
