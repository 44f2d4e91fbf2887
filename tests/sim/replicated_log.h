// ReplicatedLog: a table with one bucket on three servers, two of which must be in sync, and an idempotent
// writer that waits for all of them, one batch after the other. For tests that make things go wrong step by
// step. Used from outside of the world's loops.
//     ReplicatedLog log(seed);
//     log.append(5);
//     const int32_t dead = log.crash_leader(Crash::kProcess);     // with a batch in its hands
//     log.deliver();                                              // that batch
//     log.check();
//     EXPECT_EQ(log.violation(), "");
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "tests/sim/auditor.h"

namespace strom::sim {

class ReplicatedLog {
 public:
  // With `partition`, the bucket is in the partition of that name.
  explicit ReplicatedLog(uint64_t seed, ServerSettings settings = {.shards = 2},
                         const std::optional<std::string>& partition = std::nullopt);
  ~ReplicatedLog();

  async::SimWorld& world() { return world_; }
  History& history() { return history_; }
  SimCluster& cluster() { return cluster_; }
  const std::string& violation() const { return history_.violation(); }
  size_t batches() const { return history_.batches(); }

  // --- who leads
  const model::LeaderAndIsr& state();  // as the coordinator has it
  int32_t leader() { return state().leader.value; }
  // The two others; who would lead next comes first.
  std::vector<int32_t> others(int32_t server);
  void expect_another_leads(int32_t server);
  void expect_in_sync(size_t count);

  // --- writing
  void append(int count);
  // Makes the next batch; the one before was acknowledged, or its writer has given up.
  void next_batch();
  void next_batch(uint64_t rows);
  // As a new writer does, after one that has given up.
  void change_writer();
  // Sends the last batch until it is acknowledged.
  void deliver();
  // Sends it once: true when all in-sync replicas have it.
  bool send() { return send_to(leader()); }
  bool send_to(int32_t server);
  // The same in two steps.
  void begin_to_send(int32_t server, Millis timeout = std::chrono::seconds(1));
  bool finish_to_send();
  // The leader alone takes it, and says so.
  bool append_on_leader();

  // --- what goes wrong
  void crash(int32_t server, async::Crash kind) { cluster_.tablet_server(server).crash(kind); }
  // The leader dies while it has a new batch in its hands. Who it was.
  int32_t crash_leader(async::Crash kind);
  // At the same moment.
  void crash_all(const std::vector<std::pair<int32_t, async::Crash>>& servers);
  void start(int32_t server);

  // --- what there is
  // Reads all from the leader, as a client.
  void check(Loss loss = Loss::kNothing);
  // Where the bucket ends for a client of this server.
  Result<model::Offset> latest_offset(int32_t server);
  // Up to where a server that runs has the log; with one shard only.
  model::Offset end_on(int32_t server);
  // Lets time pass, and looks at the replicas again and again.
  void watch(async::Duration time);
  // All three have the same.
  void expect_same();
  // The operator lets the best replica lead, whatever was lost.
  bool elect_with_loss();

 private:
  struct Sending {
    explicit Sending(async::EventLoop& loop) : scope(loop) {}
    async::TaskScope scope;
    std::optional<Result<rpc::ProduceLogResponse>> answer;
  };

  SimClient& client(int32_t server) { return *clients_.at(static_cast<size_t>(server)); }
  rpc::ProduceLogRequest request(int32_t acks, Millis timeout = std::chrono::seconds(1)) const;
  bool read_all(Loss loss);

  async::SimWorld world_;
  History history_{world_};
  SimCluster cluster_;
  Auditor auditor_{world_, history_, cluster_};
  SimClient admin_{world_, "admin", "coordinator"};
  std::vector<std::unique_ptr<SimClient>> clients_;  // one to each tablet server
  model::TableBucket bucket_;
  model::WriterId writer_;
  model::BatchSequence sequence_ = model::kNoSequence;
  Buffer batch_;  // the last one
  std::optional<Sending> sending_;
};

}  // namespace strom::sim
