// Tunnel: one client connection and its connection to a server. Each direction has one buffer, and reads
// again only when that is written, so a slow side slows the other one down. Lives on: the proxy's loop.
#pragma once

#include <functional>
#include <memory>

#include "async/net.h"
#include "async/scope.h"
#include "proxy/relay.h"

namespace strom::proxy {

class Tunnel {
 public:
  using Connect = std::function<async::Task<Result<std::unique_ptr<async::Connection>>>(async::Deadline)>;

  Tunnel(async::EventLoop& loop, std::unique_ptr<async::Connection> client, MapAddress map)
      : client_(std::move(client)), relay_(std::move(map)), scope_(loop) {}

  // Returns when either side has closed, or soon after `stop`, with both connections closed. The error is one
  // for the log: a side that merely goes away is none.
  async::Task<Status> run(Connect connect, async::StopSource& stop);

 private:
  async::Task<Status> serve(Connect connect);
  async::Task<bool> read_first_request(rpc::Payload& first);
  async::Task<void> forward_requests(rpc::Payload first);
  async::Task<void> forward_responses();
  async::Task<void> refuse(Error error);

  std::unique_ptr<async::Connection> client_;
  std::unique_ptr<async::Connection> server_;
  Relay relay_;
  async::TaskScope scope_;
  Status failure_;
};

}  // namespace strom::proxy
