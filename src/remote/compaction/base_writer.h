// BaseWriter: builds the files of one compacted segment in memory. Its batches cover every offset of its
// range, so it is read like any other segment: a batch takes over the offsets of the removed batches after
// it.
//     before  [a0 b1][a2][c3 a4][c5]      after  [ - b1  - ][ - a4][c5]
// Pure; one thread at a time. Format: docs/formats/compaction.md.
#pragma once

#include <optional>

#include "format/log_batch.h"
#include "kafka/hidden_batches.h"
#include "model/remote_log.h"
#include "model/topic_options.h"
#include "remote/compaction/key_map.h"
#include "remote/index_builder.h"

namespace strom::remote {

// When the batch entered the base; kNoTimestamp if it is not from a compacted segment.
model::Timestamp time_in_base(const format::LogBatchHeader& header);

class BaseWriter {
 public:
  struct Output {
    model::RemoteSegment segment;  // without an ID
    Buffer records;
    Buffer offset_index;
    Buffer time_index;
    std::vector<log::TimeSpan> time_spans = {};
  };

  // `keys` and `topic` outlive the writer.
  BaseWriter(model::Offset start, const KeyMap& keys, const model::TopicOptions& topic, model::Timestamp now)
      : keys_(keys), topic_(topic), now_(now), start_(start), end_(start) {}

  // Adds the surviving records from end() to `until`, as far as `batches` have them. The first batch must
  // contain end(), and `until` may be at most 2^31 - 1 after start(). It begins no further batch after
  // 32 MiB of decompressed records, so that a round can be cancelled in time. kCorruptRecord.
  Status add(ByteView batches, model::Offset until, const kafka::HiddenBatches& hidden = {});

  model::Offset start() const { return start_; }
  model::Offset end() const { return end_; }
  size_t size() const { return output_.records.size(); }
  // The commit timestamp at start(), once something was added.
  model::Timestamp first_timestamp() const { return first_timestamp_; }
  int64_t removed_records() const { return removed_; }

  // Something must have been added.
  Output finish() &&;

 private:
  Status add_batch(const format::LogBatchView& batch, model::Offset to, bool is_hidden);
  // Extends the last batch to end(), and indexes it.
  void seal_last_batch();

  const KeyMap& keys_;
  const model::TopicOptions& topic_;
  const model::Timestamp now_;
  const model::Offset start_;
  model::Offset end_;
  Output output_;
  size_t last_position_ = 0;       // of the last batch
  model::Timestamp last_entered_;  // when it entered the base
  IndexBuilder indexes_;
  model::Timestamp first_timestamp_ = model::kNoTimestamp;
  model::Timestamp max_timestamp_ = model::kNoTimestamp;
  model::Timestamp oldest_tombstone_ = model::kNoTimestamp;
  int64_t records_ = 0;
  int64_t removed_ = 0;
  uint64_t read_bytes_ = 0;  // decompressed
};

}  // namespace strom::remote
