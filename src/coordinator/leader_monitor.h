// LeaderMonitor: asks the replicas of buckets whose leader is missing, has not confirmed its role, or is not
// the preferred one, and confirms or moves that leader. It is idle while there are no such buckets.
// docs/decisions/0049-self-healing.md. Lives on: the coordinator's loop. Upstream has no counterpart.
#pragma once

#include <functional>
#include <map>

#include "coordinator/coordinator.h"
#include "coordinator/replica_reports.h"

namespace strom::coordinator {

class LeaderMonitor {
 public:
  using SealedEnds = std::map<TableBucket, model::Offset>;
  struct Config {
    async::Duration preferred_delay;  // strom.preferred-leader.delay; 0: leaders do not return
    // Reads from the metadata store where the logs ended that a server sealed at its graceful shutdown.
    std::function<async::Task<Result<SealedEnds>>(ServerId)> sealed_ends;
  };
  // `coordinator` and `control` outlive it.
  LeaderMonitor(async::EventLoop& loop, Coordinator& coordinator, ControlClient& control, Config config)
      : coordinator_(coordinator), control_(control), config_(std::move(config)), scope_(loop) {}

  void start() { scope_.spawn(run()); }
  async::Task<void> stop() { return scope_.stop(); }

 private:
  // Copies: the state changes while the servers are asked.
  struct Subject {
    PhysicalTablePath path;
    BucketState bucket;
    ServerId preferred;
  };
  using Subjects = std::map<TableBucket, Subject>;
  using Reports = std::map<TableBucket, BucketReports>;
  struct Survey {
    Subjects activating;
    Subjects leaderless;
    Subjects displaced;  // their preferred replica has been in sync for long enough
    MoveLeaders event;
    StartRebalance into_racks;  // of buckets that have lacked a replica in their leader rack for long enough
    bool idle = true;           // nothing can come up before Coordinator::changed()
  };
  struct InSyncSince {
    async::Instant time;
    model::Incarnation incarnation;
    LeaderEpoch leader_epoch;
  };

  async::Task<void> run();
  Survey survey();
  bool is_due(const TableBucket& bucket, const BucketState& now, ServerId preferred,
              std::map<TableBucket, InSyncSince>& timers);
  void find_misplaced(Survey& found);
  async::Task<Reports> ask(ReportQuestions questions);
  async::Task<void> check_activating(Survey& found);
  async::Task<void> check_leaderless(Survey& found);
  async::Task<void> add_absent_witnesses(const Subjects& subjects, Reports& reports);
  async::Task<void> check_displaced(Survey& found);

  Coordinator& coordinator_;
  ControlClient& control_;
  const Config config_;
  std::map<TableBucket, InSyncSince> timers_;  // of preferred replicas that do not lead
  int leaderless_rounds_ = 0;                  // in a row
  std::map<TableBucket, async::Instant> misplaced_since_;
  async::TaskScope scope_;
};

}  // namespace strom::coordinator
