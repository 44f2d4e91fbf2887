// IsrDurability: commits what all in-sync replicas have. To change the ISR it asks the coordinator, and
// counts on nothing before the response. Lives on: the bucket's shard. Rules:
// docs/decisions/0010-replication.md.
#pragma once

#include "replica/replica.h"

namespace strom::replica {

class IsrDurability final : public Durability {
 public:
  // The configuration and the scope are the replica's.
  IsrDurability(Replica& replica, const Replica::Config& config, async::TaskScope& scope)
      : replica_(replica), state_(replica.state()), config_(config), scope_(scope) {}

  async::Task<Status> prepare_term(const model::LeaderAndIsr& role, async::StopSource& stop) override;
  async::Task<Result<model::Offset>> find_loss(const model::LeaderAndIsr& role) override;
  Status admit(Acks acks) const override;
  bool awaits_commit(Acks acks) const override { return acks == Acks::kAll; }
  std::string_view awaited() const override { return "replication"; }
  void note_append() override;
  std::optional<model::Offset> durable_end() const override;
  async::Task<Error> refusal(Error error) const override;
  void lead(bool new_term) override;
  void stop_leading() override;
  bool holds_commits() const override { return awaited_count_ > 0; }
  size_t min_in_sync() const override;
  void update_min_in_sync() override { followers_->set_min_in_sync(min_in_sync()); }
  void review_in_sync() override;
  Status hear(const Followers::Claim& claim) override;
  bool tell(model::ServerId server) override { return followers_->tell(server, replica_.high_watermark()); }
  bool can_serve_reads(model::ServerId follower) const override;

 private:
  async::Instant now() const { return replica_.loop().now(); }
  async::Task<void> change_in_sync();
  std::optional<model::IsrChange> next_isr_change();
  void take_in_sync(const model::LeaderAndIsr& state);
  void count_isr(bool new_term);
  async::Task<void> await_count();

  Replica& replica_;
  const model::LeaderAndIsr& state_;
  const Replica::Config& config_;
  async::TaskScope& scope_;
  std::optional<Followers> followers_;  // while it leads
  model::LeaderEpoch isr_epoch_{-1};    // of the change_in_sync() that runs
  bool awaits_order_ = false;           // the coordinator refuses what this leader asks
  // The last one that count_isr() or stop_leading() has seen.
  model::LeaderAndIsr last_state_{.isr = {}, .bucket_epoch = model::BucketEpoch(-1)};
  int64_t awaited_count_ = 0;  // of ISR changes, until the log's data directory has it
};

}  // namespace strom::replica
