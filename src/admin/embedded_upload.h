// EmbeddedUpload: a small upload that a server loads in its own process, with the code that its child process
// runs for a large one (apps/cli/upload). The loading thread is no event loop.
#pragma once

#include <atomic>
#include <string>

#include "async/stop.h"

namespace strom::client {
class Connection;
}  // namespace strom::client

namespace strom::admin {

// The pointers outlive the load.
struct EmbeddedUpload {
  std::string job;                           // It is what the child process would read.
  int descriptor = -1;                       // The file holds the body.
  client::Connection* connection = nullptr;  // It has the user's rights.
  // It has the server's rights, and is null unless the job records an idempotency key.
  client::Connection* server_connection = nullptr;
  async::StopSource* stop = nullptr;             // It belongs to the connections' loop.
  const std::atomic<bool>* cancelled = nullptr;  // It is set when `stop` fires.
};

}  // namespace strom::admin
