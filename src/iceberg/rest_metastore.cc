// The REST catalog: the server holds the metadata and checks each commit's requirements.
#include <atomic>

#include "base/strings.h"
#include "iceberg/lineage.h"
#include "iceberg/metastore.h"
#include "iceberg/rest_client.h"
#include "iceberg/rest_options.h"
#include "iceberg/rest_store.h"
#include "iceberg/rest_traits.h"

namespace strom::iceberg {
namespace {

constexpr const char* kLoadNamespaceEndpoint = "GET /v1/{prefix}/namespaces/{namespace}";
constexpr const char* kCreateNamespaceEndpoint = "POST /v1/{prefix}/namespaces";
constexpr const char* kCreateTableEndpoint = "POST /v1/{prefix}/namespaces/{namespace}/tables";
constexpr const char* kCommitEndpoint = "POST /v1/{prefix}/namespaces/{namespace}/tables/{table}";
constexpr const char* kRegisterEndpoint = "POST /v1/{prefix}/namespaces/{namespace}/register";
constexpr const char* kCredentialsEndpoint =
    "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}/credentials";
constexpr int64_t kDelegationRetryMs = 60'000;

std::string tables_resource(const model::TablePath& path) {
  return fmt::format("namespaces/{}/tables", percent_encode(path.database));
}

std::string table_resource(const model::TablePath& path) {
  return tables_resource(path) + "/" + percent_encode(path.table);
}

template <class T>
Result<T> naming_table(const model::TablePath& path, Result<T> result) {
  if (result.ok()) return result;
  return in_context(result.error(), "table {} in the Iceberg REST catalog", path);
}

// The parser's error may quote the text, which can hold credentials.
Result<Json> table_body(const model::TablePath& path, const RestResponse& response) {
  if (auto body = parse_json(response.body); body.ok()) return body;
  return naming_table<Json>(path,
                            Error{ErrorCode::kCorruptRecord, "invalid response; expected a JSON object"});
}

// For the endpoints that a catalog without a list is assumed to have.
bool offers(const RestSettings& catalog, std::string_view endpoint) {
  return catalog.endpoints.empty() || catalog.endpoints.contains(endpoint);
}

Error not_offered(std::string_view action, std::string_view endpoint) {
  return make_error(
      ErrorCode::kInvalidConfig,
      "cannot {}: the Iceberg REST catalog does not offer {}; use a catalog that accepts writes", action,
      endpoint);
}

Json creation_request(const model::TablePath& path, const NewTable& table, const model::Properties& options) {
  StringMap properties = table.properties;
  properties.try_emplace("format-version", "2");
  Metadata traits;
  set_catalog_traits(options, traits);
  if (traits.maintained_by_catalog) properties.erase(kTrimMetadataKey);
  Json request = {{"name", path.table},
                  {"schema", schema_to_json(table.schema)},
                  {"partition-spec", {{"spec-id", 0}, {"fields", spec_to_json(table.spec)}}},
                  {"write-order", table.sort_order},
                  {"stage-create", false}};
  if (const auto location = properties.extract("location")) {
    request["location"] = location.mapped();
  } else if (const std::string* base = options.find(kBaseLocationOption)) {
    request["location"] = fmt::format("{}/{}/{}", without_final_slashes(*base), path.database, path.table);
  }
  request["properties"] = properties;
  return request;
}

// Empty if the namespace has none.
std::string namespace_location(const RestResponse& response) {
  const auto body = parse_json(response.body);
  if (!body.ok()) return "";
  const auto location = guarded("namespace", [&] {
    const Object properties(Object(*body).get("properties"));
    return properties.text(properties.find("location") != nullptr ? "location" : "locationUri");
  });
  return location.ok() ? without_final_slashes(*location) : "";
}

// A proxy returns 404 too. Only the catalog sends Iceberg's error object, or a message that names the table.
bool reports_missing_table(const model::TablePath& path, const RestResponse& response) {
  if (response.status != 404 || response.body.contains("NoSuchWarehouse")) return false;
  const auto body = parse_json(response.body);
  return response.message.contains(fmt::format("{}.{}", path.database, path.table)) ||
         (body.ok() && body->contains("error") && body->at("error").is_object());
}

// Some catalogs insist on deleting the files, and others refuse to.
Status purge_rest_table(RestClient& client, const model::TablePath& path) {
  RestResponse response =
      STROM_TRY(client.send({.resource = table_resource(path) + "?purgeRequested=true", .deletes = true}));
  if (response.status == 400 || response.status == 403)
    response = STROM_TRY(client.send({.resource = table_resource(path), .deletes = true}));
  if (response.succeeded() || reports_missing_table(path, response)) return {};
  return client.failure(fmt::format("drop table {}", path), response);
}

// A dropped table stays in its namespace, whose rights therefore suffice, and its files stay in place.
model::TablePath staged_path(const columnar::DroppedName& name) {
  return {name.path.database, fmt::format("{}__next_{}", name.path.table, name.key)};
}

class RenamedTables final : public columnar::DroppedTables {
 public:
  explicit RenamedTables(RestClient& client) : client_(client) {}

  Result<std::optional<Moved>> find(const columnar::DroppedName& name) override {
    const model::TablePath path = renamed(name);
    const RestResponse response = STROM_TRY(client_.send({table_resource(path)}));
    if (reports_missing_table(path, response)) return std::optional<Moved>();
    if (!response.succeeded()) return client_.failure(fmt::format("load table {}", path), response);
    Json body = STROM_TRY(table_body(path, response));
    const Metadata metadata = STROM_TRY(naming_table(path, parse_metadata(std::move(body["metadata"]))));
    return std::optional(Moved{without_final_slashes(metadata.location)});
  }

  Status move_away(const columnar::DroppedName& name) override { return rename(name.path, renamed(name)); }
  Status move_back(const columnar::DroppedName& name) override { return rename(renamed(name), name.path); }
  Status purge(const columnar::DroppedName& name) override {
    return purge_rest_table(client_, renamed(name));
  }

  Status publish(const columnar::DroppedName& name) override {
    const RestResponse response = STROM_TRY(send_rename(staged_path(name), name.path));
    if (response.succeeded() || reports_missing_table(staged_path(name), response)) return {};
    return client_.failure(fmt::format("rename table {} to {}", staged_path(name), name.path), response);
  }

  // Neither table exists, so a catalog that can rename says just that.
  Status check_can_move(const columnar::DroppedName& name) override {
    const RestResponse response = STROM_TRY(send_rename(staged_path(name), renamed(name)));
    if (reports_missing_table(staged_path(name), response)) return {};
    return Error{ErrorCode::kUnsupportedVersion, client_.failure("rename a table", response).message};
  }

 private:
  static model::TablePath renamed(const columnar::DroppedName& name) {
    return {name.path.database, fmt::format("{}__dropped_{}", name.path.table, name.key)};
  }

  Result<RestResponse> send_rename(const model::TablePath& from, const model::TablePath& to) {
    const auto identifier = [](const model::TablePath& path) {
      return Json{{"namespace", Json::array({path.database})}, {"name", path.table}};
    };
    const Json request = {{"source", identifier(from)}, {"destination", identifier(to)}};
    return client_.send({"tables/rename", json::print(request)});
  }

  Status rename(const model::TablePath& from, const model::TablePath& to) {
    const RestResponse response = STROM_TRY(send_rename(from, to));
    if (response.succeeded()) return {};
    return client_.failure(fmt::format("rename table {} to {}", from, to), response);
  }

  RestClient& client_;
};

// A staged table is an ordinary one with another name.
class StagedMetastore final : public Metastore {
 public:
  StagedMetastore(Metastore& catalog, std::string key) : catalog_(catalog), key_(std::move(key)) {}

  lake::Store* store_of(const model::TablePath& path) override { return catalog_.store_of(name_of(path)); }
  Result<MetadataPtr> load(const model::TablePath& path, const MetadataPtr& known) override {
    return catalog_.load(name_of(path), known);
  }
  Result<bool> create(const model::TablePath& path, const NewTable& table) override {
    return catalog_.create(name_of(path), table);
  }
  Status purge(const model::TablePath& path, const Metadata& current) override {
    return catalog_.purge(name_of(path), current);
  }
  std::unique_ptr<columnar::DroppedTables> dropped_tables() override { return catalog_.dropped_tables(); }
  std::unique_ptr<Metastore> staged(const std::string& key) override { return catalog_.staged(key); }
  Result<MetadataPtr> commit(const model::TablePath& path, const Metadata& base,
                             const Updates& updates) override {
    return catalog_.commit(name_of(path), base, updates);
  }
  Status replace(const model::TablePath& path, const Metadata& base, const Json& document) override {
    return catalog_.replace(name_of(path), base, document);
  }

 private:
  model::TablePath name_of(const model::TablePath& path) const { return staged_path({path, key_}); }

  Metastore& catalog_;
  const std::string key_;
};

class RestMetastore final : public Metastore {
 public:
  RestMetastore(const model::Properties& options, lake::Store& store, std::shared_ptr<lake::Cloud> cloud,
                webclient::HttpClient http)
      : store_(store),
        uses_own_store_(declines_delegation(options)),
        cloud_(std::move(cloud)),
        client_(options, store, *cloud_, std::move(http)) {}

  lake::Store* store_of(const model::TablePath& path) override { return &session_of(path).store; }

  Result<MetadataPtr> load(const model::TablePath& path, const MetadataPtr& /*known*/) override {
    const RestSettingsPtr catalog = STROM_TRY(client_.settings());
    return metadata_of(path, *catalog, STROM_TRY(load_table(path, *catalog)));
  }

  Result<bool> create(const model::TablePath& path, const NewTable& table) override {
    const RestSettingsPtr catalog = STROM_TRY(client_.settings());
    const std::string action = fmt::format("create table {}", path);
    if (!offers(*catalog, kCreateTableEndpoint))
      return unless_it_exists(path, not_offered(action, kCreateTableEndpoint));
    const std::string parent = STROM_TRY(create_namespace(path.database, *catalog));
    Json request = creation_request(path, table, catalog->options);
    RestResponse response = STROM_TRY(client_.send({tables_resource(path), json::print(request)}));
    const auto is_about_location = [&] {
      return response.status == 400 && to_lower(response.message).contains("location");
    };
    // Glue derives no location from that of the database.
    if (is_about_location() && !request.contains("location") && !parent.empty()) {
      request["location"] = fmt::format("{}/{}", parent, path.table);
      response = STROM_TRY(client_.send({tables_resource(path), json::print(request)}));
    }
    if (response.succeeded() || response.status == 409) return response.succeeded();
    Error error = client_.failure(action, response);
    if (is_about_location()) error.message += fmt::format("; check datalake.iceberg.{}", kBaseLocationOption);
    return unless_it_exists(path, std::move(error));
  }

  Status purge(const model::TablePath& path, const Metadata& /*current*/) override {
    return purge_rest_table(client_, path);
  }

  std::unique_ptr<columnar::DroppedTables> dropped_tables() override {
    return std::make_unique<RenamedTables>(client_);
  }

  std::unique_ptr<Metastore> staged(const std::string& key) override {
    return std::make_unique<StagedMetastore>(*this, key);
  }

  Result<MetadataPtr> commit(const model::TablePath& path, const Metadata& base,
                             const Updates& updates) override {
    const RestSettingsPtr catalog = STROM_TRY(client_.settings());
    const std::string action = fmt::format("commit to table {}", path);
    if (!offers(*catalog, kCommitEndpoint)) return not_offered(action, kCommitEndpoint);
    Json body = commit_request(base, with_previous_commit(base, updates));
    body["identifier"] = {{"namespace", Json::array({path.database})}, {"name", path.table}};
    const TableStore& store = session_of(path).store;
    RestRequest request{table_resource(path), json::print(body), store.table_config()};
    RestResponse response = STROM_TRY(client_.send(request));
    if (response.is_unauthenticated() && !request.options.empty()) {
      STROM_TRY(load_table(path, *catalog));
      request.options = store.table_config();
      response = STROM_TRY(client_.send(request));
    }
    if (response.status == 409) return MetadataPtr();
    if (!response.succeeded()) return client_.failure(action, response);
    return metadata_of(path, *catalog, STROM_TRY(table_body(path, response)));
  }

  // A commit cannot set field IDs or sequence numbers, so the catalog registers a metadata file instead.
  Status replace(const model::TablePath& path, const Metadata& base, const Json& document) override {
    STROM_TRY(parse_metadata(document));
    const RestSettingsPtr catalog = STROM_TRY(client_.settings());
    const std::string action = fmt::format("register table {}", path);
    if (!offers(*catalog, kRegisterEndpoint)) return not_offered(action, kRegisterEndpoint);
    const std::string file = fmt::format("{}/metadata/00001-{}.metadata.json", base.location, store_.uuid());
    const std::string content = json::print(document);
    STROM_TRY(session_of(path).store.write(file, {content.begin(), content.end()}));
    const std::string resource = fmt::format("namespaces/{}/register", percent_encode(path.database));
    Json request = {{"name", path.table}, {"metadata-location", file}, {"overwrite", true}};
    RestResponse response = STROM_TRY(client_.send({resource, json::print(request)}));
    // Older catalogs ignore or reject `overwrite`.
    if (response.status == 409 || response.status == 400 || response.status == 406 ||
        response.status == 422) {
      response = STROM_TRY(
          client_.send({.resource = table_resource(path) + "?purgeRequested=false", .deletes = true}));
      if (!response.succeeded() && response.status != 404) return client_.failure(action, response);
      request.erase("overwrite");
      response = STROM_TRY(client_.send({resource, json::print(request)}));
    }
    return response.succeeded() ? Status() : client_.failure(action, response);
  }

 private:
  struct Session {
    Session(RestMetastore& owner, const model::TablePath& path)
        : store(owner.store_, *owner.cloud_, [&owner, path] { return owner.renew_credentials(path); }) {}

    TableStore store;
    std::atomic<int64_t> next_delegation_ms = 0;
  };

  Session& session_of(const model::TablePath& path) {
    const std::scoped_lock lock(mutex_);
    return sessions_.try_emplace(table_resource(path), *this, path).first->second;
  }

  // A catalog that cannot vend credentials, or not to this principal, may refuse the whole request.
  Result<RestResponse> request_table(const model::TablePath& path, const RestSettings& catalog) {
    Session& session = session_of(path);
    if (uses_own_store_ || delegation_header(catalog.options) != nullptr ||
        store_.now_ms() < session.next_delegation_ms)
      return client_.send({table_resource(path)});
    RestResponse response = STROM_TRY(client_.send(
        {.resource = table_resource(path), .options = {{kDelegationOption, "vended-credentials"}}}));
    if (response.status != 400 && response.status != 403 && response.status != 422) return response;
    response = STROM_TRY(client_.send({table_resource(path)}));
    if (response.succeeded()) session.next_delegation_ms = store_.now_ms() + kDelegationRetryMs;
    return response;
  }

  // Returns the body, and passes its settings and credentials to the table's store.
  Result<Json> load_table(const model::TablePath& path, const RestSettings& catalog) {
    const RestResponse response = STROM_TRY(request_table(path, catalog));
    // A warehouse that was recreated may have another prefix.
    if (response.status / 100 == 4 && response.status != 429) client_.forget_settings();
    if (reports_missing_table(path, response))
      return make_error(ErrorCode::kTableNotExist, "table {} not found in the Iceberg REST catalog", path);
    if (!response.succeeded()) return client_.failure(fmt::format("load table {}", path), response);
    Json body = STROM_TRY(table_body(path, response));
    TableAccess access = STROM_TRY(naming_table(path, parse_table_access(body)));
    if (uses_own_store_) access = {without_store_options(access.config), {}};
    if (to_lower(setting_or(overlay(catalog.options, access.config), "scan-planning-mode")) == "server") {
      return naming_table<Json>(path, Error{ErrorCode::kInvalidConfig,
                                            "it requires server-side scan planning, which is not supported; "
                                            "grant this principal access to all rows and columns"});
    }
    const bool vends_separately = access.config.contains(kRefreshEndpointOption) &&
                                  access.credentials.empty() && !has_store_keys(access.config);
    if (!vends_separately || !STROM_TRY(load_credentials(path, catalog, access.config)))
      session_of(path).store.grant(catalog.options, access);
    return body;
  }

  // Returns whether the table's store has new credentials. An outage is an error, and a refusal is not.
  Result<bool> load_credentials(const model::TablePath& path, const RestSettings& catalog,
                                model::Properties config) {
    const auto response =
        client_.send({.resource = table_resource(path) + "/credentials", .options = config});
    if (!response.ok()) return response.error();
    if (!response->succeeded()) {
      Error error = client_.failure(fmt::format("vend credentials for table {}", path), *response);
      if (is_transient(error)) return error;
      return false;
    }
    const auto body = parse_json(response->body);
    auto access = body.ok() ? parse_table_access(*body) : body.error();
    if (!access.ok() || access->credentials.empty()) return false;
    // The keys in `config` serve the paths that no prefix covers, and expire too.
    if (has_store_keys(config)) config = overlay(config, access->credentials.begin()->second);
    access->config = std::move(config);
    session_of(path).store.grant(catalog.options, *access);
    return true;
  }

  Status renew_credentials(const model::TablePath& path) {
    const RestSettingsPtr catalog = STROM_TRY(client_.settings());
    const model::Properties config = session_of(path).store.table_config();
    const bool has_endpoint =
        catalog->endpoints.contains(kCredentialsEndpoint) || config.contains(kRefreshEndpointOption);
    if (!has_endpoint || !STROM_TRY(load_credentials(path, *catalog, config)))
      STROM_TRY(load_table(path, *catalog));
    return {};
  }

  Result<MetadataPtr> metadata_of(const model::TablePath& path, const RestSettings& catalog, Json body) {
    Metadata metadata = STROM_TRY(naming_table(path, parse_metadata(std::move(body["metadata"]))));
    set_catalog_traits(catalog.options, metadata);
    restore_hidden_commits(session_of(path).store, metadata);
    return std::make_shared<const Metadata>(std::move(metadata));
  }

  // An administrator may have created the table for a principal that may not, or the response was lost.
  Result<bool> unless_it_exists(const model::TablePath& path, Error error) {
    const auto response = client_.send({table_resource(path)});
    if (response.ok() && response->succeeded()) return false;
    return error;
  }

  // Returns the location of an existing namespace. It looks first, since a principal that may create tables
  // is often not allowed to create namespaces.
  Result<std::string> create_namespace(const std::string& name, const RestSettings& catalog) {
    const bool can_look = offers(catalog, kLoadNamespaceEndpoint);
    if (can_look) {
      const RestResponse found = STROM_TRY(client_.send({"namespaces/" + percent_encode(name)}));
      if (found.status != 404) return namespace_location(found);
    }
    if (!offers(catalog, kCreateNamespaceEndpoint)) return std::string();
    const Json request = {{"namespace", Json::array({name})}, {"properties", Json::object()}};
    const RestResponse response = STROM_TRY(client_.send({"namespaces", json::print(request)}));
    if (response.succeeded() || response.status == 409 || !can_look) return std::string();
    return client_.failure("create namespace " + name, response);
  }

  lake::Store& store_;
  const bool uses_own_store_;
  const std::shared_ptr<lake::Cloud> cloud_;
  RestClient client_;
  std::mutex mutex_;
  std::map<std::string, Session> sessions_;  // never erased, since open tables refer to their stores
};

}  // namespace

Result<std::unique_ptr<Metastore>> open_rest_metastore(const model::Properties& options, lake::Store& store,
                                                       std::shared_ptr<lake::Cloud> cloud,
                                                       webclient::HttpClient http) {
  STROM_TRY(check_rest_options(options));
  STROM_CHECK(cloud != nullptr, "a REST catalog needs a cloud");
  return std::unique_ptr<Metastore>(
      std::make_unique<RestMetastore>(options, store, std::move(cloud), std::move(http)));
}

}  // namespace strom::iceberg
