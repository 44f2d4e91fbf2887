// The REST catalog: the server holds the metadata and checks each commit's requirements.
#include "iceberg/metastore.h"
#include "iceberg/rest_client.h"

namespace strom::iceberg {
namespace {

std::string tables_resource(const model::TablePath& path) {
  return fmt::format("namespaces/{}/tables", lake::url_encode(path.database));
}

std::string table_resource(const model::TablePath& path) {
  return tables_resource(path) + "/" + lake::url_encode(path.table);
}

Result<MetadataPtr> metadata_of_response(const model::TablePath& path, const lake::HttpResponse& response) {
  auto body = parse_json(response.body);
  auto metadata = body.ok() ? parse_metadata(std::move((*body)["metadata"])) : body.error();
  if (!metadata.ok()) {
    return make_error(metadata.code(), "table {} in the Iceberg REST catalog: {}", path,
                      metadata.error().message);
  }
  return std::make_shared<const Metadata>(std::move(*metadata));
}

class RestMetastore final : public Metastore {
 public:
  explicit RestMetastore(std::unique_ptr<RestClient> client) : client_(std::move(client)) {}

  Result<MetadataPtr> load(const model::TablePath& path, const MetadataPtr& /*known*/) override {
    const lake::HttpResponse response = STROM_TRY(client_->send(table_resource(path)));
    if (response.status == 404)
      return make_error(ErrorCode::kTableNotExist, "table {} not found in the Iceberg REST catalog", path);
    if (response.status != 200) return client_->failure(fmt::format("load table {}", path), response);
    return metadata_of_response(path, response);
  }

  Result<bool> create(const model::TablePath& path, const NewTable& table) override {
    STROM_TRY(create_namespace(path.database));
    Json request = {{"name", path.table},
                    {"schema", schema_to_json(table.schema)},
                    {"partition-spec", {{"spec-id", 0}, {"fields", spec_to_json(table.spec)}}},
                    {"write-order", table.sort_order},
                    {"stage-create", false},
                    {"properties", table.properties}};
    request["properties"]["format-version"] = "2";
    const lake::HttpResponse response = STROM_TRY(client_->send(tables_resource(path), request));
    if (response.status == 409) return false;
    if (response.status != 200) return client_->failure(fmt::format("create table {}", path), response);
    return true;
  }

  Result<MetadataPtr> commit(const model::TablePath& path, const Metadata& base,
                             const Updates& updates) override {
    Json request = commit_request(base, updates);
    request["identifier"] = {{"namespace", Json::array({path.database})}, {"name", path.table}};
    const lake::HttpResponse response = STROM_TRY(client_->send(table_resource(path), request));
    if (response.status == 409) return MetadataPtr();
    if (response.status != 200) return client_->failure(fmt::format("commit to table {}", path), response);
    return metadata_of_response(path, response);
  }

 private:
  // Looks first, since a principal that may create tables is often not allowed to create namespaces.
  Status create_namespace(const std::string& name) {
    if (STROM_TRY(client_->send("namespaces/" + lake::url_encode(name))).status != 404) return {};
    const Json request = {{"namespace", Json::array({name})}, {"properties", Json::object()}};
    const lake::HttpResponse response = STROM_TRY(client_->send("namespaces", request));
    if (response.status == 200 || response.status == 409) return {};
    return client_->failure("create namespace " + name, response);
  }

  std::unique_ptr<RestClient> client_;
};

}  // namespace

Result<std::unique_ptr<Metastore>> open_rest_metastore(const model::Properties& options, lake::Store& store,
                                                       lake::HttpClient http) {
  auto client = STROM_TRY(RestClient::open(options, store, std::move(http)));
  return std::unique_ptr<Metastore>(std::make_unique<RestMetastore>(std::move(client)));
}

}  // namespace strom::iceberg
