// The choice of a store for each path of an S3FileSystem, and for a client's token.
#include <algorithm>

#include "objectstore/s3_file_system.h"
#include "objectstore/session_policy.h"

namespace strom::objectstore {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr async::Duration kTokenTime = std::chrono::seconds(20);

std::vector<std::string> directories_of(const fs::TokenScope& scope) {
  std::vector<std::string> all = scope.readable;
  all.insert(all.end(), scope.listable.begin(), scope.listable.end());
  return all;
}

}  // namespace

S3FileSystem::Configure S3FileSystem::configured_by(Options options) {
  return [options = std::move(options)](StoreKind kind) {
    return Config::from(options, process_environment, kind);
  };
}

Result<Store*> S3FileSystem::store_of(StoreKind kind) const {
  if (kind == main_.config.kind) return &main_;
  const std::scoped_lock lock(others_mutex_);
  std::unique_ptr<Store>& store = others_.at(static_cast<size_t>(kind));
  if (store != nullptr) return store.get();
  if (!configure_) {
    return make_error(ErrorCode::kInvalidConfig, "expected a path in {}, found one in {}",
                      object_store(main_.config.kind).name, object_store(kind).name);
  }
  Config config = STROM_TRY(configure_(kind));
  config.max_connections = main_.config.max_connections;
  config.read_only_clients = main_.identity.read_only_clients();
  store = std::make_unique<Store>(runtime_, std::move(config), transport_);
  store->client.set_verified(false);  // Only the roots' store is checked at startup.
  if (is_shut_down_) store->client.shutdown();
  return store.get();
}

// Missing options say nothing about a file, so they count as an outage.
Result<S3FileSystem::Place> S3FileSystem::locate(std::string_view uri) const {
  Location location = STROM_TRY(parse_location(uri));
  const Result<Store*> store = store_of(location.kind());
  if (store.ok()) return Place{**store, std::move(location)};
  return make_error(configure_ ? ErrorCode::kRequestTimeOut : ErrorCode::kStorage, store.cause(),
                    "failed to reach {}: {}", uri, store.error().message);
}

std::vector<Store*> S3FileSystem::open_stores() const {
  std::vector<Store*> stores{&main_};
  const std::scoped_lock lock(others_mutex_);
  for (const std::unique_ptr<Store>& store : others_) {
    if (store != nullptr) stores.push_back(store.get());
  }
  return stores;
}

void S3FileSystem::shutdown() {
  {
    const std::scoped_lock lock(others_mutex_);
    is_shut_down_ = true;
  }
  for (Store* store : open_stores()) store->client.shutdown();
}

std::string S3FileSystem::token_risk() const {
  for (const Store* store : open_stores()) {
    if (store->config.kind == StoreKind::kS3) return store->identity.token_risk();
  }
  return {};
}

void S3FileSystem::set_read_only_clients(bool read_only) {
  main_.identity.set_read_only_clients(read_only);  // A store that opens from now on inherits it.
  for (Store* store : open_stores()) store->identity.set_read_only_clients(read_only);
}

Result<Store*> S3FileSystem::store_for_token(const std::vector<std::string>& directories) const {
  std::optional<StoreKind> other;
  for (const std::string& directory : directories) {
    const std::optional<StoreKind> kind = store_kind_of(directory);
    if (kind == main_.config.kind) return &main_;
    if (!other) other = kind;
  }
  return store_of(other.value_or(main_.config.kind));
}

Task<Result<fs::AccessToken>> S3FileSystem::access_token(EventLoop& loop,
                                                         std::vector<std::string> more_roots) {
  Store* store = config().roots.empty() ? STROM_CO_TRY(store_for_token(more_roots)) : &main_;
  std::vector<Location> roots = store->config.roots;
  for (const std::string& uri : more_roots) {
    auto root = parse_location(uri);
    if (root.ok() && root->kind() == store->config.kind && std::ranges::find(roots, *root) == roots.end())
      roots.push_back(*std::move(root));
  }
  if (roots.empty()) co_return fs::AccessToken();
  co_return co_await store->identity.client_token(loop, std::move(roots), Deadline::after(loop, kTokenTime));
}

bool S3FileSystem::can_scope(const fs::TokenScope& scope) const {
  const Result<Store*> found = store_for_token(directories_of(scope));
  if (!found.ok()) return false;
  const Store& store = **found;
  const std::string policy = scoped_policy(scope, store.config);
  return policy.empty() || (store.config.session_policies && policy.size() <= kMaxPolicyBytes &&
                            !store.identity.is_too_large(policy));
}

Task<Result<fs::AccessToken>> S3FileSystem::scoped_token(EventLoop& loop, fs::TokenScope scope) {
  Store* store = STROM_CO_TRY(store_for_token(directories_of(scope)));
  co_return co_await store->identity.scoped_token(loop, std::move(scope), Deadline::after(loop, kTokenTime));
}

}  // namespace strom::objectstore
