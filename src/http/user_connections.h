// The connections that a listener of this process shares per user. Lives on: the listener's loop.
#pragma once

#include "http/message.h"
#include "serve/host.h"
#include "serve/user_connections.h"

namespace strom::http {

// They reach this process through its internal listener, as a Session does. `host` outlives them.
serve::UserConnectionOptions user_connection_options(const serve::Host& host);

serve::ClientIdentity identity_of(const Request& request);

}  // namespace strom::http
