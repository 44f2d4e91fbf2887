// Canary: a client that writes to one bucket or consumer group at a steady pace, and records when it
// succeeds. It abandons a request after a second, so its times are those of the servers. Lives on: its
// machine's loop.
#pragma once

#include "tests/sim/history.h"
#include "tests/sim/keyed_table.h"
#include "tests/sim/sim_cluster.h"

namespace strom::sim {

class Canary {
 public:
  Canary(async::SimWorld& world, History& history, SimCluster& cluster, const std::string& name);
  virtual ~Canary() = default;

  void start(async::Duration pause);
  void stop();
  // Returns when the first write that was sent after `time` was acknowledged, or never.
  async::Instant first_success_after(async::Instant time) const;
  // Returns its name and its last error.
  std::string describe() const { return fmt::format("{} ({})", client_.name(), last_error_); }

 protected:
  static constexpr Millis kTimeout{1000};
  virtual async::Task<Status> write() = 0;

  History& history_;
  SimCluster& cluster_;
  SimClient client_;

 private:
  async::Task<void> run(async::Duration pause);

  async::TaskScope scope_{client_.loop()};
  std::map<async::Instant, async::Instant> acknowledged_;  // The key is the time of sending.
  std::string last_error_;
};

// Repeats each append or put, with acks=-1, until it is acknowledged. History checks the rows.
class BucketCanary final : public Canary {
 public:
  BucketCanary(async::SimWorld& world, History& history, SimCluster& cluster, const std::string& table,
               model::TableBucket bucket, bool keyed)
      : Canary(world, history, cluster, fmt::format("{}-{}", table, bucket.bucket)),
        bucket_(bucket),
        keyed_(keyed) {}

 private:
  async::Task<Status> write() override;
  async::Task<Status> append();
  async::Task<Status> put();

  const model::TableBucket bucket_;
  const bool keyed_;
  const KeyedTable table_;
  model::WriterId writer_ = model::kNoWriter;
  model::BatchSequence sequence_{0};
  std::optional<Slice> batch_;
};

// Commits growing offsets of the topic sim.log for the group of its name, and checks that none is lost.
class GroupCanary final : public Canary {
 public:
  using Canary::Canary;
  const std::string& coordinator() const { return coordinator_; }

 private:
  async::Task<Status> write() override;
  async::Task<Status> check_and_commit();
  template <class Response, class Request>
  async::Task<Result<Response>> call(std::string server, Request request);

  std::string coordinator_;
  int32_t lookups_ = 0;
  int64_t committed_ = 0;
};

}  // namespace strom::sim
