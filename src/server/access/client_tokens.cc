#include "server/access/client_tokens.h"

#include "auth/access_control.h"
#include "s3/address.h"
#include "server/access/token_scope.h"
#include "server/metadata/dynamic_options.h"
#include "server/metadata/metadata_reader.h"
#include "server/storage/remote_storage.h"

namespace strom::server {

using async::Task;

namespace {

// Far more than a session policy holds. It bounds the metadata reads of one request.
constexpr size_t kMaxScopedGrants = 256;

Task<Result<StorageLayout>> storage_layout(const Services& services) {
  const ServerFacts& facts = services.facts();
  std::vector<std::string> roots = STROM_CO_TRY(co_await listed_remote_roots(services));
  roots.push_back(facts.remote_data_dir);
  co_return co_await services.home([&facts, roots = std::move(roots)](Home& home) -> Result<StorageLayout> {
    return StorageLayout::of(roots, {home.options->current(), facts.remote_data_dir, facts.standalone});
  });
}

// From the metadata store, which has a table as soon as it is created.
Task<Result<ReadableData>> read_granted(metastore::Metastore& store, auth::Grants grants) {
  ReadableData data{.everything = grants.all, .databases = std::move(grants.databases)};
  for (const model::TablePath& path : grants.tables) {
    if (grants.all || !path.validate().ok()) continue;
    auto table = co_await read_table(store, path);
    if (table.code() != ErrorCode::kTableNotExist) data.tables.push_back(STROM_CO_TRY(std::move(table)));
  }
  co_return data;
}

bool has_too_many(const auth::Grants& grants) {
  return !grants.all && grants.databases.size() + grants.tables.size() > kMaxScopedGrants;
}

Error cannot_scope(const rpc::Session& session) {
  return make_error(
      ErrorCode::kAuthorization,
      "no S3 token can be restricted to the tables of {}: they exceed the size limit of a session "
      "policy, or strom.s3.session-policies is false; grant READ on whole databases or on the cluster",
      session.principal());
}

// Remote logs are the first thing to leave out, because the server can read them for the client.
Task<Result<fs::TokenScope>> scope_of(const Services& services, rpc::Session session, StorageLayout layout) {
  const ServerFacts& facts = services.facts();
  auth::Grants grants = facts.access->grants(session, auth::Operation::kRead);
  if (!grants.all && grants.databases.empty() && grants.tables.empty()) {
    STROM_CO_TRY(facts.access->authorize(session, auth::Operation::kRead, auth::Resource::cluster(),
                                         rpc::api_name(rpc::ApiKey::kGetFileSystemSecurityToken)));
  }
  if (has_too_many(grants)) co_return cannot_scope(session);
  const ReadableData data = STROM_CO_TRY(co_await services.home(
      [grants = std::move(grants)](Home& home) { return read_granted(home.metastore, grants); }));
  fs::TokenScope scope = token_scope(data, layout, RemoteLogs::kIncluded);
  if (data.everything || facts.remote->can_scope(scope)) co_return scope;
  scope = token_scope(data, layout, RemoteLogs::kExcluded);
  if (facts.remote->can_scope(scope) && !(scope.readable.empty() && scope.listable.empty())) co_return scope;
  co_return cannot_scope(session);
}

}  // namespace

Task<Result<fs::AccessToken>> client_token(const Services& services, rpc::Session session) {
  fs::FileSystem& files = *services.facts().remote;
  Result<fs::AccessToken> token = fs::AccessToken();
  if (services.facts().access->authorizes()) {
    StorageLayout layout = STROM_CO_TRY(co_await storage_layout(services));
    if (std::ranges::none_of(layout.roots, s3::is_s3_uri)) co_return token;
    fs::TokenScope scope = STROM_CO_TRY(co_await scope_of(services, session, std::move(layout)));
    scope.principal = session.principal_name;
    token = co_await files.scoped_token(services.loop(), std::move(scope));
  } else {
    auto roots = STROM_CO_TRY(co_await listed_remote_roots(services));
    token = co_await files.access_token(services.loop(), std::move(roots));
  }
  if (!token.ok()) co_return Error{ErrorCode::kSecurityToken, token.error().message};
  co_return token;
}

Task<bool> token_covers_remote_logs(const Services& services, rpc::Session session) {
  auth::Grants grants = services.facts().access->grants(session, auth::Operation::kRead);
  if (grants.all) co_return true;
  if (has_too_many(grants)) co_return false;
  ReadableData data{.databases = std::move(grants.databases)};
  for (const model::TablePath& path : grants.tables) {
    if (const MetadataCache::Table* table = services.metadata().find(path))
      data.tables.push_back(table->info);
  }
  const auto layout = co_await storage_layout(services);
  co_return layout.ok() &&
      services.facts().remote->can_scope(token_scope(data, *layout, RemoteLogs::kIncluded));
}

}  // namespace strom::server
