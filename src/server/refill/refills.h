// Refills: the active coordinator's work for INSERT OVERWRITE, TRUNCATE and CREATE OR REPLACE. It serves
// their clients, runs one job for each unfinished refill, and deletes the successors that nothing needs.
// Lives on: the home shard, for one term. Rationale: docs/decisions/0121-refills.md. Fluss has no
// counterpart.
#pragma once

#include <map>
#include <memory>

#include "server/refill/refill_job.h"
#include "server/refill/successor_checks.h"

namespace strom::server {

class Refills {
 public:
  struct Keepers {
    DroppedTables& dropped;
    Replacements& replacements;
  };
  // All references outlive it. No control request may use the connections of `channels`.
  Refills(const Services& home, coordinator::Coordinator& coordinator, coordinator::Lake& lake,
          Keepers keepers, ServerChannels channels);
  // It is called once the coordinator has started.
  void start();
  async::Task<void> stop() { return scope_.stop(); }

  async::Task<Result<proto::RefillResponse>> serve(proto::RefillRequest request, std::string client);

 private:
  // What this term knows of a statement's client. A new term starts every lease again.
  struct Lease {
    async::Instant heard;
    bool has_left = false;
    std::string failure = {};                          // of its job
    std::shared_ptr<BackupUploads> uploads = nullptr;  // of the successor
  };
  struct Statement {
    model::TablePath path;
    model::TableId table;
    model::SchemaId schema;
    model::ReplacementId id;
    model::RefillScope scope;
    bool with_rows = false;
    bool is_switch = false;
    std::optional<model::TableId> successor = std::nullopt;  // of a switch, once its client has created that
  };
  struct Secured {
    std::optional<proto::RefillResponse> early = std::nullopt;  // There can be no decision now.
    model::TableId successor = {};
    int64_t records = 0;
  };

  // refills.cc
  Lease& lease_of(const model::TablePath& table, model::ReplacementId id);
  bool has_lapsed(const Lease& lease, async::Duration limit) const;
  void ensure_job(const coordinator::TableState& table);
  async::Task<void> run_job(std::shared_ptr<RefillJob> job, model::TablePath path, model::TableId table);
  bool is_needed(const coordinator::TableState& successor);
  std::vector<coordinator::Event> due_events(bool& has_work);
  async::Task<void> keep_watching();
  // refill_requests.cc
  async::Task<Result<std::string>> find_obstacle(Statement statement);
  async::Task<Result<proto::RefillResponse>> begin(Statement statement, std::string client);
  // Returns null unless the statement has a lease, or may have had one from an earlier coordinator.
  Lease* find_lease(const Statement& statement);
  async::Task<Result<Secured>> secure_successor(Statement statement);
  std::string backup_warning(const Statement& statement) const;
  Status renew(const Statement& statement);
  async::Task<Result<int64_t>> fsync_bucket(model::TableBucket bucket);
  async::Task<Result<proto::RefillResponse>> decide(Statement statement, std::string client);
  bool is_decided(const Statement& statement) const;
  Result<proto::RefillResponse> report(const Statement& statement);
  async::Task<Result<proto::RefillResponse>> wait(Statement statement);
  async::Task<Result<proto::RefillResponse>> leave(Statement statement);
  // switch_requests.cc
  async::Task<Result<proto::RefillResponse>> serve_switch(Statement statement,
                                                          proto::RefillRequest::Action action,
                                                          std::string client);
  bool is_switched(const Statement& statement) const;
  proto::RefillResponse report_switch(const Statement& statement) const;
  async::Task<Result<proto::RefillResponse>> decide_switch(Statement statement, std::string client);

  const Services& home_;
  coordinator::Coordinator& coordinator_;
  const coordinator::State& state_;
  coordinator::Lake& lake_;
  DroppedTables& dropped_;
  Replacements& replacements_;
  async::TaskScope scope_;
  const RefillSite site_;
  int64_t first_own_id_ = 0;  // Earlier coordinators have given out the IDs before it.
  std::map<std::pair<model::TablePath, model::ReplacementId>, Lease> leases_;
  std::map<model::TableId, std::shared_ptr<RefillJob>> jobs_;
};

// A client renews its lease far more often.
inline constexpr async::Duration kRefillLease = std::chrono::seconds(30);

}  // namespace strom::server
