// RemoteStorage: a client's read access to the cluster's remote storage. It gets a token from a server when
// it first needs one, and renews it before it expires. Lives on: the connection's loop. Upstream counterpart:
// client/token/DefaultSecurityTokenManager.
#pragma once

#include <memory>

#include "async/turns.h"
#include "client/connection.h"
#include "fs/file_system.h"

namespace strom::client {

// Asks a server for temporary credentials. With `lake_table`, they are for that table's lake files.
async::Task<Result<fs::AccessToken>> request_storage_token(Connection& connection,
                                                           std::optional<model::TablePath> lake_table,
                                                           async::Deadline deadline);

class RemoteStorage {
 public:
  explicit RemoteStorage(Connection& connection) : connection_(connection), opening_(connection.loop()) {}

  async::EventLoop& loop() const { return connection_.loop(); }
  // Like fs::FileSystem::read_range(). kInvalidConfig: the connection has no file system for this URI.
  async::Task<Result<Buffer>> read_range(std::string uri, uint64_t offset, uint64_t length,
                                         async::Deadline deadline);

 private:
  async::Task<Result<std::shared_ptr<fs::FileSystem>>> open(std::string directory, async::Deadline deadline);

  Connection& connection_;
  std::shared_ptr<fs::FileSystem> store_;  // running reads keep a replaced one alive
  async::Instant renew_at_{0};
  async::Turns opening_;
};

}  // namespace strom::client
