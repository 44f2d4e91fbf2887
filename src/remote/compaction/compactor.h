// Compactor: one compaction round of one bucket on its leader. It reads only the remote log, and replaces its
// segments from the oldest on, with one manifest commit each.
//     map the keys of the dirty range -> (read segments -> write one -> commit -> delete the old files) ...
// The order makes every prefix of a round safe: a tombstone enters the base only after the older records of
// its key have left it. Lives on: the bucket's shard; records are processed on the I/O pool. Format:
// docs/formats/compaction.md. Upstream counterpart: Kafka's LogCleaner.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "remote/compaction/base_writer.h"
#include "remote/compaction/plan.h"
#include "remote/log_uploader.h"
#include "remote/segment_reader.h"

namespace strom::remote {

class Compactor {
 public:
  struct Config {
    model::TopicOptions topic;
    size_t map_bytes = 0;
    size_t segment_bytes = 32 << 20;  // a segment is built in memory, and ends at about this size
    size_t read_bytes = 1 << 20;
  };
  struct Totals {
    int64_t commits = 0;
    int64_t removed_records = 0;
    uint64_t written_bytes = 0;
  };

  // `log` has a store. All references outlive the compactor.
  Compactor(async::Runtime& runtime, TieredLog& log, const UploadMetrics& metrics, LogUploader::Round round,
            Config config);

  // Does nothing unless a round is due and the audit knows of no damage. If the key map fills up, the round
  // ends there. It also ends, without an error, if something else changes the segments that it works on. What
  // was committed before an error stays.
  async::Task<Status> run();
  const Totals& totals() const { return totals_; }

 private:
  // Consumes batches from an offset on, and returns the offset after them.
  using Consumer = std::function<Result<model::Offset>(ByteView batches, model::Offset from,
                                                       const kafka::HiddenBatches& hidden)>;

  async::Task<Status> compact(CompactionPlan plan);
  // Returns the offset up to which the map has all keys.
  async::Task<Result<model::Offset>> map_keys(CompactionPlan plan);
  // Replaces the segments from `from` on by one, and returns its end.
  async::Task<Result<model::Offset>> rewrite(model::Offset from, model::Offset end);
  bool may_join(const BaseWriter& writer, const model::RemoteSegment& next) const;
  async::Task<Result<model::Offset>> consume(SegmentReader& reader, model::Offset from, Consumer consumer);
  async::Task<Status> commit(BaseWriter::Output output);
  async::Task<Status> write_files(BaseWriter::Output output);
  // Whether `current` serves these offsets from the same files as when the round began.
  bool is_unchanged(const RemoteLog& current, OffsetRange range) const;

  async::Runtime& runtime_;
  TieredLog& log_;
  LogStore& store_;
  const UploadMetrics& metrics_;
  const LogUploader::Round round_;
  Config config_;
  std::shared_ptr<const RemoteLog> input_;  // as the round found it
  BlockCache blocks_{16 << 20};  // A round would flush the consumers' blocks from the shard's cache.
  std::optional<KeyMap> keys_;
  bool superseded_ = false;  // the input has changed
  Totals totals_;
};

}  // namespace strom::remote
