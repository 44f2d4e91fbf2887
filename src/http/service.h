// Service: a server's HTTP listener with all its routes (docs/reference/http-api.md), on a thread of its own,
// away from the shards. Opened and destroyed on a thread that is not an event loop.
#pragma once

#include <memory>

#include "serve/host.h"

namespace strom::http {

inline constexpr uint16_t kDefaultPort = 9249;

class Service {
 public:
  // Null if HTTP is disabled, or if the default address is in use. kNetwork if a configured one is.
  static Result<std::unique_ptr<Service>> open(serve::Host host);
  // Opens the listener of the schema registry instead. Null if strom.registry.listen is not set.
  static Result<std::unique_ptr<Service>> open_registry(serve::Host host);
  ~Service();

  // The configured host and the bound port; nothing if this listener does not serve the Iceberg catalog.
  std::optional<async::Address> catalog_address() const;

 private:
  struct State;
  explicit Service(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace strom::http
