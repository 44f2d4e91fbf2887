// TokenFileSystems: opens an object store with the tokens that a client gets from the server. It is a
// client::FileSystemFactory; copies share their connections. Any thread.
#pragma once

#include <map>
#include <memory>
#include <mutex>

#include "fs/file_system.h"
#include "objectstore/transport.h"

namespace strom::objectstore {

class TokenFileSystems {
 public:
  // Contacts nothing. kSecurityToken; kInvalidConfig if `directory` is not in an object store, or this build
  // has none.
  Result<std::unique_ptr<fs::FileSystem>> operator()(async::Runtime& runtime, const std::string& directory,
                                                     const fs::AccessToken& token) const;

 private:
  struct Transports {
    std::mutex mutex;
    std::map<std::string, std::shared_ptr<Transport>> by_region;
  };
  std::shared_ptr<Transports> transports_ = std::make_shared<Transports>();
};

}  // namespace strom::objectstore
