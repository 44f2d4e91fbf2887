// TransactionLedger: what the Kafka producers of a run have sent and were told, and what its consumers have
// read. It reports aborted reads, duplicates and conflicting offsets as they happen, and lost writes and torn
// transactions in the final audit. A record's value is its index in the ledger.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/history.h"

namespace strom::sim {

struct TopicPartition {
  std::string topic;
  model::TableBucket bucket;
  bool is_diskless = false;
  bool is_compacted = false;
};

// A job has one transactional ID, and consumes one partition of this topic. Its input is only a position.
inline constexpr const char* kJobInputTopic = "log";
inline constexpr int kJobs = 4;
inline std::string group_of_job(int job) { return fmt::format("group-{}", job / 2); }
inline int32_t input_of_job(int job) { return job % 2; }

class TransactionLedger {
 public:
  // The input positions [from, to) that a transaction consumes.
  struct Input {
    int job = 0;
    int64_t from = 0;
    int64_t to = 0;
  };
  struct Totals {
    size_t committed = 0;
    size_t aborted = 0;
  };

  explicit TransactionLedger(History& history) : history_(history) {}

  void add_partition(TopicPartition partition);
  const std::vector<TopicPartition>& partitions() const { return partitions_; }

  // --- what producers do. A plain record counts as a transaction without input.
  size_t begin(std::optional<Input> input);
  size_t add_record(size_t transaction, size_t partition, std::string key);
  void acknowledge(size_t record, int64_t offset);
  void request_commit(size_t transaction);
  void confirm_commit(size_t transaction);
  // The producer got an error which says that the transaction has not committed, and never will (TXN-5).
  void refuse_commit(size_t transaction);
  // The end of the job's last acknowledged commit since the last restore.
  int64_t acknowledged_position(int job) const;
  // A stable fetch of the job's offset, which began when the acknowledged position was `floor`. The metadata
  // is the index of the transaction that has committed the offset.
  void fetch_position(int job, int64_t offset, std::string_view metadata, int64_t floor);

  // --- what consumers do, which read only committed records
  void read(std::string_view reader, size_t partition, int64_t offset, std::string_view value);
  // The consumer has passed these offsets without getting a record.
  void skip(size_t partition, int64_t from, int64_t to);

  // All but the diskless topics may lose their ends, which tears the transactions that have requested a
  // commit.
  void note_restore();
  int restores() const { return restores_; }

  // To be called when consumers have read all partitions, and each job's position has been fetched.
  void audit();
  Totals totals() const;

 private:
  enum class Fate : uint8_t { kUncommitted, kUnknown, kCommitted, kRefused };
  struct Transaction {
    std::optional<Input> input;
    int restores = 0;  // before it began
    Fate fate = Fate::kUncommitted;
    bool was_seen = false;
    bool may_be_torn = false;
    bool survives_if_diskless = false;

    bool must_be_whole() const { return !may_be_torn && (was_seen || fate == Fate::kCommitted); }
  };
  struct Record {
    size_t transaction = 0;
    size_t partition = 0;
    std::string key;
    std::optional<int64_t> offset = std::nullopt;
    bool was_read = false;
  };
  struct Log {
    std::map<int64_t, size_t> records;
    std::set<int64_t> skipped;
  };

  void place(size_t record, int64_t offset);
  void see(size_t transaction, std::string_view how);
  std::string describe(size_t record) const;
  bool is_superseded(const Record& record) const;
  void audit_records();
  void audit_positions(int job);

  History& history_;
  std::vector<TopicPartition> partitions_;
  std::vector<Log> logs_;  // by partition
  std::vector<Transaction> transactions_;
  std::vector<Record> records_;
  std::map<int, int64_t> acknowledged_;  // positions by job
  std::map<int, int64_t> fetched_;       // the last fetched position of each job
  int restores_ = 0;
};

}  // namespace strom::sim
