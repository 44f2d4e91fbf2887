// ChunkedDownload: a Download on a connection of the server. Lives on: the HTTP loop.
#pragma once

#include "async/net.h"
#include "async/scope.h"
#include "http/download.h"

namespace strom::http {

class ChunkedDownload final : public Download {
 public:
  // The connection and the scope outlive it.
  ChunkedDownload(async::Connection& connection, async::TaskScope& scope, async::Duration io_timeout,
                  const Request& request)
      : connection_(connection),
        scope_(scope),
        io_timeout_(io_timeout),
        keep_alive_(request.keep_alive),
        takes_chunks_(request.takes_chunks) {}

  async::Task<Status> begin(Response first) override;
  bool has_begun() const override { return begun_; }
  async::Task<Status> send(std::string bytes) override;
  // After an error, the caller closes the connection.
  async::Task<Status> end(Response last);

 private:
  async::Task<Status> write(std::string bytes);

  async::Connection& connection_;
  async::TaskScope& scope_;
  const async::Duration io_timeout_;
  const bool keep_alive_;
  const bool takes_chunks_;
  bool begun_ = false;
  Status status_;
};

}  // namespace strom::http
