#include "server/kafka/batch_checks.h"

namespace strom::server {

void BatchChecks::add(Slice records, size_t headroom, kafka::ProduceRules rules) {
  batches_.push_back({std::move(records), headroom, rules});
}

Result<kafka::ProducedBatch> BatchChecks::check_next(size_t max_decompressed, RawBuffer& scratch) {
  const Batch& batch = batches_[results_.size()];
  if (spent_ >= kMaxRequestBytes) {
    return kafka::error(kafka::Code::kMessageTooLarge,
                        "the batches of a request decompress to more than {} bytes; send smaller requests",
                        kMaxRequestBytes);
  }
  kafka::ProduceRules rules = batch.rules;
  rules.max_decompressed_bytes = max_decompressed;
  auto result = kafka::accept_batch(batch.records, batch.headroom, rules, scratch);
  // Setting up a decoder costs about as much as this many bytes.
  constexpr size_t kMinCost = 2048;
  spent_ += std::max({batch.records.size(), scratch.size(), kMinCost});
  if (!result.ok()) name_invalid_records(kafka::code_of(result.error()), rules, scratch);
  return result;
}

void BatchChecks::name_invalid_records(kafka::Code refusal, const kafka::ProduceRules& rules,
                                       RawBuffer& scratch) {
  const size_t room = kMaxInvalidRecords - invalid_records_.size();
  if (room == 0 || (refusal != kafka::Code::kInvalidRecord && refusal != kafka::Code::kInvalidTimestamp))
    return;
  const ByteView records = batches_[results_.size()].records.view();
  for (kafka::InvalidRecord& record : kafka::find_invalid_records(records, rules, room, scratch))
    invalid_records_.emplace_back(results_.size(), std::move(record));
  spent_ += std::max(records.size(), scratch.size());
}

void BatchChecks::run_within(size_t budget, RawBuffer& scratch) {
  const size_t end = spent_ + budget;
  while (!done() && spent_ + batches_[results_.size()].records.size() <= end) {
    auto result = check_next(std::min(end - spent_, kafka::kMaxBatchBytes), scratch);
    if (result.code() == kafka::embed(kafka::Code::kMessageTooLarge)) return;
    results_.push_back(std::move(result));
  }
}

void BatchChecks::run_at_least_one(size_t budget) {
  RawBuffer scratch;
  const size_t end = spent_ + budget;
  while (!done() && spent_ <= end) results_.push_back(check_next(kafka::kMaxBatchBytes, scratch));
}

void BatchChecks::give_up(const Error& reason) {
  while (!done()) results_.emplace_back(reason);
}

}  // namespace strom::server
