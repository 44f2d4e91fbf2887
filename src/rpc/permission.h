// Authorization of requests: applies the permission in an API's row of api.inc to a connection's session.
// This is the part that holds without ACLs: Operation::kInternal. The dispatcher's guard applies the rest.
// Any thread. Fluss leaves control requests unchecked.
#pragma once

#include "base/result.h"
#include "model/ids.h"
#include "rpc/context.h"

namespace strom::rpc {

// kAuthorization unless the connection may send requests of this API.
Status authorize(const ApiRow& row, const ConnectionInfo& connection);

// kAuthorization unless the connection is internal. A follower reads past the high watermark, and its fetch
// offsets advance the high watermark.
Status authorize_follower(const RequestContext& context);

// Whether a decoded request is sent in the name of a follower: FETCH_LOG and LIST_OFFSETS can be.
template <class Request>
bool is_follower_request(const Request& request) {
  if constexpr (requires { request.follower; }) {
    return request.follower != model::kNoServer;
  } else if constexpr (requires { request.follower_server_id(); }) {
    return request.follower_server_id() >= 0;
  } else {
    return false;
  }
}

}  // namespace strom::rpc
