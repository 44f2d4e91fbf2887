// RecordCopy: fetches the partitions of one mirrored topic, checks that each continues the history that the
// target has, and writes its records. No call waits. Lives on: the worker's loop.
#pragma once

#include "ingest/topic_mirror/copy_state.h"

namespace strom::ingest::topic_mirror {

class RecordCopy {
 public:
  struct Totals {
    int64_t copied = 0;  // records of the first copy
    int64_t later = 0;
    int64_t purged = 0;  // offsets that the source has deleted after they were consumed
  };
  explicit RecordCopy(CopyState& topic) : topic_(topic), context_(topic.context), worker_(topic.worker) {}

  // Fetches a partition, unless it is being fetched or must wait.
  void resume(int32_t index);
  void receive(SourceFetcher& from, const FetchedRun& run);
  // The partitions with a backlog take turns if some get nothing, since a broker serves them in a fixed
  // order.
  bool starves() const;
  void end_turn(bool others_starve);
  void begin_turn();
  const Totals& totals() const { return totals_; }
  // Returns why fetches keep failing, or an empty string.
  const std::string& error() const { return error_; }

 private:
  bool pass_expired(int32_t index);
  std::span<const kafka::Record> pass_known(int32_t index, const FetchedRun& run);
  bool may_pass_gap(int32_t index, int64_t from, int64_t to);
  void write_run(SourceFetcher& from, const FetchedRun& run, std::span<const kafka::Record> records);
  bool accepted(int32_t index, const Status& written);

  CopyState& topic_;
  CopyContext& context_;
  Worker& worker_;
  kafka::Compression codec_ = kafka::Compression::kNone;  // of the last records
  Totals totals_;
  std::string error_;
};

}  // namespace strom::ingest::topic_mirror
