// One table of the catalog: its metadata and the credentials for its files.
#include "admin/lake_engines.h"
#include "auth/access_control.h"
#include "base/display_text.h"
#include "catalog/storage_access.h"
#include "client/lake_record.h"
#include "http/iceberg/handlers.h"
#include "json/json.h"
#include "model/json.h"

namespace strom::http::iceberg {

using async::Task;

namespace {

struct OpenTable {
  model::TablePath path;
  catalog::TableSite site;
  catalog::LoadedTable loaded;
  std::shared_ptr<fs::FileSystem> files;
};

Task<Result<model::TableInfo>> readable_table(ApiCall& call) {
  const Request& request = call.request;
  const model::TablePath path{request.path_parameters.at("namespace"), request.path_parameters.at("table")};
  // Spark first looks for a metadata table such as `db.t.files` under that name, and needs this error.
  if (!path.validate().ok())
    co_return make_error(ErrorCode::kTableNotExist, "table '{}' not found", excerpt(path.to_string()));
  if (request.user != nullptr) {
    STROM_CO_TRY(call.host.access.authorize(*request.user, auth::Operation::kRead,
                                            auth::Resource::table(path), "/iceberg"));
  }
  model::TableInfo table = STROM_CO_TRY(co_await call.table(path));
  const Status served = admin::check_in_catalog(table);
  if (served.ok()) co_return table;
  // Engines replace the message of a 404 with their own, so only the existence check gets that status.
  co_return Error{request.method == "HEAD" ? ErrorCode::kTableNotExist : served.code(),
                  served.error().message};
}

// Asks only this process, so that it needs neither a coordinator nor a tablet server.
Task<Result<model::LakeRecord>> read_record(ApiCall& call, const model::TableInfo& table) {
  proto::LakeRecordRequest request;
  client::set_path(request.mutable_table_path(), table.path);
  const auto found =
      STROM_CO_TRY(co_await call.session.call<rpc::ApiKey::kLakeRecord>(std::move(request), call.deadline));
  co_return client::lake_record_of(table, found);
}

Task<Result<OpenTable>> open_table(ApiCall& call, const Context& context, catalog::Snapshots snapshots) {
  const model::TableInfo table = STROM_CO_TRY(co_await readable_table(call));
  const Options options = STROM_CO_TRY(co_await call.host.current_options(context.loop));
  catalog::TableSite site = STROM_CO_TRY(call.host.iceberg_site(options, table));
  auto loaded = co_await context.warehouse.load(
      site, snapshots, [&] { return read_record(call, table); }, call.deadline);
  if (!loaded.ok()) co_return in_context(loaded.error(), "failed to load {} from the warehouse", table.path);
  auto files = STROM_CO_TRY(co_await context.warehouse.files(site));
  co_return OpenTable{table.path, std::move(site), *std::move(loaded), std::move(files)};
}

// Returns the member `storage-credentials`. Fails with kSecurityToken unless a retry may help.
Task<Result<Json>> storage_credentials(ApiCall& call, const OpenTable& table) {
  const auth::Session user = call.request.user != nullptr ? *call.request.user : auth::Session();
  const auto keys = co_await catalog::vend_credentials(call.session.loop(), *table.files, table.site,
                                                       table.loaded.metadata, user.principal_name);
  call.host.report_sts(catalog::sts_status(*table.files), call.session.loop().now());
  if (!keys.ok()) {
    co_return make_error(fs::is_transient(keys.error()) ? keys.code() : ErrorCode::kSecurityToken,
                         "no S3 credentials for {}: {}", table.path, keys.error().message);
  }
  Json list = Json::array();
  if (keys->empty()) co_return list;
  Json config = model::json_of(catalog::store_address(*table.files, table.site));
  config.update(model::json_of(*keys));
  list.push_back({{"prefix", table.loaded.metadata.location}, {"config", std::move(config)}});
  co_return list;
}

bool header_lists(const Request& request, std::string_view name, std::string_view item) {
  return std::ranges::any_of(request.headers, [&](const auto& header) {
    return header.first == name && std::ranges::count(split(header.second, ','), item) > 0;
  });
}

// The tag covers the credentials too, so that a 304 never leaves a client with expired ones.
Response table_response(const Request& request, const Json& envelope,
                        const catalog::TableMetadata& metadata) {
  Response response = json_response(envelope);
  const std::string tag = fmt::format(
      "\"{}\"", auth::to_base64(auth::digest(auth::Hash::kSha256, metadata.digest + response.body)));
  response.headers.emplace_back("ETag", tag);
  for (const std::string& match : {tag, "W/" + tag, std::string("*")}) {
    if (header_lists(request, "if-none-match", match)) return {.status = 304, .headers = response.headers};
  }
  response.body.erase(response.body.rfind('}')).append(",\"metadata\":").append(metadata.json).append("}\n");
  return response;
}

}  // namespace

Reply load_table(ApiCall& call, const Context& context) {
  if (call.request.method == "HEAD") {
    STROM_CO_TRY(co_await readable_table(call));
    co_return Response{.status = 204};
  }
  using enum catalog::Snapshots;
  const bool all = STROM_CO_TRY(call.choice("snapshots", {"all", "refs"})) == "all";
  const OpenTable table = STROM_CO_TRY(co_await open_table(call, context, all ? kAll : kReferenced));
  Json envelope{{"metadata-location", table.loaded.file},
                {"config", model::json_of(catalog::store_address(*table.files, table.site))}};
  if (header_lists(call.request, "x-iceberg-access-delegation", "vended-credentials")) {
    const auto vended = co_await storage_credentials(call, table);
    if (vended.code() == ErrorCode::kSecurityToken) {
      // The engine may have credentials of its own.
      envelope["config"]["strom.vending-error"] = vended.error().message;
    } else if (!vended.ok()) {
      co_return vended.error();
    } else if (!vended->empty()) {
      // ClickHouse and older libraries look only in `config`.
      envelope["config"] = vended->front().at("config");
      envelope["config"]["client.refresh-credentials-endpoint"] =
          fmt::format("v1/namespaces/{}/tables/{}/credentials", table.path.database, table.path.table);
      envelope["storage-credentials"] = *vended;
    }
  }
  co_return table_response(call.request, envelope, table.loaded.metadata);
}

Reply load_credentials(ApiCall& call, const Context& context) {
  const OpenTable table = STROM_CO_TRY(co_await open_table(call, context, catalog::Snapshots::kReferenced));
  Json vended = STROM_CO_TRY(co_await storage_credentials(call, table));
  co_return json_response({{"storage-credentials", std::move(vended)}});
}

// Engines send a report after each scan. It is accepted and discarded.
Reply report_metrics(ApiCall& call, const Context&) {
  STROM_CO_TRY(co_await readable_table(call));
  if (json::parse(call.request.body).ok()) co_return Response{.status = 204};
  co_return Error{ErrorCode::kInvalidConfig, "invalid metrics report; expected JSON"};
}

}  // namespace strom::http::iceberg
