// Inventory: the LogRecords of one server, shared by its shards. server/storage/inventory_store.h keeps them
// in the metadata store, where they survive the loss or rollback of a disk. Any thread.
#pragma once

#include <array>
#include <mutex>
#include <set>
#include <vector>

#include "replica/log_record.h"

namespace strom::replica {

class Inventory {
 public:
  // A change rewrites only its page.
  static constexpr size_t kPages = 32;

  std::optional<LogRecord> find(const model::TableBucket& bucket) const;
  std::map<model::TableBucket, LogRecord> all() const;

  // --- at startup
  void load(const InventoryPage& page);
  // The log is in a data directory that had this stamp; kNoIncarnation if that is unknown.
  void compare_stamp(const model::TableBucket& bucket, model::Incarnation stamp);
  // All data directories now have this stamp.
  void set_stamp(model::Incarnation stamp);
  // The log may grow from now on. After a power loss, only its fsynced part is expected.
  void unseal(const model::TableBucket& bucket, bool lost_unsynced);

  // --- by the bucket's shard
  // The log has passed its check. True if the change must be persisted before the replica takes a role.
  bool confirm(const model::TableBucket& bucket);
  // Nothing is expected of the log any more, except that it exists.
  void reset(const model::TableBucket& bucket);
  // Takes offsets, sizes, `sealed` and `served_in` from `now`. Never lowers `committed` or `durable`.
  void advance(const model::TableBucket& bucket, LogRecord now);
  void erase(const model::TableBucket& bucket);

  // --- by the store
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

  mutable std::mutex mutex_;
  std::array<Page, kPages> pages_;
  std::set<model::TableBucket> unsealed_;  // in the store only: not opened yet, so still exact
  model::Incarnation stamp_ = model::kNoIncarnation;
  uint64_t version_ = 0;
};

}  // namespace strom::replica
