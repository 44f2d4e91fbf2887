// WatchStreams: the watches of a session, fed by streamed requests. A stream covers one node and its
// children or, once there are many streams, all nodes of two depths. Lives on: the gateway's loop.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "async/scope.h"
#include "metastore/etcd/gateway.h"
#include "metastore/etcd/layout.h"
#include "metastore/watches.h"

namespace strom::metastore::etcd {

class WatchStreams {
 public:
  // The gateway must stop before `scope` does, and the scope before this object is destroyed.
  WatchStreams(Gateway& gateway, const Layout& layout, async::TaskScope& scope)
      : gateway_(gateway), layout_(layout), scope_(scope) {}

  // Every later read must see at least `revision`.
  std::unique_ptr<Watch> watch(const std::string& path, std::function<void()> changed, int64_t revision);
  // Moves the streams to the gateway's current endpoint.
  void reconnect();

 private:
  struct Stream {
    std::vector<KeyRange> ranges;
    std::shared_ptr<Watches> watches = std::make_shared<Watches>();
    std::unique_ptr<async::Connection> connection;

    std::string request(int64_t start_revision) const;
    // Each Watch shares the ownership of `watches`.
    bool in_use() const { return watches.use_count() > 1; }
  };

  async::Task<void> run(std::string name, int64_t start_revision);
  async::Task<Status> listen(Stream& stream, int64_t start_revision);
  void deliver(Stream& stream, const KeyValues& events) const;

  Gateway& gateway_;
  const Layout& layout_;
  async::TaskScope& scope_;
  std::map<std::string, Stream> streams_;  // by path, or by depth
};

}  // namespace strom::metastore::etcd
