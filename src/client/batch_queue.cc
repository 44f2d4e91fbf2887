#include "client/batch_queue.h"

#include <algorithm>
#include <utility>

namespace strom::client {

namespace {

// Fluss's server has room for 131,072 changes of one put, and an update makes two.
constexpr int32_t kMostRows = 60'000;

// Servers give these codes only before they write a batch.
bool is_refusal(ErrorCode code) {
  return code == ErrorCode::kLeaderNotAvailable || code == ErrorCode::kUnknownTableOrBucket ||
         code == ErrorCode::kTableNotExist || code == ErrorCode::kPartitionNotExists ||
         code == ErrorCode::kOutOfOrderSequence || code == ErrorCode::kStorageBackpressure ||
         code == ErrorCode::kNotEnoughReplicas;
}

}  // namespace

Status BatchQueue::add(const format::RowValue& row, format::ChangeType change, async::Instant now) {
  if (encoder_ == nullptr) {
    encoder_ = settings_.make_encoder(next_number());
    first_row_ = now;
  }
  Status status = encoder_->add(row, change);
  if (!status.ok()) {
    if (encoder_->rows() == 0) encoder_.reset();
    return status;
  }
  if (change == format::ChangeType::kDelete) deleted_.push_back(row);
  memory_ += encoder_->value_bytes() - filled_;
  filled_ = encoder_->value_bytes();
  if (filled_ >= settings_.batch_bytes || encoder_->rows() >= kMostRows) seal();
  return status;
}

size_t BatchQueue::add_block_rows(const format::arrow::BlockRows& rows, std::span<const uint32_t> chosen,
                                  async::Instant now) {
  // Even the largest row then leaves the batch below the encoder's limit.
  const size_t limit = std::min(settings_.batch_bytes, 2 * format::arrow::BlockRows::kLargestRowBytes);
  if (filled_ >= limit) seal();
  if (encoder_ == nullptr) {
    encoder_ = settings_.make_encoder(next_number());
    first_row_ = now;
  }
  const size_t most = std::min(chosen.size(), static_cast<size_t>(kMostRows - encoder_->rows()));
  size_t count = 0;
  size_t bytes = filled_;
  do {
    bytes += rows.value_bytes(chosen[count++]);
  } while (count < most && bytes < limit);
  encoder_->add_block_rows(rows, chosen.first(count));
  memory_ += bytes - std::exchange(filled_, bytes);
  if (filled_ >= limit || encoder_->rows() >= kMostRows) seal();
  return count;
}

void BatchQueue::add_batch(const MakeBatch& make, int32_t rows, async::Instant now) {
  STROM_CHECK(!settings_.repeatable, "a repeatable writer takes no encoded batches");
  seal();
  push(make(next_number()), rows, now);
}

void BatchQueue::seal() {
  if (encoder_ == nullptr) return;
  const int32_t rows = encoder_->rows();
  Buffer bytes = settings_.repeatable
                     ? encoder_->finish_as(settings_.repeatable->fingerprint(rows, settings_.schema))
                     : encoder_->finish();
  sealed_bytes_ += filled_;
  memory_ -= std::exchange(filled_, 0);
  encoder_.reset();
  push(Slice::own(std::move(bytes)), rows, first_row_);
  batches_.back().deleted = std::exchange(deleted_, {});
}

void BatchQueue::push(rpc::Payload bytes, int32_t rows, async::Instant first_row) {
  memory_ += bytes.size();
  batches_.push_back({.sequence = next_, .bytes = std::move(bytes), .rows = rows, .first_row = first_row});
  next_ = next_.next();
}

PendingBatch* BatchQueue::next_to_send(async::Instant now) {
  if (failed_ || now < retry_at_ || on_their_way_ >= settings_.max_in_flight) return nullptr;
  // The oldest and those behind it, no more than the servers remember.
  const size_t window = std::min(batches_.size(), settings_.max_in_flight);
  for (size_t i = 0; i < window; ++i) {
    PendingBatch& batch = batches_[i];
    if (!batch.on_its_way && !batch.acknowledged) return &batch;
  }
  return nullptr;
}

void BatchQueue::sent(PendingBatch& batch, async::Instant now) {
  ++batch.attempts;
  batch.sent = now;
  batch.on_its_way = true;
  batch.was_first = &batch == &batches_.front();
  ++on_their_way_;
}

void BatchQueue::answered(PendingBatch& batch, Result<model::Offset> answer) {
  batch.on_its_way = false;
  --on_their_way_;
  if (answer.ok()) {
    batch.acknowledged = true;
    batch.offset = *answer;
  } else {
    batch.may_be_written = batch.may_be_written || !is_refusal(answer.code());
    batch.error = std::move(answer).error();
    failed_ = true;
  }
}

std::optional<PendingBatch> BatchQueue::pop_acknowledged() {
  if (batches_.empty() || !batches_.front().acknowledged) return std::nullopt;
  PendingBatch batch = std::move(batches_.front());
  batches_.pop_front();
  memory_ -= batch.bytes.size();
  backoff_.reset();
  return batch;
}

std::optional<Error> BatchQueue::take_failure() {
  if (!failed_ || on_their_way_ > 0) return std::nullopt;
  failed_ = false;
  std::optional<Error> first;
  for (PendingBatch& batch : batches_) {
    if (!batch.error) continue;
    Error error = *std::exchange(batch.error, std::nullopt);
    // It came before one in front of it, which had failed or was overtaken: sent again, it fits.
    if (error.code == ErrorCode::kOutOfOrderSequence && !batch.was_first) continue;
    if (!first || (may_pass(first->code) && !may_pass(error.code))) first = std::move(error);
  }
  return first;
}

int64_t BatchQueue::unacknowledged_rows() const {
  int64_t rows = encoder_ ? encoder_->rows() : 0;
  for (const PendingBatch& batch : batches_) rows += batch.rows;
  return rows;
}

}  // namespace strom::client
