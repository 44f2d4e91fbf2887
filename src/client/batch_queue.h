// BatchQueue: what a writer has for one bucket: the batch that is being filled, and those that are not
// acknowledged yet, in their order. Decides what is sent when; sends nothing itself.
//
//   acknowledged | [3 sent][4 sent][5 waits] | 6 being filled
//
// When one batch fails, nothing more is sent until all that are on their way have been answered; then those
// that were not acknowledged are sent again, from the first on. So the servers never see a gap that lasts,
// and five batches on their way are what they remember of a writer. Lives on: the writer's loop. Upstream
// counterparts: client/write/{RecordAccumulator,IdempotenceManager}.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "async/event_loop.h"
#include "client/batch_encoder.h"
#include "client/repeatable_write.h"
#include "client/retry.h"
#include "format/row/value.h"
#include "model/table_bucket.h"
#include "rpc/payload.h"

namespace strom::client {

struct PendingBatch {
  model::BatchSequence sequence;  // counts the bucket's batches, also when the writer is not idempotent
  rpc::Payload bytes;
  int32_t rows = 0;
  async::Instant first_row;
  int attempts = 0;
  async::Instant sent;  // the last time
  bool on_its_way = false;
  bool acknowledged = false;
  bool was_first = false;  // all before it were acknowledged when it was sent
  std::optional<Error> error;
  model::Offset offset;                        // as the server answered
  bool may_be_written = false;                 // An attempt has failed, but no server has refused it.
  std::vector<format::RowValue> deleted = {};  // `bytes` has only their encoded keys.
};

using MakeBatch = std::function<rpc::Payload(BatchNumber number)>;

struct QueueSettings {
  std::function<std::unique_ptr<BatchEncoder>(BatchNumber number)> make_encoder;  // for each batch
  model::WriterId writer = model::kNoWriter;  // none: batches may be written twice, or out of order
  size_t batch_bytes = 0;
  size_t max_in_flight = 1;
  RetryPolicy retry;
  std::optional<RepeatableWrite> repeatable = std::nullopt;  // If set, it numbers the batches.
  model::SchemaId schema{};
};

class BatchQueue {
 public:
  // `memory` counts the bytes of all queues of the writer. Both references outlive the queue.
  BatchQueue(const QueueSettings& settings, size_t& memory)
      : settings_(settings), memory_(memory), backoff_(settings.retry) {}

  // See BatchEncoder::add(). kCorruptRecord: the row does not fit and was not taken.
  Status add(const format::RowValue& row, format::ChangeType change, async::Instant now);
  // Adds the first of the `chosen` rows, up to the one that fills the batch, and returns their number: at
  // least one. See BatchEncoder::add_block_rows().
  size_t add_block_rows(const format::arrow::BlockRows& rows, std::span<const uint32_t> chosen,
                        async::Instant now);
  // A batch of its own.
  void add_batch(const MakeBatch& make, int32_t rows, async::Instant now);
  bool filling() const { return encoder_ != nullptr; }
  async::Instant filling_since() const { return first_row_; }  // only when filling()
  // Ends the batch that is being filled, if there is one.
  void seal();
  // Whether a batch that is sealed now would have to wait for a response.
  bool is_window_full() const { return batches_.size() >= settings_.max_in_flight; }

  // The next batch to send, or nullptr. Stays where it is until it is taken by pop_acknowledged().
  PendingBatch* next_to_send(async::Instant now);
  // When next_to_send() may have something although it has nothing now.
  async::Instant paused_until() const { return retry_at_; }
  void sent(PendingBatch& batch, async::Instant now);
  // What a server said, or why there is no answer.
  void answered(PendingBatch& batch, Result<model::Offset> answer);

  // The oldest batch, when it is acknowledged.
  std::optional<PendingBatch> pop_acknowledged();
  // Once all answers have come: why batches failed; they will be sent again. Nothing while answers are
  // missing, and when sending again is all that is needed.
  std::optional<Error> take_failure();
  // Sends nothing for a while, longer each time until something is acknowledged.
  void pause(async::Instant now, uint64_t random, ErrorCode cause = ErrorCode::kNone) {
    hold_until(now + pause_after(cause, backoff_, random));
  }
  // Sends nothing before this time, whatever is acknowledged meanwhile.
  void hold_until(async::Instant time) { retry_at_ = std::max(retry_at_, time); }

  // Returns the size of all values that were ever added, before compression.
  size_t added_bytes() const { return sealed_bytes_ + filled_; }
  bool empty() const { return batches_.empty(); }
  const PendingBatch& oldest() const { return batches_.front(); }
  const std::deque<PendingBatch>& batches() const { return batches_; }
  bool awaits_answers() const { return on_their_way_ > 0; }
  int64_t unacknowledged_rows() const;
  // Batches with lower numbers are acknowledged, or were never there.
  model::BatchSequence first_open() const { return batches_.empty() ? next_ : batches_.front().sequence; }
  model::BatchSequence next() const { return next_; }

 private:
  void push(rpc::Payload bytes, int32_t rows, async::Instant first_row);
  BatchNumber next_number() const {
    if (settings_.repeatable) return {settings_.repeatable->writer(next_), model::kNoSequence};
    return {settings_.writer, settings_.writer == model::kNoWriter ? model::kNoSequence : next_};
  }

  const QueueSettings& settings_;
  size_t& memory_;
  std::unique_ptr<BatchEncoder> encoder_;  // of the batch that is being filled
  size_t filled_ = 0;                      // bytes of the encoder's values
  std::vector<format::RowValue> deleted_;  // likewise
  size_t sealed_bytes_ = 0;
  async::Instant first_row_;
  std::deque<PendingBatch> batches_;
  model::BatchSequence next_{0};
  size_t on_their_way_ = 0;
  bool failed_ = false;  // an answer was an error: nothing new is sent
  async::Instant retry_at_{0};
  Backoff backoff_;
};

}  // namespace strom::client
