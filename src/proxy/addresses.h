// Replaces the server addresses in the responses that have some. All other bytes stay as they are, unknown
// fields included. Pure.
#pragma once

#include <functional>
#include <string>

#include "async/net.h"
#include "rpc/api.h"

namespace strom::proxy {

// From a server's advertised address to the address that the client is to use.
using MapAddress = std::function<Result<async::Address>(const async::Address&)>;

// Whether a client finds addresses to connect to in the response of this API.
bool carries_addresses(int16_t api_key);

// An error for a malformed body, and if `map` fails: an address must never reach the client unchanged.
Result<std::string> rewrite_addresses(rpc::ApiKey api, ByteView body, const MapAddress& map);

}  // namespace strom::proxy
