// TopicSource: the cluster whose topics a pipeline reads, which is this one or an Apache Kafka. Its errors
// are retried, except for kHistoryLost. Lives on: the worker's loop.
#pragma once

#include "client/log_scanner.h"
#include "ingest/source.h"
#include "ingest/topic/mapper.h"
#include "ingest/topic/state.h"
#include "ingest/worker.h"

namespace strom::ingest::topic {

inline constexpr size_t kFetchBytes = 2 << 20;  // the most that a topic takes at once
inline constexpr Millis kPollWait{100};

inline size_t memory_budget(const Worker& worker) {
  return static_cast<size_t>(worker.options().get(option::kIngestMemory).bytes);
}

// Returns whether records need Message::other_key.
inline bool reads_key_headers(const Worker& worker) {
  return worker.pipeline().setting(model::pipeline_setting::kMode) == "debezium";
}

// Hides a code that would stop a table.
inline Error retried(const Error& error) { return {ErrorCode::kNetwork, error.message}; }

// Hands every batch to `take`, and closes the scanner. All its errors are retried.
async::Task<Status> scan_to_end(Worker& worker, client::LogScanner& scanner,
                                std::function<Status(const client::LogRows&)> take);

// Lets the tasks of all topics share the worker's thread for blocking calls.
class BlockingCalls {
 public:
  explicit BlockingCalls(Worker& worker) : worker_(worker), turns_(worker.loop()) {}

  template <class F, class R = std::invoke_result_t<F>>
  async::Task<R> run(F function) {
    const auto turn = co_await turns_.next();
    if (worker_.stopping()) co_return make_error(ErrorCode::kNetwork, "the worker is stopping");
    co_return co_await worker_.blocking(std::move(function));
  }

 private:
  Worker& worker_;
  async::Turns turns_;
};

struct PartitionStatus {
  int64_t start = 0;
  int64_t end = 0;  // of the committed records
  HistoryMark mark = {};
  // Set if the partition no longer matches its earlier mark. The records from this offset on are new,
  // and earlier ones may be.
  std::optional<int64_t> diverged = std::nullopt;
};

struct TopicStatus {
  std::string identity;  // such as "table ID 7"; it differs for a topic that is known to be another one
  int64_t own_table = -1;
  std::vector<PartitionStatus> partitions = {};
};

struct Fetched {
  std::vector<Message> messages;  // Those of one partition are in order.
  // By partition, an offset before which all records were returned. Compaction and transactions leave gaps.
  std::map<int32_t, int64_t> reached;
  // A leader or a connection has changed, so the next records may continue another history. Nothing is
  // returned, and the reader must be started again.
  bool interrupted = false;
  bool waits = false;  // Records are being held back, so an empty result does not mean that there are none.
};

using PartitionOffsets = std::map<int32_t, int64_t>;
using PartitionChecksums = std::map<int32_t, uint32_t>;

class TopicReader {
 public:
  virtual ~TopicReader() = default;
  // `known` may lack the last partitions, or all.
  virtual async::Task<Result<TopicStatus>> describe(std::vector<PartitionState> known) = 0;
  // Starts at each `next`, after describe(). A started reader must be closed first.
  virtual async::Task<Status> start(std::vector<PartitionState> partitions) = 0;
  // Waits up to kPollWait. It fails rather than skip a committed record.
  virtual async::Task<Result<Fetched>> poll() = 0;
  // Returns the checksum of each of these records that exists, after describe(). It does not affect poll().
  virtual async::Task<Result<PartitionChecksums>> checksums_at(PartitionOffsets offsets) = 0;
  virtual async::Task<void> close() = 0;
};

class TopicSource {
 public:
  virtual ~TopicSource() = default;
  virtual async::Task<Result<std::vector<std::string>>> list() = 0;
  // The source must outlive the reader.
  virtual std::unique_ptr<TopicReader> reader(const std::string& topic) = 0;
};

// These fail with kInvalidConfig.
Result<std::unique_ptr<TopicSource>> open_own_topics(Worker& worker);
Result<std::unique_ptr<TopicSource>> open_kafka_topics(Worker& worker, BlockingCalls& calls);

}  // namespace strom::ingest::topic
