#include "base/options_known.h"

#include <algorithm>

#include "base/object_stores.h"
#include "base/options.h"
#include "base/options_value.h"

namespace strom {
namespace {

struct Alias {
  std::string_view old_key;
  std::string_view key;
};
constexpr Alias kAliases[] = {
    {"coordinator.io-pool.size", "server.io-pool.size"},
    {"log.replica.fetch-backoff-interval", "log.replica.fetch.backoff-interval"},
    {"log.fetch.max-bytes", "log.replica.fetch.max-bytes"},
    {"log.fetch.max-bytes-for-bucket", "log.replica.fetch.max-bytes-for-bucket"},
    {"recovery.zookeeper.client.session-timeout", "zookeeper.client.session-timeout"},
    {"recovery.zookeeper.client.connection-timeout", "zookeeper.client.connection-timeout"},
    // Hadoop's spellings, which Fluss also accepts.
    {"s3.access.key", "s3.access-key"},
    {"s3.secret.key", "s3.secret-key"},
    {"s3.path.style.access", "s3.path-style-access"},
    {"s3.endpoint.region", "s3.region"},
    {"s3a.endpoint", "s3.endpoint"},
    {"s3a.region", "s3.region"},
    {"s3a.endpoint.region", "s3.region"},
    {"s3a.access-key", "s3.access-key"},
    {"s3a.access.key", "s3.access-key"},
    {"s3a.secret-key", "s3.secret-key"},
    {"s3a.secret.key", "s3.secret-key"},
    {"s3a.path-style-access", "s3.path-style-access"},
    {"s3a.path.style.access", "s3.path-style-access"},
    {"s3a.assumed.role.arn", "s3.assumed.role.arn"},
    {"s3a.assumed.role.sts.endpoint", "s3.assumed.role.sts.endpoint"},
    {"fs.s3a.access-key", "s3.access-key"},
    {"fs.s3a.secret-key", "s3.secret-key"},
    {"fs.s3a.path-style-access", "s3.path-style-access"},
    {"fs.s3a.endpoint", "s3.endpoint"},
    {"fs.s3a.region", "s3.region"},
    {"fs.s3a.endpoint.region", "s3.region"},
    {"fs.s3a.access.key", "s3.access-key"},
    {"fs.s3a.secret.key", "s3.secret-key"},
    {"fs.s3a.path.style.access", "s3.path-style-access"},
    {"fs.s3a.assumed.role.arn", "s3.assumed.role.arn"},
    {"fs.s3a.assumed.role.sts.endpoint", "s3.assumed.role.sts.endpoint"},
    {"fs.cosn.bucket.region", "fs.cosn.userinfo.region"},
    {"google.cloud.auth.service.account.json.keyfile", "fs.gs.auth.service.account.json.keyfile"},
};

// Stops the start, unless the value is `unless`.
struct Refused {
  std::string_view key;
  std::string_view unless;
  std::string_view advice;
};
constexpr Refused kRefused[] = {
    {"config.providers", "", "configuration providers are not supported yet; set the values directly"},
    {"zookeeper.client.config-path", "",
     "SASL and TLS to ZooKeeper are not supported yet; remove the option, and set "
     "strom.zookeeper.digest.password instead"},
    {"coordinator.host", "", "this key is obsolete; use bind.listeners: FLUSS://host:port"},
    {"coordinator.port", "", "this key is obsolete; use bind.listeners: FLUSS://host:port"},
    {"tablet-server.host", "", "this key is obsolete; use bind.listeners: FLUSS://host:port"},
    {"tablet-server.port", "", "this key is obsolete; use bind.listeners: FLUSS://host:port"},
};

// Keys of Fluss that have no effect here; with `*` at the end, all keys that begin so.
constexpr std::string_view kUnused[] = {
    // Read by clients, by Flink or by tiering jobs, which may share a file with the server.
    "bootstrap.servers",
    "client.*",
    "netty.client.*",
    "lake.tiering.*",
    // ZooKeeper: how a client of its tries again, and how it proves who it is.
    "zookeeper.client.*",
    "recovery.zookeeper.client.*",
    // Primary-key tables.
    "kv.*",
    "server.buffer.*",
    // Lake tables: catalog options are passed through; strom.lake.lookup.* replaces the other two.
    "datalake.*",
    "server.historical-partition.*",
    "netty.server.max-queued-historical-requests",
    // Cold data.
    "remote.fs.write-buffer-size",
    "remote.log.*",
    "remote.log-manager.thread-pool-size",
    "server.io.tmpdir",
    // Module s3 reads Azure's keys for single accounts by name.
    "fs.azure.account.key.*",
    "fs.azure.account.oauth2.*",
    "fs.azure.sas.fixed.token.*",
    // The token that a lake's catalog vends, which module s3 also reads by name.
    "strom.azure.access-token",
    // Security: the keys of single listeners and the authorizer type are read by name in module auth.
    "acl.notification.expiration-time",
    "authorizer.type",
    "security.*",
    // Clusters of several servers.
    "coordinator.lifecycle-throttler.*",
    "coordinator.offline-leader.retry-delay",
    "tablet-server.advertised-resource.*",
    // Strom's way of working has no use for these.
    "log.file-preallocate",
    "log.replica.fetcher-number",
    "log.replica.write-operation-purge-number",
    "log.replica.fetch-operation-purge-number",
    "netty.server.num-network-threads",
    "netty.server.num-worker-threads",
    "server.background.threads",
    "plugin.classloader.*",
    "metrics.reporters",
    "metrics.reporter.*",
    "kafka.connection.max-idle-time",
};

bool matches(std::string_view pattern, std::string_view key) {
  if (!pattern.ends_with('*')) return pattern == key;
  return key.starts_with(pattern.substr(0, pattern.size() - 1));
}

// Hadoop has many options for each store. One that may be a mistyped login gets the warning for unknown keys.
bool is_store_tuning(std::string_view key) {
  const std::string lower = to_lower(key.starts_with("fs.") ? std::string(key) : fmt::format("fs.{}", key));
  return store_kind_of_option(lower) && !lower.contains("key") && !lower.contains("secret");
}

}  // namespace

std::string_view current_option_key(std::string_view key) {
  const auto found = std::ranges::find(kAliases, key, &Alias::old_key);
  if (found != std::end(kAliases)) return found->key;
  // Fluss also takes the options of a store without their `fs.`.
  const auto is_of = [key](const ObjectStore& store) {
    return key.starts_with(store.fluss_prefix.substr(3));
  };
  if (std::none_of(kObjectStores.begin() + 1, kObjectStores.end(), is_of)) return key;
  for (const OptionRow& row : option_rows()) {
    if (row.key.starts_with("fs.") && row.key.substr(3) == key) return row.key;
  }
  return key;
}

Status check_supported(std::string_view key, std::string_view value) {
  const auto found = std::ranges::find(kRefused, key, &Refused::key);
  if (found == std::end(kRefused) || to_lower(trim(value)) == found->unless) return {};
  return make_error(ErrorCode::kInvalidConfig, "{}", found->advice);
}

bool is_unused_option(std::string_view key) {
  const bool refused_elsewhere = std::ranges::find(kRefused, key, &Refused::key) != std::end(kRefused);
  return refused_elsewhere || is_store_tuning(key) ||
         std::ranges::any_of(kUnused, [&](std::string_view pattern) {
           return matches(pattern, key) || (pattern.starts_with("fs.") && matches(pattern.substr(3), key));
         });
}

}  // namespace strom
