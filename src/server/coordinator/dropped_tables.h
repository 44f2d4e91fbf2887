// DroppedTables: what the active coordinator does around the events of coordinator/dropped/plan.h. It decides
// which drops are kept, checks an undropped table's replicas, and expires entries. Lives on: the home shard,
// for one term. Rationale: docs/decisions/0090-undrop.md. Fluss has no counterpart.
#pragma once

#include "base/metrics.h"
#include "server/coordinator/drop_preparation.h"
#include "server/core/context.h"

namespace strom::server {

struct DropRequest {
  enum class Mode : uint8_t {
    kUnspecified,  // from a Fluss or Kafka client: see strom.drop.keep-all
    kKeep,
    kPurge,
  };
  Mode mode = Mode::kUnspecified;
  bool ignore_if_missing = false;
  std::optional<model::TableId> id = std::nullopt;
  std::optional<Millis> protect = std::nullopt;
  std::string client = {};  // for the log
};

struct UndropOutcome {
  model::DroppedTable entry;
  int32_t leaderless_buckets = 0;
  bool created_database = false;
  bool may_lack_rows = false;
};

class DroppedTables {
 public:
  // An entry with `expired` set stands for a table that cannot be undropped, even if it has no node.
  using Entries = std::vector<model::DroppedTable>;

  struct Surroundings {
    coordinator::Coordinator& coordinator;
    coordinator::Salvage& salvage;
    coordinator::Lake& lake;
    ServerChannels channels;
  };
  // All outlive it.
  DroppedTables(const Services& home, Surroundings around, const MetricScope& metrics);
  // To be called once the coordinator has started.
  void start() {
    scope_.spawn(keep_expiring());
    scope_.spawn(keep_purging_lakes());
  }
  async::Task<void> stop() { return scope_.stop(); }

  // These return the dropped tables, and have the errors of their events.
  async::Task<Result<Entries>> drop_table(model::TablePath path, DropRequest request);
  async::Task<Result<Entries>> drop_database(std::string name, bool cascade, DropRequest request);
  // By name, and then the latest drop first.
  Entries list(const std::optional<std::string>& database) const;
  // These have the contracts of client/dropped_tables.h.
  async::Task<Result<UndropOutcome>> undrop(model::TablePath path, std::optional<model::TableId> id,
                                            bool accept_loss, std::string client);
  async::Task<Result<Entries>> purge(model::TablePath path, std::optional<model::TableId> id,
                                     std::string client);
  async::Task<Status> protect(model::TablePath path, model::TableId id, Millis duration);
  // Deletes the data of the oldest of these tables that is not protected, and returns it.
  async::Task<Result<Entries>> expire_early(std::vector<model::TableId> tables);

  // switch.cc. They return once the name's new table has leaders, or has had some time for that.
  // The decision follows `may_decide` at once.
  async::Task<Status> switch_to_successor(coordinator::SwitchTable event, std::function<Status()> may_decide,
                                          std::string client);
  // The entry of `event.next` exists at the call. As an undrop does, it turns back if a bucket has lost rows.
  using NextId = std::function<model::ReplacementId()>;
  async::Task<Result<UndropOutcome>> switch_back(coordinator::SwitchTable event, NextId next_id,
                                                 std::string client);

 private:
  using RollBack = std::function<async::Task<Error>(model::TableBucket lost)>;

  // dropped_tables.cc
  model::Timestamp drop_time(const model::TablePath& path, model::Timestamp now) const;
  async::Task<Status> drop_and_keep(model::TableId id, coordinator::KeepDropped keep, std::string client);
  // Returns whether a lake table stays, because nothing shows that it is this table's.
  async::Task<Result<bool>> purge_entry(model::TableId id, std::string client);
  async::Task<void> keep_expiring();
  async::Task<void> keep_purging_lakes();
  model::Timestamp now() const { return home_.now(); }
  // undrop.cc
  async::Task<Status> attach(coordinator::UndropTable event, std::string client);
  async::Task<Result<UndropOutcome>> await_leaders(UndropOutcome outcome, bool accept_loss,
                                                   RollBack roll_back);
  // switch.cc
  async::Task<Status> submit_switch(coordinator::SwitchTable event, std::function<Status()> may_decide,
                                    std::string client);

  const Services& home_;
  coordinator::Coordinator& coordinator_;
  coordinator::Salvage& salvage_;
  coordinator::Lake& lake_;
  const ServerChannels channels_;
  const Gauge kept_;
  const Gauge kept_bytes_;
  const Counter expired_early_;
  async::TaskScope scope_;
};

// Returns strom.drop.keep-time, limited so that no deadline overflows.
Millis drop_keep_time(const Options& options);
// Returns kTableNotExist for a name, or a name and an ID, that has no entry.
Error no_dropped_table(const model::TablePath& path, std::optional<model::TableId> id);

}  // namespace strom::server
