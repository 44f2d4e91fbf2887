// TransactionCoordinator: serves the transactional IDs of one bucket of the internal table, for one leader
// epoch. It runs a TransactionSet in a CoordinatorLoop, reads the rows of finished IDs on demand, and
// delivers markers. Lives on: the bucket's shard. Design: docs/decisions/0103-transaction-coordinator.md.
#pragma once

#include "kafka/transaction/transaction_set.h"
#include "server/groups/led_bucket.h"
#include "server/transactions/transaction_shard.h"

namespace strom::server {

struct TransactionRequest {
  using Finish = std::move_only_function<void(Consistency)>;

  std::string id;  // whose row the operation needs, or empty
  Consistency expected = Consistency::kConfirmed;
  // Runs at most once. It calls `finish` once, when it has its result, which may be in a reply of the set.
  std::move_only_function<void(kafka::TransactionSet& set, kafka::TransactionTime now, Finish finish)>
      operation;
  CoordinatorLoop::Release release;
};

class TransactionCoordinator final : public CoordinatorLoop {
 public:
  // `shard` outlives it.
  TransactionCoordinator(TransactionShard& shard, const std::shared_ptr<replica::Replica>& replica);

  // The operations on one ID run in the order of these calls.
  void submit(TransactionRequest request);

 private:
  bool is_leader() const override { return store_->is_leader(); }
  bool is_replicated() const override { return store_->is_replicated(); }
  async::Task<Status> load() override;
  void tick() override;
  Millis next_deadline() const override { return set_->next_deadline(); }
  bool has_changes() const override { return set_->has_changes(); }
  bool collect_changes() override;
  async::Task<Status> write_changes() override;
  void abort_requests() override { set_->abort_requests(kafka::Code::kNotCoordinator); }
  async::Task<void> discard() override;

  kafka::TransactionTime now() const { return {monotonic_time(), shard_.services.now()}; }
  void execute_with_row(TransactionRequest request);
  void execute(TransactionRequest request);
  async::Task<Status> restore_row(std::string id);
  async::Task<void> read_row(std::string id);
  void start_deliveries();
  async::Task<void> deliver(kafka::MarkerDelivery delivery);

  TransactionShard& shard_;
  const model::LeaderEpoch epoch_;
  std::unique_ptr<LedBucket> store_;            // null once it has finished
  std::unique_ptr<kafka::TransactionSet> set_;  // likewise
  std::vector<kafka::TransactionRow> unstored_;
  // The requests for each ID whose row is being read. Nothing can change that row meanwhile.
  std::map<std::string, std::vector<TransactionRequest>> reading_;
  async::TaskScope tasks_;
  LogGate delivery_log_;
  LogGate timeout_log_;
};

}  // namespace strom::server
