#include "server/access/client_tokens.h"

#include "auth/access_control.h"
#include "backup_copy/vault.h"
#include "base/object_stores.h"
#include "objectstore/s3_file_system.h"
#include "server/access/owned_lakes.h"
#include "server/metadata/dynamic_options.h"
#include "server/metadata/metadata_reader.h"
#include "server/storage/remote_storage.h"

namespace strom::server {

using async::Task;

namespace {

// Far more than a session policy holds. It bounds the metadata reads of one request.
constexpr size_t kMaxScopedGrants = 256;
// These are the six scopes of scope_of(), and none.
constexpr int kScopeChoices = 7;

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

// The list of dropped tables gives way first. Itemized lakes follow, because a client can get a token for
// each, and then remote logs, because the server can read them for the client.
Task<Result<fs::TokenScope>> scope_of(const Services& services, rpc::Session session, StorageLayout layout) {
  const ServerFacts& facts = services.facts();
  auth::Grants grants = facts.access->grants(session, auth::Operation::kRead);
  if (!grants.all && grants.databases.empty() && grants.tables.empty()) {
    STROM_CO_TRY(facts.access->authorize(session, auth::Operation::kRead, auth::Resource::cluster(),
                                         rpc::api_name(rpc::ApiKey::kGetFileSystemSecurityToken)));
  }
  if (has_too_many(grants)) co_return cannot_scope(session);
  ReadableData data = STROM_CO_TRY(co_await services.home(
      [grants = std::move(grants)](Home& home) { return read_granted(home.metastore, grants); }));
  const OwnedLakes lakes = STROM_CO_TRY(co_await owned_lakes(services, data, layout));
  using enum RemoteLogs;
  for (const auto& [logs, itemizes] : {std::pair(kIncluded, true), {kIncluded, false}, {kExcluded, false}}) {
    data.lakes = lakes.granted;
    if (itemizes) std::ranges::copy(lakes.itemized, std::back_inserter(data.lakes));
    for (const bool lists_dropped : {true, false}) {
      data.dropped = lists_dropped ? lakes.dropped : std::nullopt;
      fs::TokenScope scope = token_scope(data, layout, logs);
      const bool is_useless = logs == kExcluded && scope.readable.empty() && scope.listable.empty();
      if (data.everything || (!is_useless && facts.remote->can_scope(scope))) co_return scope;
    }
  }
  co_return cannot_scope(session);
}

Task<bool> reads_through_without_tokens(const Services& services) {
  const auto automatic = co_await services.home([](Home& home) -> Result<bool> {
    return home.options == nullptr || home.options->current().get(option::kRemoteReadThrough) == "auto";
  });
  co_return !automatic.ok() || *automatic;
}

}  // namespace

Task<Result<StorageLayout>> storage_layout(const Services& services) {
  const ServerFacts& facts = services.facts();
  std::vector<std::string> roots = STROM_CO_TRY(co_await listed_remote_roots(services));
  roots.push_back(facts.remote_data_dir);
  co_return co_await services.home([&facts, roots = std::move(roots)](Home& home) -> Result<StorageLayout> {
    StorageLayout layout =
        StorageLayout::of(roots, {home.options->current(), facts.remote_data_dir, facts.standalone});
    // Startup has checked this, but directories and warehouses are dynamic options.
    if (layout.covers(facts.backup_dir)) {
      return make_error(
          ErrorCode::kSecurityToken,
          "no S3 token is issued while strom.backup.dir is inside a remote directory or warehouse");
    }
    if (layout.covers(
            backup_copy::Address::parse(home.options->current().get(option::kBackupCopyDir)).directory)) {
      return make_error(
          ErrorCode::kSecurityToken,
          "no S3 token is issued while strom.backup.copy.dir is inside a remote directory or warehouse");
    }
    return layout;
  });
}

Task<Result<fs::AccessToken>> client_token(const Services& services, rpc::Session session) {
  fs::FileSystem& files = *services.facts().remote;
  Result<fs::AccessToken> token = fs::AccessToken();
  if (services.facts().access->authorizes()) {
    const StorageLayout layout = STROM_CO_TRY(co_await storage_layout(services));
    if (std::ranges::none_of(layout.roots, is_object_uri)) co_return token;
    // can_scope() learns each policy that STS rejects as too large, so scope_of() goes on to the next choice.
    for (int attempt = 0; attempt < kScopeChoices; ++attempt) {
      fs::TokenScope scope = STROM_CO_TRY(co_await scope_of(services, session, layout));
      scope.principal = session.principal_name;
      token = co_await files.scoped_token(services.loop(), std::move(scope));
      if (token.code() != ErrorCode::kRecordTooLarge) break;
    }
  } else {
    auto roots = STROM_CO_TRY(co_await listed_remote_roots(services));
    token = co_await files.access_token(services.loop(), std::move(roots));
  }
  if (!token.ok()) co_return Error{ErrorCode::kSecurityToken, token.error().message};
  co_return token;
}

Task<bool> token_covers_remote_logs(const Services& services, rpc::Session session) {
  auth::Grants grants = services.facts().access->grants(session, auth::Operation::kRead);
  if (has_too_many(grants)) co_return false;
  objectstore::S3FileSystem* store = services.facts().s3;
  if (store == nullptr) co_return true;
  const bool needs_token = co_await reads_through_without_tokens(services);
  if (needs_token && !store->issues_tokens()) co_return false;
  if (grants.all) co_return !needs_token || (co_await client_token(services, session)).ok();
  ReadableData data{.databases = std::move(grants.databases)};
  for (const model::TablePath& path : grants.tables) {
    if (const MetadataCache::Table* table = services.metadata().find(path))
      data.tables.push_back(table->info);
  }
  const auto layout = co_await storage_layout(services);
  if (!layout.ok()) co_return false;
  // No client gets this token. It has every lake that the client's may have, so that a fetch reads no
  // metadata.
  for (const std::string& database : data.databases)
    std::ranges::copy(layout->lake_directories(database), std::back_inserter(data.lakes));
  for (const auto& table : data.tables)
    data.lakes.push_back(layout->lake_directory(table->path, table->properties));
  std::erase(data.lakes, "");
  fs::TokenScope scope = token_scope(data, *layout, RemoteLogs::kIncluded);
  scope.principal = session.principal_name;
  // The client may have asked another server for its token, and only STS knows whether the policy fits.
  if (store->can_scope(scope) && store->issues_tokens()) {
    const auto token = co_await store->scoped_token(services.loop(), scope);
    if (needs_token) co_return token.ok();
  }
  co_return store->can_scope(scope);
}

}  // namespace strom::server
