// EmbeddedLoads: runs small uploads on threads of the server, over connections that each user's writes share.
// Lives on: the HTTP loop. Rationale: docs/decisions/0102-application-api.md.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "async/wait_list.h"
#include "async/worker.h"
#include "http/api/json.h"
#include "http/message.h"
#include "serve/host.h"
#include "serve/user_connections.h"

namespace strom::http {

class EmbeddedLoads {
 public:
  static constexpr uint64_t kMaxBodyBytes = 2 << 20;
  static constexpr size_t kMaxThreads = 16;

  // All arguments outlive it.
  EmbeddedLoads(const serve::Host& host, async::EventLoop& loop, serve::UserConnections& users)
      : host_(host), users_(users), freed_(loop) {}

  struct Load {
    const Request& request;
    std::string job;
    int descriptor = -1;
    bool claims_key = false;
  };
  // Returns the body of the response, or nothing if the file needs a child process. The load waits for a
  // thread until `queue_deadline`, whose stop source also ends it.
  async::Task<std::optional<Json>> run(Load load, async::Deadline queue_deadline);

 private:
  async::Task<std::unique_ptr<async::Worker>> take_thread(async::Deadline deadline);

  const serve::Host& host_;
  serve::UserConnections& users_;
  std::vector<std::unique_ptr<async::Worker>> idle_;
  size_t threads_ = 0;
  async::WaitList freed_;
};

}  // namespace strom::http
