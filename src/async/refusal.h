// The error of a Network::connect() that the peer's host refused: it is up, and nothing listens on the port.
// Pure; any thread.
#pragma once

#include "async/net.h"

namespace strom::async {

inline constexpr std::string_view kRefusalSuffix = ": Connection refused";

inline Error connection_refused(const Address& address) {
  return make_error(ErrorCode::kNetwork, Cause::kRefused, "failed to connect to {}{}", address.to_string(),
                    kRefusalSuffix);
}

inline bool is_connection_refused(const Error& error) { return error.cause == Cause::kRefused; }

}  // namespace strom::async
