// Inventory: the LogRecords of one server, shared by its shards. server/storage/inventory_store.h keeps them
// in the metadata store, where they survive the loss or rollback of a disk. Any thread.
#pragma once

#include <array>
#include <functional>
#include <mutex>
#include <set>
#include <vector>

#include "replica/log_record.h"

namespace strom::replica {

class Inventory {
 public:
  // A change rewrites only its page.
  static constexpr size_t kPages = 32;
  // This page has only the count of ISR changes. It is committed last, and earlier releases leave it alone.
  static constexpr size_t kCountPage = kPages;

  // `persist_soon` is called on any thread, for a change that must not wait for the next checkpoint.
  explicit Inventory(std::function<void()> persist_soon = [] {}) : persist_soon_(std::move(persist_soon)) {}

  std::optional<LogRecord> find(const model::TableBucket& bucket) const;
  std::map<model::TableBucket, LogRecord> all() const;

  // --- at startup
  void load(const InventoryPage& page);
  // The log is in a data directory that had this stamp; kNoIncarnation if that is unknown.
  void compare_stamp(const model::TableBucket& bucket, model::Incarnation stamp);
  // A data directory has seen this count of ISR changes committed. If the loaded one is lower, this makes
  // every log doubtful, and returns true.
  bool compare_isr_changes(int64_t committed);
  // All data directories now have this stamp.
  void set_stamp(model::Incarnation stamp);
  // The log may grow from now on. After a power loss, only its fsynced part is expected.
  void unseal(const model::TableBucket& bucket, bool lost_unsynced);

  // --- by the bucket's shard
  // The log has passed its check. True if the change must be persisted before the replica takes a role.
  bool confirm(const model::TableBucket& bucket, model::Offset end);
  // Counts an ISR that may lack a member of an earlier one, and returns the new count. Metadata from before
  // it could elect a replica that misses the rows from now on.
  int64_t count_isr_change();
  // Whether the data directory has this count. One that no store has named needs none.
  bool has_saved(const std::string& directory, int64_t isr_changes) const;
  // Nothing is expected of the log any more, except that it exists.
  void reset(const model::TableBucket& bucket);
  // Takes offsets, sizes, `sealed` and `served_in` from `now`. Never lowers `committed` or `durable`.
  void advance(const model::TableBucket& bucket, LogRecord now);
  void erase(const model::TableBucket& bucket);

  // --- by the store
  void note_saved(const std::string& directory, int64_t isr_changes);
  // Counts changes.
  uint64_t version() const;
  struct Changes {
    uint64_t version = 0;
    std::map<size_t, InventoryPage> pages;
  };
  // The pages that changed after version `since`.
  Changes changes(uint64_t since) const;

 private:
  struct Page {
    InventoryPage content;
    uint64_t version = 0;
  };
  static size_t page_of(const model::TableBucket& bucket);
  std::optional<LogRecord> get(const model::TableBucket& bucket) const;
  void put(const model::TableBucket& bucket, const LogRecord& record);

  const std::function<void()> persist_soon_;
  mutable std::mutex mutex_;
  std::array<Page, kPages + 1> pages_;
  std::map<std::string, int64_t> saved_isr_changes_;  // by data directory
  bool is_rolled_back_ = false;
  std::set<model::TableBucket> unsealed_;  // in the store only: not opened yet, so still exact
  model::Incarnation stamp_ = model::kNoIncarnation;
  uint64_t version_ = 0;
};

}  // namespace strom::replica
