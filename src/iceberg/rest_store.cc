#include "iceberg/rest_store.h"

#include <algorithm>

#include "base/object_stores.h"
#include "iceberg/options.h"
#include "iceberg/rest_options.h"

namespace strom::iceberg {
namespace {

constexpr int64_t kRenewalMarginMs = 300'000;
// STS issues no credentials for less than 15 minutes.
constexpr int64_t kUndatedRenewalMs = 600'000;
constexpr int64_t kEarlyRenewalIntervalMs = 10'000;

// Unlike normalize_path(), this keeps a final slash, and a prefix that is only a scheme.
std::string with_first_scheme(const std::string& prefix) {
  if (prefix.starts_with("s3n")) return "s3" + prefix.substr(3);
  if (prefix.contains(':')) return canonical_uri(prefix);
  std::string scheme = canonical_uri(prefix + ":");
  scheme.pop_back();
  return scheme;
}

// S3 returns 400 for an expired token, and other stores 403.
bool may_be_about_credentials(const Error& error) {
  return error.code == ErrorCode::kStorage &&
         (error.cause == Cause::kCredentials || error.cause == Cause::kDenied);
}

}  // namespace

TableStore::Route TableStore::new_route(const model::Properties& options, bool is_vended) {
  Route route{.store = cloud_.open_store(options),
              .is_vended = is_vended,
              .wants_remote_signing = is_enabled(options, "s3.remote-signing-enabled")};
  if (!is_vended) return route;
  route.renew_at_ms = now_ms() + kUndatedRenewalMs;
  for (const auto& [key, value] : options) {
    const std::optional<int64_t> expiry = is_expiry_option(key) ? parse_integer(value) : std::nullopt;
    if (!expiry || *expiry > route.expires_at_ms) continue;
    route.expires_at_ms = *expiry;
    route.renew_at_ms = *expiry - std::clamp<int64_t>((*expiry - now_ms()) / 2, 0, kRenewalMarginMs);
  }
  return route;
}

void TableStore::grant(const model::Properties& catalog, const TableAccess& access) {
  const model::Properties options = overlay(catalog, access.config);
  std::map<std::string, Route> routes;
  routes[""] = new_route(options, has_store_keys(access.config));
  for (const auto& [prefix, credential] : access.credentials)
    routes[with_first_scheme(prefix)] = new_route(overlay(options, credential), true);
  const std::scoped_lock lock(mutex_);
  config_ = access.config;
  // One response without credentials does not take away those that are still good.
  const auto is_vended = [](const auto& entry) { return entry.second.is_vended; };
  const auto is_fresh = [&](const auto& entry) {
    return is_vended(entry) && now_ms() < entry.second.renew_at_ms;
  };
  if (std::ranges::none_of(routes, is_vended) && std::ranges::any_of(routes_, is_fresh)) return;
  ++grants_;
  for (auto& [prefix, route] : routes) route.grant = grants_;
  routes_.swap(routes);
}

model::Properties TableStore::table_config() const {
  const std::scoped_lock lock(mutex_);
  return config_;
}

TableStore::Route TableStore::route_of(const std::string& path) const {
  const std::string name = with_first_scheme(path) + "/";
  const std::scoped_lock lock(mutex_);
  // Of the prefixes of one name, the longest sorts last.
  const auto found = std::find_if(routes_.rbegin(), routes_.rend(),
                                  [&](const auto& route) { return name.starts_with(route.first); });
  STROM_CHECK(found != routes_.rend(), "a table's files are used before the table was loaded");
  return found->second;
}

// One thread renews for all. While the credentials in use are still valid, the others do not wait for it.
Status TableStore::renew(const Route& used, bool is_usable) {
  std::unique_lock renewing(renewal_mutex_, std::defer_lock);
  if (!is_usable) {
    renewing.lock();
  } else if (!renewing.try_lock() || now_ms() < next_early_renewal_ms_) {
    return {};
  }
  if (const std::scoped_lock lock(mutex_); grants_ != used.grant) return {};
  const Status renewed = renew_();
  next_early_renewal_ms_ = now_ms() + kEarlyRenewalIntervalMs;
  if (renewed.ok() || is_usable) return {};
  // The catalog's own code could make a file or the table look lost.
  return make_error(ErrorCode::kRequestTimeOut, "failed to renew the vended credentials: {}",
                    renewed.error().message);
}

template <class T>
Result<T> TableStore::call(const std::string& path, const std::function<Result<T>(lake::Store&)>& operation) {
  if (!is_object_uri(with_first_scheme(path))) return operation(plain_);
  Route route = route_of(path);
  if (now_ms() >= route.renew_at_ms) {
    STROM_TRY(renew(route, now_ms() < route.expires_at_ms));
    route = route_of(path);
  }
  Result<T> result = operation(*route.store);
  // The credentials may have been revoked, or have expired during a long transfer.
  if (route.is_vended && !result.ok() && may_be_about_credentials(result.error())) {
    STROM_TRY(renew(route, false));
    route = route_of(path);
    result = operation(*route.store);
  }
  if (result.ok()) return result;
  Error error = std::move(result).error();
  if (!may_be_about_credentials(error) && error.cause != Cause::kCredentials) return error;
  if (route.is_vended) {
    error.message = error.message.substr(0, error.message.find(';', error.message.rfind("HTTP 4"))) +
                    "; the Iceberg REST catalog vended these credentials, so check the table's grants there";
  } else {
    error.message += route.wants_remote_signing
                         ? " (the Iceberg REST catalog offers remote signing, which is not supported)"
                         : " (the Iceberg REST catalog vended no credentials for this path)";
  }
  return error;
}

Result<std::optional<Buffer>> TableStore::read(const std::string& path) {
  return call<std::optional<Buffer>>(path, [&](lake::Store& store) { return store.read(path); });
}

Result<Buffer> TableStore::read_range(const std::string& path, uint64_t offset, uint64_t length) {
  return call<Buffer>(path, [&](lake::Store& store) { return store.read_range(path, offset, length); });
}

Status TableStore::write(const std::string& path, Buffer content) {
  return call<void>(path, [&](lake::Store& store) { return store.write(path, content); });
}

Result<bool> TableStore::create(const std::string& path, Buffer content) {
  return call<bool>(path, [&](lake::Store& store) { return store.create(path, content); });
}

Status TableStore::upload(const std::string& local_path, const std::string& path) {
  return call<void>(path, [&](lake::Store& store) { return store.upload(local_path, path); });
}

Result<std::vector<fs::FileEntry>> TableStore::list(const std::string& directory) {
  return call<std::vector<fs::FileEntry>>(directory,
                                          [&](lake::Store& store) { return store.list(directory); });
}

Status TableStore::remove(const std::string& path) {
  return call<void>(path, [&](lake::Store& store) { return store.remove(path); });
}

}  // namespace strom::iceberg
