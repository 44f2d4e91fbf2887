#include "server/access/lake_tokens.h"

#include "auth/access_control.h"
#include "base/object_stores.h"
#include "catalog/storage_access.h"
#include "catalog/warehouse.h"
#include "model/store_settings.h"
#include "objectstore/s3_file_system.h"
#include "server/access/client_tokens.h"
#include "server/access/owned_lakes.h"
#include "server/metadata/dynamic_options.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

namespace {

struct LakeStoreSettings {
  model::Properties all;
  bool has_own = false;
};

async::Task<Result<LakeStoreSettings>> lake_store_settings(const Services& services,
                                                           model::LakeFormat format) {
  const ServerFacts& facts = services.facts();
  co_return co_await services.home([&facts, format](Home& home) -> Result<LakeStoreSettings> {
    const coordinator::LakeConfig lake(home.options->current(), facts.remote_data_dir, facts.standalone);
    return LakeStoreSettings{model::store_settings(lake.child_options(), format),
                             !model::own_store_settings(lake.catalog(format)).empty()};
  });
}

}  // namespace

async::Task<Result<fs::AccessToken>> LakeTokens::issue(rpc::Session session, model::TablePath path) {
  const ServerFacts& facts = services_.facts();
  if (facts.access->authorizes()) {
    STROM_CO_TRY(facts.access->authorize(session, auth::Operation::kRead, auth::Resource::table(path),
                                         rpc::api_name(rpc::ApiKey::kGetFileSystemSecurityToken)));
  }
  ReadableData data;
  data.tables.push_back(
      STROM_CO_TRY(co_await services_.home([path](Home& home) { return read_table(home.metastore, path); })));
  const StorageLayout layout = STROM_CO_TRY(co_await storage_layout(services_));
  const OwnedLakes lakes = STROM_CO_TRY(co_await owned_lakes(services_, data, layout));
  const model::TableInfo& table = *data.tables.front();
  const std::optional<model::LakeFormat> format = table.options.lake_format;
  fs::TokenScope scope{session.principal_name, {}, lakes.granted};
  const std::string directory = layout.lake_directory(path, table.properties);
  if (lakes.granted.empty() && table.options.lake_enabled && !directory.empty())
    scope =
        catalog::empty_lake_scope(session.principal_name, directory, format == model::LakeFormat::kPaimon);
  if (!format || scope.listable.empty() || !is_object_uri(scope.listable.front())) {
    co_return make_error(ErrorCode::kSecurityToken,
                         "table {} has no lake directory of its own in an object store", path);
  }
  LakeStoreSettings store = STROM_CO_TRY(co_await lake_store_settings(services_, *format));
  std::shared_ptr<fs::FileSystem> own;
  if (store.has_own || facts.s3 == nullptr ||
      store_kind_of(scope.listable.front()) != facts.s3->config().kind) {
    if (own_store_ == nullptr)
      own_store_ = std::make_shared<catalog::Warehouse>(services_.runtime(), services_.loop());
    const catalog::TableSite site{scope.listable.front(), true, std::move(store.all)};
    own = STROM_CO_TRY(co_await own_store_->files(site));
  }
  fs::FileSystem& files = own != nullptr ? *own : *facts.remote;
  if (store_kind_of(scope.listable.front()) == StoreKind::kAzure) {
    if (facts.access->authorizes()) {
      co_return make_error(ErrorCode::kSecurityToken, "Azure's tokens cannot be restricted to table {}",
                           path);
    }
    auto token = co_await files.access_token(services_.loop(), scope.listable);
    if (!token.ok()) co_return Error{ErrorCode::kSecurityToken, token.error().message};
    co_return token;
  }
  if (!files.can_scope(scope)) {
    // A session that may read everything gets a token without a policy there.
    if (own == nullptr) co_return co_await client_token(services_, std::move(session));
    co_return make_error(ErrorCode::kSecurityToken,
                         "no token can be restricted to table {}: strom.s3.session-policies is false, or its "
                         "path is too long for a session policy",
                         path);
  }
  auto token = co_await files.scoped_token(services_.loop(), scope);
  if (!token.ok()) co_return Error{ErrorCode::kSecurityToken, token.error().message};
  co_return token;
}

}  // namespace strom::server
