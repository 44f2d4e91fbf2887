#include "replica/inventory.h"

#include <algorithm>

namespace strom::replica {

using model::TableBucket;

// Buckets that are created together share a page.
size_t Inventory::page_of(const TableBucket& bucket) {
  constexpr uint64_t kBucketsInARow = 64;
  const auto partition = static_cast<uint64_t>(bucket.partition ? bucket.partition->value : 0);
  const auto row = static_cast<uint64_t>(bucket.bucket.value) / kBucketsInARow;
  return (static_cast<uint64_t>(bucket.table.value) + partition + row) % kPages;
}

std::optional<LogRecord> Inventory::get(const TableBucket& bucket) const {
  const auto& records = pages_[page_of(bucket)].content.records;
  const auto found = records.find(bucket);
  return found == records.end() ? std::nullopt : std::optional(found->second);
}

void Inventory::put(const TableBucket& bucket, const LogRecord& record) {
  if (get(bucket) == record) return;
  Page& page = pages_[page_of(bucket)];
  page.content.records[bucket] = record;
  page.version = ++version_;
}

std::optional<LogRecord> Inventory::find(const TableBucket& bucket) const {
  const std::lock_guard lock(mutex_);
  auto record = get(bucket);
  if (record && unsealed_.contains(bucket)) record->sealed = true;
  return record;
}

std::map<TableBucket, LogRecord> Inventory::all() const {
  const std::lock_guard lock(mutex_);
  std::map<TableBucket, LogRecord> records;
  for (const Page& page : pages_) records.insert(page.content.records.begin(), page.content.records.end());
  return records;
}

void Inventory::load(const InventoryPage& page) {
  const std::lock_guard lock(mutex_);
  for (const auto& [bucket, record] : page.records) pages_[page_of(bucket)].content.records[bucket] = record;
  int64_t& count = pages_[kCountPage].content.isr_changes;
  count = std::max(count, page.isr_changes);
}

bool Inventory::compare_isr_changes(int64_t committed) {
  const auto records = all();
  const std::lock_guard lock(mutex_);
  if (committed <= pages_[kCountPage].content.isr_changes) return false;
  pages_[kCountPage].content.isr_changes = committed;
  pages_[kCountPage].version = ++version_;
  for (auto [bucket, record] : records) {
    record.doubtful_end = model::Offset(INT64_MAX - 1);  // confirm() finds the end.
    put(bucket, record);
  }
  is_rolled_back_ = !records.empty();  // A restore removes them all.
  return is_rolled_back_;
}

int64_t Inventory::count_isr_change() {
  std::unique_lock lock(mutex_);
  const int64_t count = ++pages_[kCountPage].content.isr_changes;
  pages_[kCountPage].version = ++version_;
  lock.unlock();
  persist_soon_();
  return count;
}

bool Inventory::has_saved(const std::string& directory, int64_t isr_changes) const {
  const std::lock_guard lock(mutex_);
  const auto saved = saved_isr_changes_.find(directory);
  return saved == saved_isr_changes_.end() || saved->second >= isr_changes;
}

void Inventory::note_saved(const std::string& directory, int64_t isr_changes) {
  const std::lock_guard lock(mutex_);
  saved_isr_changes_[directory] = isr_changes;
}

void Inventory::compare_stamp(const TableBucket& bucket, model::Incarnation stamp) {
  const std::lock_guard lock(mutex_);
  auto record = get(bucket);
  if (!record || stamp == model::kNoIncarnation) return;
  // A stale directory is stamped too, so only an equal stamp shows that the right one is back.
  if (stamp <= record->stamp) record->stale = stamp < record->stamp;
  if (stamp > record->stamp && !record->stale) record->sealed = false;  // the metadata is the older one
  put(bucket, *record);
}

void Inventory::set_stamp(model::Incarnation stamp) {
  const std::lock_guard lock(mutex_);
  stamp_ = stamp;
}

void Inventory::unseal(const TableBucket& bucket, bool lost_unsynced) {
  const std::lock_guard lock(mutex_);
  auto record = get(bucket);
  if (!record || record->stale) return;
  if (std::exchange(record->sealed, false)) unsealed_.insert(bucket);
  if (lost_unsynced) record->committed = record->durable;
  record->stamp = stamp_;
  put(bucket, *record);
}

bool Inventory::confirm(const TableBucket& bucket, model::Offset end) {
  const std::lock_guard lock(mutex_);
  unsealed_.erase(bucket);
  const uint64_t before = version_;
  LogRecord record =
      get(bucket).value_or(LogRecord{.doubtful_end = is_rolled_back_ ? end : model::Offset(0)});
  record.stamp = stamp_;
  record.sealed = record.stale = false;
  record.doubtful_end = std::min(record.doubtful_end, end);
  put(bucket, record);
  return version_ != before;
}

void Inventory::reset(const TableBucket& bucket) {
  const std::lock_guard lock(mutex_);
  unsealed_.erase(bucket);
  put(bucket, {.stamp = stamp_});
}

void Inventory::advance(const TableBucket& bucket, LogRecord now) {
  const std::lock_guard lock(mutex_);
  const auto before = get(bucket);
  STROM_CHECK(before && !before->stale, "INV-13: bucket {} is served, but its log was not verified", bucket);
  now.committed = std::max(now.committed, before->committed);
  now.durable = std::max(now.durable, before->durable);
  now.stamp = stamp_;
  put(bucket, now);
}

void Inventory::erase(const TableBucket& bucket) {
  const std::lock_guard lock(mutex_);
  unsealed_.erase(bucket);
  Page& page = pages_[page_of(bucket)];
  if (page.content.records.erase(bucket) > 0) page.version = ++version_;
}

uint64_t Inventory::version() const {
  const std::lock_guard lock(mutex_);
  return version_;
}

Inventory::Changes Inventory::changes(uint64_t since) const {
  const std::lock_guard lock(mutex_);
  Changes changes{.version = version_};
  for (size_t i = 0; i < pages_.size(); ++i) {
    if (pages_[i].version > since) changes.pages[i] = pages_[i].content;
  }
  return changes;
}

}  // namespace strom::replica
