#include "serve/host.h"

#include <algorithm>

namespace strom::serve {

namespace {

size_t internal_listener(const Host& host) {
  const Listeners& listeners = host.options.get(option::kBindListeners);
  const auto found =
      std::ranges::find(listeners, host.options.get(option::kInternalListenerName), &Listener::name);
  return found == listeners.end() ? 0 : static_cast<size_t>(found - listeners.begin());
}

}  // namespace

async::Address Host::advertised_address() const {
  const model::Endpoint& endpoint = endpoints.at(internal_listener(*this));
  return {endpoint.host, endpoint.port};
}

async::Address Host::local_address() const {
  const HostPort& bound = options.get(option::kBindListeners).at(internal_listener(*this)).address;
  const int port = bound.port != 0 ? bound.port : advertised_address().port;
  if (bound.host == "0.0.0.0") return {"127.0.0.1", port};
  return {bound.host == "::" ? "::1" : bound.host, port};
}

}  // namespace strom::serve
