// The read-only Iceberg REST catalog under /iceberg, as Iceberg's rest-catalog-open-api.yaml specifies it.
// Written down in docs/reference/lakehouse-catalogs.md. Lives on: the HTTP loop.
#pragma once

#include "catalog/warehouse.h"
#include "http/gate.h"

namespace strom::http::iceberg {

// All of them outlive the router's last request.
struct Context {
  const serve::Host& host;
  async::EventLoop& loop;
  Gate& gate;
  catalog::Warehouse& warehouse;
};

void add_routes(Router& router, const Context& context);

}  // namespace strom::http::iceberg
