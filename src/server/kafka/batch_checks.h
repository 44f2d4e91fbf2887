// BatchChecks: validates the batches of one Produce request, within a limit on the bytes that this reads and
// decompresses. A value: it may cross threads.
#pragma once

#include <vector>

#include "kafka/produced_batch.h"

namespace strom::server {

class BatchChecks {
 public:
  static constexpr size_t kMaxRequestBytes = 256 << 20;
  static constexpr size_t kMaxInvalidRecords = 1000;  // that are named, in all batches together

  // The arguments are those of kafka::accept_batch().
  void add(Slice records, size_t headroom, kafka::ProduceRules rules);

  // Checks the next batches as long as that takes at most `budget` bytes in all. It may give up on one.
  void run_within(size_t budget, RawBuffer& scratch);
  // Checks the next batch, whatever it takes, and those that follow it within `budget`.
  void run_at_least_one(size_t budget);
  // Fails the batches that have not been checked.
  void give_up(const Error& reason);

  bool done() const { return results_.size() == batches_.size(); }
  // In the order of add().
  std::vector<Result<kafka::ProducedBatch>>& results() { return results_; }
  // Pairs of a position in results(), and a record for which that batch was refused.
  std::vector<std::pair<size_t, kafka::InvalidRecord>>& invalid_records() { return invalid_records_; }

 private:
  struct Batch {
    Slice records;
    size_t headroom = 0;
    kafka::ProduceRules rules;
  };
  Result<kafka::ProducedBatch> check_next(size_t max_decompressed, RawBuffer& scratch);
  void name_invalid_records(kafka::Code refusal, const kafka::ProduceRules& rules, RawBuffer& scratch);

  std::vector<Batch> batches_;
  std::vector<Result<kafka::ProducedBatch>> results_;
  std::vector<std::pair<size_t, kafka::InvalidRecord>> invalid_records_;
  size_t spent_ = 0;
};

}  // namespace strom::server
