// InventoryStore: keeps a tablet server's replica::Inventory in the metadata store, and compares it with the
// data directories at startup. Lives on: the home shard. Format: docs/formats/nodes.md. Fluss has no
// counterpart.
#pragma once

#include <memory>
#include <vector>

#include "async/scope.h"
#include "log/data_directories.h"
#include "metastore/metastore.h"
#include "replica/inventory.h"

namespace strom::server {

class InventoryStore {
 public:
  // `store` outlives it.
  InventoryStore(async::Runtime& runtime, metastore::Metastore& store, model::ServerId server);

  const std::shared_ptr<replica::Inventory>& inventory() const { return inventory_; }

  // Before the server registers: loads the records, detects rolled-back directories or metadata, and stamps
  // the directories, which outlive it.
  async::Task<Status> open(log::DataDirectories& directories);
  // Returns when all changes made before the call are durable. Concurrent callers share one commit.
  async::Task<Status> persist(async::Duration timeout);
  // Starts to persist the changes, unless that would exceed the write rate limit.
  void persist_in_background();
  // Starts to write the records again, because a process with a clone of the disks may have stamped them.
  void rewrite();
  // After the metadata store was closed, which ends a commit that hangs.
  async::Task<void> stop() { return scope_.stop(); }

 private:
  // The count of ISR changes in a data directory. Each is written on its own, because another disk may hang.
  struct SavedCount {
    const log::LogDirectory* directory = nullptr;
    int64_t count = 0;
    bool is_saving = false;
    bool has_failed = false;
  };

  async::Task<Status> load();
  async::Task<Status> forget_dropped(const log::DataDirectories& directories);
  void start_writing();
  async::Task<void> write();
  async::Task<void> write_again();
  async::Task<void> save_isr_changes(SavedCount& saved);
  async::Task<Status> commit(std::map<size_t, replica::InventoryPage> pages);

  async::Runtime& runtime_;
  metastore::Metastore& store_;
  const std::string path_;
  std::shared_ptr<replica::Inventory> inventory_;
  int64_t committed_isr_changes_ = 0;
  std::vector<SavedCount> saved_;
  bool is_urgent_ = false;  // The next write does not wait for a checkpoint.
  uint64_t persisted_ = 0;  // version of the inventory
  bool will_write_again_ = false;
  bool must_rewrite_ = false;
  bool writing_ = false;
  Status last_write_;
  async::Instant throttled_until_;
  async::WaitList written_;
  async::TaskScope scope_;
};

}  // namespace strom::server
