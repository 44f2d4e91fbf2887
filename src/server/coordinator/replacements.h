// Replacements: what the active coordinator does around the events of coordinator/replace/plan.h. It decides
// which partitions are kept, prepares their replicas, checks them after an undo, and releases records at
// their deadline. Lives on: the home shard, for one term. Rationale: docs/decisions/0090-undrop.md. Fluss has
// no counterpart.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "rpc/proto/dropped.pb.h"
#include "server/coordinator/dropped_tables.h"

namespace strom::server {

class Replacements {
 public:
  using Mode = DropRequest::Mode;
  using Listed = std::vector<proto::PbReplacement>;  // the latest first
  using Submit = std::function<async::Task<Status>(coordinator::AlterTable)>;

  // What a statement has removed. It is absent if that is nothing, or if the mode asks for no undo.
  using Removed = std::optional<proto::PbReplacement>;
  struct PartitionDrop {
    std::string warning = {};
    Removed removed = std::nullopt;
  };

  // All references outlive it.
  Replacements(const Services& home, DroppedTables::Surroundings around, DroppedTables& dropped);
  // It is called once the coordinator has started.
  void start() { scope_.spawn(keep_releasing()); }
  async::Task<void> stop() { return scope_.stop(); }

  // First tiers a primary-key partition that has rows in the lake. If that fails or takes ten seconds, it
  // drops the partition anyway and returns a warning. A purge also deletes the kept partitions of that name.
  async::Task<Result<PartitionDrop>> drop_partition(coordinator::DropPartition event, Mode mode,
                                                    std::string client);
  // Calls `submit` with the event, and keeps the partitions that its options expire.
  async::Task<Result<Removed>> alter(coordinator::AlterTable event, Mode mode, Submit submit);

  // Returns the records of an existing table, or all.
  async::Task<Result<Listed>> list(std::optional<model::TablePath> path);
  // It has the contract of client/replacements.h.
  async::Task<Result<proto::UndoReplacementResponse>> undo(model::TablePath path, model::ReplacementId id,
                                                           bool accept_loss, std::string client);
  // Deletes what the tables that have or had this name keep, and returns the records concerned.
  async::Task<Result<Listed>> purge(model::TablePath path, std::optional<model::ReplacementId> id,
                                    std::string client);
  // Does the same for an existing table, or only for its kept partitions of one name. It also deletes the
  // tables that this one has replaced, if they may have that partition, or with `needs_proof` if they list
  // it.
  async::Task<Result<Listed>> erase(coordinator::ReleaseReplacements event, std::string client,
                                    bool needs_proof = false);

  // Returns the document of the cut, which a reader of the table's lake needs during an undo.
  async::Task<Result<std::string>> cut_of(model::TablePath path, model::ReplacementId id);

  // Sets the deadline from strom.drop.keep-time. Without `id`, it takes the next one.
  coordinator::KeepReplaced begin_keeping(std::optional<model::ReplacementId> id = std::nullopt);
  // Notes how much disk an unpartitioned log takes, whose rows a refill is about to replace.
  async::Task<void> measure_log(model::TableId table, coordinator::KeepReplaced& keep);
  // It also knows the last few refills whose records have reached their deadline.
  Removed find(model::ReplacementId id) const;
  Removed find_switch(const model::TablePath& path, model::ReplacementId id) const;

 private:
  // replacements.cc
  bool wants_undo(Mode mode) const;
  proto::PbReplacement describe(const coordinator::ReplacementState& replacement) const;
  proto::PbReplacement describe(const coordinator::DroppedState& replaced) const;
  async::Task<Result<Listed>> release(coordinator::ReleaseReplacements event, std::string client);
  // Describes a removal before it happens, with the obstacle if it will not be kept.
  proto::PbReplacement describe_removal(const coordinator::TableState& table, model::Replacement::Kind kind,
                                        const std::vector<std::string>& names) const;
  Removed complete_removal(proto::PbReplacement removal, const coordinator::KeepReplaced& keep) const;
  DropPreparation prepare(model::TableId table, std::set<model::PartitionId> partitions);
  async::Task<void> keep_releasing();
  // tiered_drop.cc
  async::Task<Result<PartitionDrop>> prepare_and_drop(coordinator::DropPartition event, std::string name,
                                                      bool keeps, std::string client);
  async::Task<Status> tier_to_end(model::TablePath path, model::PartitionId partition,
                                  DropPreparation& preparation);
  // undo.cc
  enum class Tiering : uint8_t { kRequired, kSkipped };
  async::Task<Result<proto::UndoReplacementResponse>> undo_refill(coordinator::DecideRefill event,
                                                                  std::string client);
  // Returns nothing unless the replacement is a switch.
  async::Task<Result<std::optional<proto::UndoReplacementResponse>>> undo_switch(model::TablePath path,
                                                                                 model::ReplacementId id,
                                                                                 bool accept_loss,
                                                                                 std::string client);
  async::Task<Status> submit_undo(coordinator::Undo undo, Tiering tiering, std::string client);
  // `back` reverses the undo that has attached these partitions.
  async::Task<Result<proto::UndoReplacementResponse>> await_undo(model::TableId id, coordinator::Undo back,
                                                                 std::set<model::PartitionId> partitions,
                                                                 std::string client);
  async::Task<Error> roll_back(coordinator::Undo back, model::TableBucket lost, std::string client);

  const Services& home_;
  coordinator::Coordinator& coordinator_;
  coordinator::Salvage& salvage_;
  coordinator::Lake& lake_;
  DroppedTables& dropped_;
  const ServerChannels channels_;
  int64_t next_id_ = 0;  // Statements that are still being prepared have the IDs before it.
  std::map<model::ReplacementId, proto::PbReplacement> ended_refills_;
  async::TaskScope scope_;
};

}  // namespace strom::server
