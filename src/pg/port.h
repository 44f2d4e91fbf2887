// Port: what all connections of the PostgreSQL port share. Lives on: the port's loop.
#pragma once

#include <memory>

#include "pg/memory.h"
#include "pg/metrics.h"
#include "serve/host.h"
#include "serve/user_connections.h"

namespace strom::pg {

struct Port {
  const serve::Host& host;
  async::EventLoop& loop;
  std::shared_ptr<tls::Context> tls;  // With it, sessions must use TLS.
  bool requires_login = false;
  PortMetrics metrics;
  PortMemory memory;
  serve::UserConnections& users;
};

}  // namespace strom::pg
