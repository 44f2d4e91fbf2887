// How the services of a process (HTTP, SQL queries, the tiering worker) connect to the internal listeners.
// Any thread.
#pragma once

#include "auth/access_control.h"
#include "server/cluster/identity.h"
#include "server/cluster/server_tls.h"
#include "server/core/context.h"

namespace strom::server {

// A standalone server needs no configured login: it accepts random credentials of its own.
inline rpc::ClientSecurity own_login(const ServerFacts& facts) {
  rpc::ClientSecurity login = facts.tls->peer_security();
  login.cluster_id = facts.identity->cluster_id();
  const auth::SecurityConfig& config = facts.access->config();
  if (facts.standalone && config.protocol(config.internal_listener) != auth::Protocol::kPlaintext) {
    login.mechanism = "PLAIN";
    login.user = facts.access->process_login().user;
    login.password = facts.access->process_login().password;
  }
  return login;
}

}  // namespace strom::server
