// SimClient: a Fluss client on a machine of its own in the simulator: one connection to each server that it
// asks, made anew when it broke, and the requests that the scenarios need. It retries nothing: the callers
// decide. Lives on: the loop of its machine.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "async/join.h"
#include "async/sim.h"
#include "model/table_bucket.h"
#include "model/table_path.h"
#include "rpc/messages/fetch_log.h"
#include "rpc/messages/lookup.h"
#include "rpc/messages/produce_log.h"
#include "rpc/messages/put_kv.h"
#include "rpc/tcp_channel.h"
#include "rpc/typed.h"

namespace strom::sim {

inline const char* const kServer = "server-0";

// What a client learns about one bucket from the metadata.
struct BucketState {
  model::TableBucket bucket;
  int32_t leader = -1;
  int32_t leader_epoch = -1;
};

// Where the servers of a cluster are now: names of machines; empty while there is none.
class Whereabouts {
 public:
  virtual ~Whereabouts() = default;
  virtual std::string leading_coordinator() = 0;
  virtual std::string any_tablet_server() = 0;
  virtual std::string leader_of(const model::TableBucket& bucket) = 0;
};

class SimClient {
 public:
  // `server`: the machine of the one that it asks.
  SimClient(async::SimWorld& world, const std::string& name, std::string server = kServer);
  // Asks whoever is the right one in a cluster, which outlives it. Like any client it remembers whom until a
  // request fails, so it may go on with one that was replaced. Null: there is kServer only.
  SimClient(async::SimWorld& world, const std::string& name, Whereabouts* cluster);
  // After close(), which has run to its end.
  ~SimClient();

  const std::string& name() const { return name_; }
  async::SimWorld& world() { return world_; }
  async::EventLoop& loop() { return runtime_->loop(0); }
  async::Network& network() { return runtime_->network(); }
  // Limits each connection attempt and each request.
  void set_timeout(async::Duration timeout) { timeout_ = timeout; }
  bool in_cluster() const { return cluster_ != nullptr; }
  // Those of the buckets that one request can be about: the leader of `one` of them leads them, too.
  std::vector<model::TableBucket> with_one_leader(std::vector<model::TableBucket> buckets, size_t one = 0);

  // To the bucket's leader.
  async::Task<Status> connect(model::TableBucket bucket);
  async::Task<Status> create_database(std::string name);
  // Any table, from its JSON descriptor.
  async::Task<Status> create(model::TablePath path, std::string descriptor);
  // The next two calls give their tables these properties.
  void set_table_properties(std::map<std::string, std::string> properties) {
    table_properties_ = std::move(properties);
  }
  // A log table of one column, in the INDEXED format; partitioned by a second column `p` when asked for.
  async::Task<Status> create_table(model::TablePath path, int32_t buckets, bool partitioned);
  // The table of keyed_table.h.
  async::Task<Status> create_keyed_table(model::TablePath path, int32_t buckets);
  async::Task<Status> drop_table(model::TablePath path);
  // Drops the table, if it exists, so that it can be undropped.
  async::Task<Status> drop_and_keep(model::TablePath path);
  async::Task<Status> undrop_table(model::TablePath path, model::TableId id, bool accept_loss = false);
  async::Task<Status> create_partition(model::TablePath path, std::string value);
  async::Task<Status> drop_partition(model::TablePath path, std::string value);
  // Drops the partition, if it exists, so that the drop can be undone.
  async::Task<Status> drop_and_keep_partition(model::TablePath path, std::string value);
  // Returns the IDs of the table's replacements, the latest first.
  async::Task<Result<std::vector<int64_t>>> replacements(model::TablePath path);
  async::Task<Status> undo(model::TablePath path, int64_t replacement, bool accept_loss = false);
  async::Task<Result<bool>> table_exists(model::TablePath path);
  async::Task<Result<model::TableId>> table_id(model::TablePath path);
  async::Task<Result<std::vector<std::string>>> partitions(model::TablePath path);
  // Of a table, or of one partition.
  async::Task<Result<std::vector<BucketState>>> buckets(model::PhysicalTablePath path);
  async::Task<Result<model::WriterId>> init_writer();
  async::Task<Result<rpc::ProduceLogResponse>> produce(rpc::ProduceLogRequest request);
  async::Task<Result<rpc::FetchLogResponse>> fetch(rpc::FetchLogRequest request);
  async::Task<Result<rpc::PutKvResponse>> put(rpc::PutKvRequest request);
  async::Task<Result<rpc::LookupResponse>> lookup(rpc::LookupRequest request);
  async::Task<Result<model::Offset>> latest_offset(model::TableBucket bucket);
  // Returns the code and the message of each health issue, one per line.
  async::Task<Result<std::string>> health();

  async::Task<void> close();

 private:
  using Channel = std::shared_ptr<rpc::TcpChannel>;
  struct Line {
    Channel channel;
    bool connecting = false;
  };
  // Machines, as far as they were looked up.
  struct Known {
    std::string coordinator;
    std::string tablet_server;
    std::map<model::TableBucket, std::string> leaders;
  };

  std::string coordinator();
  std::string tablet_server();
  std::string leader(const model::TableBucket& bucket);
  // After an error: others may have to be asked.
  void look_again() { known_ = {}; }

  async::Task<Result<Channel>> channel(std::string server);
  async::Deadline deadline() { return async::Deadline::after(loop(), timeout_); }
  template <rpc::ApiKey kKey>
  async::Task<Result<typename rpc::ApiMessages<kKey>::Response>> call(
      std::string server, typename rpc::ApiMessages<kKey>::Request request);
  // Of messages that are not made by protobuf, about buckets of one leader.
  template <class Response, class Request>
  async::Task<Result<Response>> call_leader(rpc::ApiKey key, model::TableBucket bucket, Request request);

  async::SimWorld& world_;
  std::string name_;
  std::string server_;
  Whereabouts* cluster_ = nullptr;
  std::unique_ptr<async::SimRuntime> runtime_;
  std::map<std::string, std::string> table_properties_;
  async::Duration timeout_ = std::chrono::seconds(10);
  Known known_;
  std::map<std::string, Line> lines_;  // by server
  async::WaitList connected_;
};

template <class T>
async::Task<void> keep_result(async::Task<T> task, std::optional<T>& result) {
  result.emplace(co_await std::move(task));
}

// Runs the world until the task, started on `loop`, has ended.
template <class T>
T run(async::SimWorld& world, async::EventLoop& loop, async::Task<T> task) {
  std::optional<T> result;
  async::TaskScope scope(loop);
  loop.post([&] { scope.spawn(keep_result(std::move(task), result)); });
  const bool ended =
      world.run_until([&] { return result.has_value() && scope.running() == 0; }, std::chrono::hours(1));
  STROM_CHECK(ended, "a task does not end in an hour of virtual time; seed {}", world.seed());
  return *std::move(result);
}

inline async::Task<bool> then_true(async::Task<void> task) {
  co_await std::move(task);
  co_return true;
}
inline void run(async::SimWorld& world, async::EventLoop& loop, async::Task<void> task) {
  run(world, loop, then_true(std::move(task)));
}

}  // namespace strom::sim
