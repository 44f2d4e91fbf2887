// The routes under /api/v2 that read, and their handlers; api/write_rows.h has those that write.
// docs/openapi.json specifies them. Lives on: the HTTP loop. Rationale:
// docs/decisions/0102-application-api.md.
#pragma once

#include "async/wait_list.h"
#include "http/router.h"
#include "serve/host.h"
#include "serve/user_connections.h"
#include "text/typed_json.h"

namespace strom::http {

// The arguments outlive the router's last request.
void add_v2_routes(Router& router, const serve::Host& host, async::EventLoop& loop,
                   serve::UserConnections& users);

// What all requests share.
struct V2Context {
  const serve::Host& host;
  async::EventLoop& loop;
  serve::UserConnections& users;
  async::WaitList log_read_ended{loop};
  size_t log_reads = 0;
};

// A request that has passed the checks of its parameters and its permission.
struct V2Call {
  static constexpr async::Duration kStepTimeout = std::chrono::seconds(5);

  V2Context& context;
  const Request& request;
  async::StopSource& stop;
  model::TablePath path = {};  // It is empty if the route names no table.
  bool quote_bigints = false;

  // Returns the deadline for one step that asks the cluster.
  async::Deadline deadline() const { return async::Deadline::after(context.loop, kStepTimeout, &stop); }
};

// An error becomes a response with this status.
using V2Task = async::Task<Result<Response>>;
int v2_status(const Error& error);

// Appends the `chosen` columns of a row as an object, or all if there are none.
void append_row_object(std::string& out, text::TypedJson& json, const format::RowValue& row,
                       const std::vector<model::Column>& columns, const std::vector<size_t>& chosen = {});

// lookup.cc
V2Task describe_table(V2Call& call);
V2Task look_up_key(V2Call& call);
V2Task look_up_keys(V2Call& call);
// log.cc
V2Task read_log(V2Call& call);
// sql.cc
V2Task run_sql(V2Call& call);

}  // namespace strom::http
