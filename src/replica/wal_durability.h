// WalDurability: commits a diskless bucket's rows once the write-ahead log has them. It serves one leader
// epoch. Lives on: the bucket's shard. Rationale: docs/decisions/0075-diskless-tables.md.
#pragma once

#include "replica/replica.h"
#include "replica/wal_port.h"

namespace strom::replica {

// WalTerm: how far the write-ahead log has taken the log of a diskless leader. Values.
//     span.start        committed         sent            log end
//         | - durable ---- | - in flight - | - unsent ------ |
struct WalTerm {
  model::WalSpan span;
  model::Offset sent;
  model::Offset committed;
  // Remote storage has this schema, and all schemas that existed when the log ended at `schemas_checked`.
  model::SchemaId schema;
  model::Offset schemas_checked{0};
  // No write is accepted before the remote log reaches this offset, because a successor would stop short of
  // it.
  model::Offset upload_first{0};
  bool awaits_schema = false;
  uint64_t counted_bytes = 0;  // of log::LogCounters::appended_bytes
  uint64_t unsent_bytes = 0;
  uint64_t uncommitted_bytes = 0;
  async::Instant waiting_since = {};
  // The batches from here to `sent` go into the stream again, before any new one.
  std::optional<model::Offset> copy_from = std::nullopt;
};

class WalDurability final : public Durability {
 public:
  // The configuration and the scope are the replica's.
  WalDurability(Replica& replica, const Replica::Config& config, async::TaskScope& scope)
      : replica_(replica), log_(replica.log()), config_(config), scope_(scope) {}

  async::Task<Status> prepare_term(const model::LeaderAndIsr& role, async::StopSource& stop) override;
  async::Task<Result<model::Offset>> find_loss(const model::LeaderAndIsr& role) override;
  Status admit(Acks acks) const override;
  bool awaits_commit(Acks /*acks*/) const override { return true; }
  std::string_view awaited() const override { return "object storage"; }
  void note_append() override;
  std::optional<model::Offset> durable_end() const override { return term_->committed; }
  async::Task<Error> refusal(Error error) const override;
  WalDurability* wal() override { return this; }
  WalLoad* wal_load() const override { return &config_.wal->load(); }
  model::Offset retain_from() const override;
  bool has_only_copy() const override;
  void close() override;

  // Returns null unless the replica leads.
  const WalTerm* term() const { return replica_.is_leader() ? term_.get() : nullptr; }
  bool has_batches() const {
    return term() != nullptr && !term_->awaits_schema &&
           term_->copy_from.value_or(term_->sent) < log_.end_offset();
  }
  // Returns the next batches, which the caller must bring into the term's stream. One call at a time.
  async::Task<Result<std::optional<remote::wal::Chunk>>> read(size_t max_bytes);
  // Makes read() repeat the term's batches from that offset on. Returns false if the log lacks them.
  bool rewind(model::Offset from);
  // Those batches are durable, and no successor can miss them.
  void commit(const remote::wal::Entry& entry);

 private:
  async::Task<Result<std::optional<remote::wal::Chunk>>> read_copy(size_t max_bytes);
  remote::wal::Chunk chunk_of(log::ReadResult read) const;
  async::Task<void> persist_schemas();

  Replica& replica_;
  log::Log& log_;
  const Replica::Config& config_;
  async::TaskScope& scope_;
  std::unique_ptr<WalTerm> term_;
};

}  // namespace strom::replica
