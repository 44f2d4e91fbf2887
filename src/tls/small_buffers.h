// For listeners with many idle connections. Lives on: the connection's loop.
#pragma once

#include "async/net.h"

namespace strom::tls {

// Makes a connection of accept() release its record buffers whenever it waits between two records. That costs
// an allocation per record.
void keep_buffers_small(async::Connection& connection);

}  // namespace strom::tls
