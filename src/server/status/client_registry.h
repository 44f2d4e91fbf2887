// ClientRegistry: the client software that has connected to this server. Any thread.
#pragma once

#include <map>
#include <mutex>
#include <string>

#include "model/ids.h"
#include "rpc/proto/status.pb.h"

namespace strom::server {

class ClientRegistry {
 public:
  static constexpr size_t kMaxEntries = 64;  // the one that was seen longest ago makes room
  static constexpr size_t kMaxTextBytes = 64;

  void record(std::string_view name, std::string_view version, const std::string& address,
              model::Timestamp now);
  void write_to(proto::PbServerStatus& status) const;

 private:
  mutable std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, proto::PbClientSoftware> clients_;
};

}  // namespace strom::server
