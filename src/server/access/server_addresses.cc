#include "server/access/server_addresses.h"

#include <array>
#include <set>
#include <string>
#include <vector>

#include <netdb.h>
#include <sys/socket.h>

#include "metastore/follow.h"
#include "model/node_paths.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

using async::Task;

namespace {

// A name may get its new address some time after its server has registered.
constexpr async::Duration kResolveServersEvery = std::chrono::seconds(15);

// Blocks. Empty if the name does not resolve.
std::set<std::string> addresses_of_host(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  std::set<std::string> addresses;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) ==
        0)
      addresses.insert(auth::canonical_ip(text.data()).value_or(text.data()));
  }
  ::freeaddrinfo(found);
  return addresses;
}

// Of all tablet servers and coordinators, the standbys included.
Task<Result<std::set<std::string>>> internal_host_names(metastore::Metastore& store, std::string listener) {
  std::set<std::string> names;
  const auto add = [&](const std::vector<model::Endpoint>& endpoints) {
    if (const model::Endpoint* endpoint = model::find_endpoint(endpoints, listener))
      names.insert(endpoint->host);
  };
  const RegisteredServers servers = STROM_CO_TRY(co_await read_servers(store));
  for (const auto& [id, registration] : servers.tablet_servers) add(registration.endpoints);
  const auto coordinators =
      STROM_CO_TRY(co_await store.children(std::string(model::node_paths::kCoordinatorIds)));
  for (const std::string& id : coordinators) {
    const auto node = STROM_CO_TRY(co_await store.get(model::node_paths::coordinator_id(id)));
    if (!node) continue;
    if (const auto address = model::CoordinatorAddress::parse_json(as_text(node->data)); address.ok())
      add(address->endpoints);
  }
  co_return names;
}

Task<Status> refresh_server_addresses(async::Runtime& runtime, metastore::Metastore& store,
                                      auth::AccessControl& access, async::TaskScope& scope) {
  const auto names = STROM_CO_TRY(co_await internal_host_names(store, access.config().internal_listener));
  std::set<std::string> addresses;
  for (const std::string& name : names) {
    if (scope.stopping()) co_return Status();
    addresses.merge(
        co_await async::run_on(runtime.pool(), scope.loop(), [&name] { return addresses_of_host(name); }));
  }
  access.set_server_hosts(std::move(addresses));
  co_return Status();
}

Task<void> keep_resolving_servers(async::Runtime& runtime, metastore::Metastore& store,
                                  auth::AccessControl& access, async::TaskScope& scope) {
  while (co_await async::sleep_for(scope.loop(), kResolveServersEvery, &scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    // If it fails, the known addresses stay.
    if (store.connected()) (void)co_await refresh_server_addresses(runtime, store, access, scope);
  }
}

}  // namespace

void follow_server_addresses(async::Runtime& runtime, metastore::Metastore& store,
                             auth::AccessControl& access, async::TaskScope& scope) {
  const auth::SecurityConfig& config = access.config();
  if (config.protocol(config.internal_listener) != auth::Protocol::kSasl || config.max_login_failures == 0)
    return;
  for (const std::string_view path :
       {model::node_paths::kTabletServerIds, model::node_paths::kCoordinatorIds}) {
    scope.spawn(metastore::follow(store, std::string(path), scope, [&runtime, &store, &access, &scope] {
      return refresh_server_addresses(runtime, store, access, scope);
    }));
  }
  scope.spawn(keep_resolving_servers(runtime, store, access, scope));
}

}  // namespace strom::server
