// TestPort: a port of the loopback interface on which tests ask about replicas and cause what else only time
// would (strom.test.control-port; off unless configured). One line with a request, one line with the answer,
// then the server closes:
//     replica TABLE PARTITION BUCKET    ok none | ok leader=true leader_id=0 log_end_offset=9 ...
//     replicas                          ok online=6 leaders=2
//     roll TABLE PARTITION BUCKET       ok: the active segment is closed and a new one begun
//     snapshot TABLE PARTITION BUCKET   ok 7: the id of a new snapshot | ok none: nothing has changed
//     feature NAME                      ok: the active coordinator has passed the feature gate
// PARTITION is an id, or - for a table without partitions.
// Everything else is answered `unsupported`, a failure `error TEXT`. Lives on: the home shard.
#pragma once

#include <memory>
#include <string>

#include "server/core/context.h"
#include "server/storage/kv_snapshots.h"

namespace strom::server {

class TestPort {
 public:
  // Listens, but does not accept before start(). `services` are the home shard's; they and `snapshots`, which
  // a pure coordinator has none of, outlive it. kNetwork when the port is taken.
  static Result<std::unique_ptr<TestPort>> open(const Services& services, KvSnapshots* snapshots, int port);
  void start();
  // Ends connections, and waits for what they have begun.
  async::Task<void> stop();

 private:
  TestPort(const Services& services, KvSnapshots* snapshots, std::unique_ptr<async::Listener> listener)
      : services_(services), snapshots_(snapshots), listener_(std::move(listener)), scope_(services.loop()) {}
  async::Task<void> accept_all();
  async::Task<void> serve(std::unique_ptr<async::Connection> connection);
  async::Task<std::string> answer(std::string request);
  async::Task<std::string> count_replicas();
  async::Task<std::string> take_snapshot(model::TableBucket bucket);

  const Services& services_;
  KvSnapshots* const snapshots_;
  std::unique_ptr<async::Listener> listener_;
  async::TaskScope scope_;
};

}  // namespace strom::server
