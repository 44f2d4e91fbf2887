#include "server/status/client_registry.h"

#include <algorithm>

namespace strom::server {

namespace {

// Clients choose this text, and terminals show it.
std::string printable_software_text(std::string_view text) {
  std::string printable(text.substr(0, ClientRegistry::kMaxTextBytes));
  std::ranges::replace_if(printable, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return printable;
}

}  // namespace

void ClientRegistry::record(std::string_view name, std::string_view version, const std::string& address,
                            model::Timestamp now) {
  if (name == "strom" && version == "0") return;  // another server of the cluster
  const std::pair key(printable_software_text(name), printable_software_text(version));
  const std::lock_guard lock(mutex_);
  if (clients_.size() >= kMaxEntries && !clients_.contains(key))
    clients_.erase(std::ranges::min_element(clients_, {},
                                            [](const auto& entry) { return entry.second.last_seen_ms(); }));
  proto::PbClientSoftware& client = clients_[key];
  client.set_name(key.first);
  client.set_version(key.second);
  client.set_connections(client.connections() + 1);
  client.set_last_seen_ms(now.value);
  client.set_last_address(address);
}

void ClientRegistry::write_to(proto::PbServerStatus& status) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [key, client] : clients_) *status.add_clients() = client;
}

}  // namespace strom::server
