// GroupCoordinator: serves the consumer groups of one bucket of the internal table, for one leader epoch. It
// runs a GroupSet in a CoordinatorLoop. Lives on: the bucket's shard.
// Design: docs/decisions/0058-consumer-groups.md.
#pragma once

#include <memory>

#include "kafka/group/group_set.h"
#include "server/groups/coordinator_loop.h"
#include "server/groups/group_store.h"

namespace strom::server {

using GroupConsistency = Consistency;

struct GroupRequest {
  using Finish = std::move_only_function<void()>;

  GroupConsistency consistency = GroupConsistency::kConfirmed;
  // Runs at most once. It calls `finish` once, when it has its result, which may be in a reply of the set.
  std::move_only_function<void(kafka::GroupSet& groups, kafka::GroupTime now, Finish finish)> operation;
  CoordinatorLoop::Release release;
};

class GroupCoordinator final : public CoordinatorLoop {
 public:
  using IsMirrored = std::function<bool(model::TableId)>;

  // `scope` and `clock` outlive it.
  GroupCoordinator(async::TaskScope& scope, const Clock& clock, model::BucketId bucket,
                   std::unique_ptr<GroupStore> store, const kafka::GroupLimits& limits,
                   kafka::TopicLookup topics = nullptr, IsMirrored is_mirrored = nullptr);

  // Operations run in the order of these calls. They are queued while the groups are loaded.
  void submit(GroupRequest request);

 private:
  bool is_leader() const override { return store_->is_leader(); }
  bool is_replicated() const override { return store_->is_replicated(); }
  async::Task<Status> load() override;
  void tick() override;
  Millis next_deadline() const override { return groups_->next_deadline(); }
  bool has_changes() const override { return groups_->has_changes(); }
  bool collect_changes() override;
  async::Task<Status> write_changes() override;
  void abort_requests() override { groups_->abort_requests(kafka::Code::kNotCoordinator); }
  async::Task<void> discard() override;

  kafka::GroupTime now() const;

  const Clock& clock_;
  std::unique_ptr<GroupStore> store_;  // null once it has finished
  const IsMirrored is_mirrored_;       // may be null
  const Millis expiry_interval_;
  Millis next_expiry_{0};
  std::unique_ptr<kafka::GroupSet> groups_;  // null once it has finished
  std::vector<kafka::GroupRow> unstored_;    // not known to be stored
};

}  // namespace strom::server
