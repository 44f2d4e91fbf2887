// Service: a server's PostgreSQL port (docs/reference/postgres.md), on a thread of its own, away from the
// shards. Opened and destroyed on a thread that is not an event loop.
#pragma once

#include <memory>

#include "serve/host.h"

namespace strom::pg {

class Service {
 public:
  // Returns null if strom.postgres.listen is not set, and kNetwork if its address is in use.
  static Result<std::unique_ptr<Service>> open(const serve::Host& host);
  // Cancels the running statements, and ends all sessions.
  ~Service();

 private:
  struct State;
  explicit Service(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace strom::pg
