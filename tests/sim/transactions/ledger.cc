#include "tests/sim/transactions/ledger.h"

#include <algorithm>
#include <charconv>

namespace strom::sim {

namespace {

// Returns SIZE_MAX unless the text is a number.
size_t ledger_index(std::string_view text) {
  size_t index = SIZE_MAX;
  std::from_chars(text.data(), text.data() + text.size(), index);
  return index;
}

}  // namespace

void TransactionLedger::add_partition(TopicPartition partition) {
  partitions_.push_back(std::move(partition));
  logs_.emplace_back();
}

size_t TransactionLedger::begin(std::optional<Input> input) {
  transactions_.push_back({.input = input, .restores = restores_});
  return transactions_.size() - 1;
}

size_t TransactionLedger::add_record(size_t transaction, size_t partition, std::string key) {
  records_.push_back({transaction, partition, std::move(key)});
  return records_.size() - 1;
}

std::string TransactionLedger::describe(size_t record) const {
  const Record& entry = records_[record];
  const TopicPartition& partition = partitions_[entry.partition];
  return fmt::format("record {} of transaction {} at offset {} of {}-{}", record, entry.transaction,
                     entry.offset.value_or(-1), partition.topic, partition.bucket.bucket);
}

void TransactionLedger::place(size_t record, int64_t offset) {
  Record& entry = records_[record];
  if (entry.offset && *entry.offset != offset)
    history_.violated("duplicate: {} is also at offset {}", describe(record), offset);
  entry.offset = offset;
  const size_t known = logs_[entry.partition].records.try_emplace(offset, record).first->second;
  if (known != record) history_.violated("conflicting offsets: {} and {}", describe(known), describe(record));
}

void TransactionLedger::acknowledge(size_t record, int64_t offset) { place(record, offset); }

void TransactionLedger::request_commit(size_t transaction) {
  transactions_[transaction].fate = Fate::kUnknown;
}

void TransactionLedger::confirm_commit(size_t transaction) {
  Transaction& entry = transactions_[transaction];
  entry.fate = Fate::kCommitted;
  if (!entry.input || entry.may_be_torn) return;
  int64_t& position = acknowledged_[entry.input->job];
  position = std::max(position, entry.input->to);
}

void TransactionLedger::refuse_commit(size_t transaction) {
  Transaction& entry = transactions_[transaction];
  if (entry.may_be_torn) return;
  if (entry.was_seen || entry.fate == Fate::kCommitted)
    history_.violated("aborted read: transaction {} has committed, but its commit was refused", transaction);
  entry.fate = Fate::kRefused;
}

int64_t TransactionLedger::acknowledged_position(int job) const {
  return acknowledged_.contains(job) ? acknowledged_.at(job) : 0;
}

void TransactionLedger::see(size_t transaction, std::string_view how) {
  Transaction& entry = transactions_[transaction];
  entry.was_seen = true;
  if (entry.fate == Fate::kUncommitted || entry.fate == Fate::kRefused) {
    history_.violated("aborted read: {}, but its commit was {}", how,
                      entry.fate == Fate::kRefused ? "refused" : "not requested");
  }
}

void TransactionLedger::fetch_position(int job, int64_t offset, std::string_view metadata, int64_t floor) {
  fetched_[job] = std::max<int64_t>(offset, 0);
  if (fetched_[job] < floor)
    history_.violated("lost write: job {} is at {}, but a commit up to {} was acknowledged", job, offset,
                      floor);
  if (offset < 0) return;
  const size_t transaction = ledger_index(metadata);
  if (transaction >= transactions_.size())
    return history_.violated("job {} has an offset with the unknown metadata '{}'", job, metadata);
  see(transaction, fmt::format("job {} has the offset of transaction {}", job, transaction));
  // A restore moves offsets back to the end of their log.
  const Transaction& entry = transactions_[transaction];
  if (!entry.may_be_torn && (entry.input->job != job || entry.input->to != offset))
    history_.violated("conflicting offsets: transaction {} has not committed {} for job {}", transaction,
                      offset, job);
}

void TransactionLedger::read(std::string_view reader, size_t partition, int64_t offset,
                             std::string_view value) {
  const size_t record = ledger_index(value);
  if (record >= records_.size() || records_[record].partition != partition)
    return history_.violated("{} read a record that was never sent, at offset {}", reader, offset);
  place(record, offset);
  records_[record].was_read = true;
  see(records_[record].transaction, fmt::format("{} read {}", reader, describe(record)));
}

void TransactionLedger::skip(size_t partition, int64_t from, int64_t to) {
  for (int64_t offset = from; offset < to; ++offset) logs_[partition].skipped.insert(offset);
}

void TransactionLedger::note_restore() {
  ++restores_;
  acknowledged_.clear();
  for (Transaction& entry : transactions_) {
    if (entry.fate == Fate::kUncommitted || entry.may_be_torn) continue;
    entry.may_be_torn = true;
    entry.survives_if_diskless = entry.fate == Fate::kCommitted;
  }
  for (Record& record : records_) {
    record.was_read = false;
    if (!partitions_[record.partition].is_diskless) record.offset.reset();
  }
  for (size_t partition = 0; partition < logs_.size(); ++partition) {
    logs_[partition].skipped.clear();
    if (!partitions_[partition].is_diskless) logs_[partition].records.clear();
  }
}

// Compaction may remove a record only in favour of one that consumers get.
bool TransactionLedger::is_superseded(const Record& record) const {
  if (!partitions_[record.partition].is_compacted || !record.offset) return false;
  const std::map<int64_t, size_t>& log = logs_[record.partition].records;
  return std::any_of(log.upper_bound(*record.offset), log.end(), [&](const auto& later) {
    return records_[later.second].was_read && records_[later.second].key == record.key;
  });
}

void TransactionLedger::audit_records() {
  for (size_t index = 0; index < records_.size(); ++index) {
    const Record& record = records_[index];
    const Transaction& transaction = transactions_[record.transaction];
    const bool survives = transaction.survives_if_diskless && partitions_[record.partition].is_diskless;
    if (!transaction.must_be_whole() && !survives) continue;
    if (record.was_read && !logs_[record.partition].skipped.contains(*record.offset)) continue;
    if (is_superseded(record)) continue;
    history_.violated("{}: {} is hidden from {}",
                      transaction.fate == Fate::kCommitted ? "lost write" : "torn transaction",
                      describe(index), record.was_read ? "one reader" : "all readers");
  }
}

// Between two restores, the committed transactions of a job consume each position exactly once.
void TransactionLedger::audit_positions(int job) {
  std::multimap<std::pair<int, int64_t>, size_t> committed;  // by restores and the first position
  for (size_t index = 0; index < transactions_.size(); ++index) {
    const Transaction& entry = transactions_[index];
    if (entry.input && entry.input->job == job && entry.must_be_whole())
      committed.emplace(std::pair(entry.restores, entry.input->from), index);
  }
  std::optional<int64_t> position;
  if (restores_ == 0) position = 0;
  for (const auto& [order, index] : committed) {
    const Input& input = *transactions_[index].input;
    if (position && input.from != *position) {
      history_.violated("{}: transaction {} of job {} consumes from {}, but the one before it up to {}",
                        input.from < *position ? "duplicate" : "lost write", index, job, input.from,
                        *position);
    }
    position = input.to;
  }
  if (position && fetched_[job] != *position) {
    history_.violated("torn transaction: job {} is at {}, but its records are those up to {}", job,
                      fetched_[job], *position);
  }
}

void TransactionLedger::audit() {
  audit_records();
  for (int job = 0; job < kJobs; ++job) audit_positions(job);
}

TransactionLedger::Totals TransactionLedger::totals() const {
  Totals totals;
  for (const Transaction& entry : transactions_) {
    if (!entry.input) continue;
    if (entry.fate == Fate::kCommitted) ++totals.committed;
    if (entry.fate == Fate::kUncommitted || entry.fate == Fate::kRefused) ++totals.aborted;
  }
  return totals;
}

}  // namespace strom::sim
