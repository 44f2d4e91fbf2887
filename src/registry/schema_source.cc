#include "registry/schema_source.h"

#include "async/run_blocking.h"
#include "client/call.h"
#include "model/schema_registry.h"
#include "registry/references.h"
#include "registry/rest_source.h"
#include "rpc/proto/registry.pb.h"

namespace strom::registry {

namespace {

Json documents_of(const proto::ReadRegistryResponse& response) {
  Json documents;
  for (const proto::PbRegistrySchema& schema : response.schemas()) {
    Json& document = documents[std::to_string(schema.id())];
    document["schemaType"] = schema.type();
    document["schema"] = schema.serialized().empty() ? schema.text() : schema.serialized();
    for (const proto::PbSchemaReference& reference : schema.references())
      document["references"].push_back(
          {{"name", reference.name()}, {"id", static_cast<uint32_t>(reference.id())}});
  }
  return documents;
}

class BuiltinSource final : public SchemaSource {
 public:
  explicit BuiltinSource(client::Connection& connection) : connection_(connection) {}

  Result<std::optional<SchemaText>> find(int32_t id) override {
    proto::ReadRegistryRequest request;
    request.add_ids(id);
    const auto response = read(request);
    if (!response.ok()) {
      return in_context(response.error(), "failed to get schema {} from the built-in registry", id);
    }
    if (response->schemas().empty()) return std::optional<SchemaText>();
    for (const proto::PbRegistrySchema& schema : response->schemas()) {
      if (schema.id() == id && model::has_decoding_rules(schema.rule_set()))
        return invalid_schema("failed to use schema {}: {}", id, model::kDecodingRulesProblem);
    }
    const Json documents = documents_of(*response);
    return std::optional(STROM_TRY(resolve_by_id(member(documents, std::to_string(id)), documents)));
  }

  Result<std::optional<int32_t>> latest_id(const std::string& subject) override {
    proto::ReadRegistryRequest request;
    request.set_subject(subject);
    const auto response = STROM_TRY(read(request));
    std::optional<int32_t> id;
    for (const proto::PbSubjectVersion& version : response.subject().versions()) {
      if (!version.deleted()) id = version.id();
    }
    return id;
  }

 private:
  Result<proto::ReadRegistryResponse> read(const proto::ReadRegistryRequest& request) {
    return async::run_blocking(connection_.loop(), [&] {
      return client::ask_any<rpc::ApiKey::kReadRegistry>(
          connection_, request, async::Deadline::after(connection_.loop(), kSourceTimeout));
    });
  }

  client::Connection& connection_;
};

}  // namespace

Result<std::unique_ptr<SchemaSource>> open_external_source(SchemaSourceOptions options) {
  return open_rest_source(std::move(options), webclient::make_http_client());
}

Result<std::unique_ptr<SchemaSource>> open_schema_source(SchemaSourceOptions options,
                                                         client::Connection& connection) {
  if (!options.url.empty()) return open_external_source(std::move(options));
  return std::unique_ptr<SchemaSource>(std::make_unique<BuiltinSource>(connection));
}

}  // namespace strom::registry
