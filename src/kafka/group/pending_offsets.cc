#include "kafka/group/pending_offsets.h"

#include <algorithm>
#include <utility>

namespace strom::kafka {

namespace {

// An offset needs no less here than it does once it is committed, so a marker never lacks room.
size_t group_transaction_bytes(std::string_view group, const GroupTransaction& transaction) {
  size_t total = 256 + 2 * group.size() + transaction.transactional_id.size();
  for (const PendingOffset& offset : transaction.offsets)
    total += 128 + group.size() + offset.value.metadata.size();
  return total;
}

// Returns the first and the end of the entries of one group.
template <class Map>
auto transactions_of_group(Map& transactions, const std::string& group) {
  return std::pair(transactions.lower_bound({group, model::WriterId(INT64_MIN)}),
                   transactions.upper_bound({group, model::WriterId(INT64_MAX)}));
}

}  // namespace

void PendingOffsets::restore(std::string group, model::WriterId producer, GroupTransaction stored,
                             GroupTime now) {
  for (const PendingOffset& offset : stored.offsets) next_order_ = std::max(next_order_, offset.order + 1);
  const Key key(std::move(group), producer);
  if (stored.is_open) return put_open(key, std::move(stored));
  put_ended(key, std::move(stored), now);
}

Code PendingOffsets::check_admission(const Key& key, const GroupAdmission& admission) const {
  if (const auto open = open_.find(key); open != open_.end()) {
    if (admission.number >= open->second.number) return Code::kNone;
    return admission.producer.epoch < open->second.epoch ? Code::kInvalidProducerEpoch
                                                         : Code::kInvalidTxnState;
  }
  const auto ended = ended_.find(key);
  if (ended != ended_.end() && admission.number <= ended->second.row.number) return Code::kInvalidTxnState;
  // The transaction's own marker could be among the forgotten ones, so the retry asks the coordinator again.
  return admission.asked <= forgotten_until_ ? Code::kCoordinatorLoadInProgress : Code::kNone;
}

Code PendingOffsets::add(const std::string& group, const GroupAdmission& admission,
                         std::vector<OffsetUpdate> updates, size_t room, GroupTime now) {
  const Key key(group, model::WriterId(admission.producer.id));
  if (const Code error = check_admission(key, admission); error != Code::kNone) return error;
  GroupTransaction transaction{admission.transactional_id, admission.producer.epoch, admission.number, true,
                               now.wall};
  std::map<model::TableBucket, PendingOffset> offsets;
  size_t before = 0;
  if (const auto open = open_.find(key); open != open_.end()) {
    before = group_transaction_bytes(group, open->second);
    // The marker of an earlier transaction was lost, and an unknown outcome never counts as committed.
    if (open->second.number == admission.number) {
      transaction.time = open->second.time;
      for (const PendingOffset& offset : open->second.offsets) offsets[offset.bucket] = offset;
    }
  }
  for (OffsetUpdate& update : updates) {
    update.value.committed = now.wall;
    offsets[update.bucket] = {update.bucket, std::move(update.value), next_order_};
  }
  for (auto& [bucket, offset] : offsets) transaction.offsets.push_back(std::move(offset));
  const size_t after = group_transaction_bytes(group, transaction);
  if (after > before + room || after > kMaxMembershipBytes) return Code::kInvalidCommitOffsetSize;
  ++next_order_;
  put_open(key, std::move(transaction));
  changed_.insert(key);
  return Code::kNone;
}

std::vector<OffsetUpdate> PendingOffsets::end(const std::string& group,
                                              const model::TransactionMarker& marker, GroupTime now) {
  const Key key(group, model::WriterId(marker.producer.id));
  const auto open = open_.find(key);
  const auto ended = ended_.find(key);
  if (open != open_.end() && marker.number < open->second.number) return {};
  if (ended != ended_.end() && marker.number <= ended->second.row.number) return {};
  std::vector<OffsetUpdate> committed;
  if (open != open_.end() && marker.commits && marker.number == open->second.number) {
    for (const PendingOffset& offset : open->second.offsets) {
      if (offset.is_superseded) continue;
      supersede_before(group, offset.bucket, offset.order);
      committed.push_back({offset.bucket, offset.value});
    }
  }
  changed_.insert(key);
  put_ended(key, {.number = marker.number, .time = now.wall}, now);
  return committed;
}

void PendingOffsets::supersede_before(const std::string& group, const model::TableBucket& bucket,
                                      int64_t order) {
  if (open_.empty()) return;
  for (auto [entry, last] = transactions_of_group(open_, group); entry != last; ++entry) {
    std::vector<PendingOffset>& offsets = entry->second.offsets;
    const auto found = std::ranges::lower_bound(offsets, bucket, {}, &PendingOffset::bucket);
    if (found == offsets.end() || found->bucket != bucket || found->order >= order) continue;
    if (!std::exchange(found->is_superseded, true)) changed_.insert(entry->first);
  }
}

void PendingOffsets::remove(const std::string& group, const std::optional<model::TableBucket>& bucket) {
  const auto is_removed = [&](const PendingOffset& offset) { return !bucket || offset.bucket == *bucket; };
  for (auto [entry, last] = transactions_of_group(open_, group); entry != last; ++entry) {
    bytes_ -= group_transaction_bytes(group, entry->second);
    if (std::erase_if(entry->second.offsets, is_removed) > 0) changed_.insert(entry->first);
    bytes_ += group_transaction_bytes(group, entry->second);
  }
}

void PendingOffsets::expire(GroupTime now) {
  while (!ended_by_time_.empty() && ended_by_time_.begin()->first + kMarkerRetention <= now.monotonic)
    forget_oldest();
}

void PendingOffsets::put_open(const Key& key, GroupTransaction transaction) {
  erase(key);
  bytes_ += group_transaction_bytes(key.first, transaction);
  open_.emplace(key, std::move(transaction));
}

void PendingOffsets::put_ended(const Key& key, GroupTransaction transaction, GroupTime now) {
  erase(key);
  marker_bytes_ += group_transaction_bytes(key.first, transaction);
  ended_.emplace(key, Ended{std::move(transaction), now.monotonic});
  ended_by_time_.emplace(now.monotonic, key);
  while (marker_bytes_ > kMaxMarkerBytes) forget_oldest();
}

void PendingOffsets::erase(const Key& key) {
  if (const auto open = open_.extract(key)) bytes_ -= group_transaction_bytes(key.first, open.mapped());
  if (const auto ended = ended_.extract(key)) {
    marker_bytes_ -= group_transaction_bytes(key.first, ended.mapped().row);
    ended_by_time_.erase({ended.mapped().time, key});
  }
}

void PendingOffsets::forget_oldest() {
  auto [time, key] = *ended_by_time_.begin();
  forgotten_until_ = std::max(forgotten_until_, time);
  erase(key);
  changed_.insert(std::move(key));
}

std::set<model::TableBucket> PendingOffsets::buckets(const std::string& group) const {
  std::set<model::TableBucket> all;
  for (auto [entry, last] = transactions_of_group(open_, group); entry != last; ++entry) {
    for (const PendingOffset& offset : entry->second.offsets) all.insert(offset.bucket);
  }
  return all;
}

size_t PendingOffsets::open_count(const std::string& group) const {
  const auto [first, last] = transactions_of_group(open_, group);
  return static_cast<size_t>(std::distance(first, last));
}

std::vector<OpenGroupTransaction> PendingOffsets::open() const {
  std::vector<OpenGroupTransaction> all;
  all.reserve(open_.size());
  for (const auto& [key, row] : open_)
    all.push_back({key.first, row.transactional_id, {key.second.value, row.epoch}, row.number, row.time});
  return all;
}

void PendingOffsets::take_changes(std::vector<GroupRow>& rows) {
  for (const Key& key : std::exchange(changed_, {})) {
    GroupRow& row = rows.emplace_back(GroupRow{.group = key.first, .producer = key.second});
    if (const auto open = open_.find(key); open != open_.end()) row.transaction = open->second;
    if (const auto ended = ended_.find(key); ended != ended_.end()) row.transaction = ended->second.row;
  }
}

}  // namespace strom::kafka
