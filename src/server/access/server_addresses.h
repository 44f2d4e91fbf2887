// Keeps AccessControl informed of the IP addresses of the cluster's servers, so that wrong passwords from one
// of them do not lock that server out. Lives on: the home shard.
#pragma once

#include "async/runtime.h"
#include "async/scope.h"
#include "auth/access_control.h"
#include "metastore/metastore.h"

namespace strom::server {

// Starts tasks in `scope`, which all other arguments outlive. Does nothing unless servers log in with
// passwords.
void follow_server_addresses(async::Runtime& runtime, metastore::Metastore& store,
                             auth::AccessControl& access, async::TaskScope& scope);

}  // namespace strom::server
