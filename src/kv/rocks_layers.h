// What a RocksStore consists of beside RocksDB's files, newest first, and what a cursor sees of it:
//     the open table      that the shard writes to
//     sealed tables       on their way to files
//     RocksDB's files
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include <rocksdb/db.h>

#include "kv/mem_table.h"
#include "kv/rocks_marks.h"

namespace strom::kv {

// The files as they are at one moment. Released with the last who holds it.
using FilesSnapshot = std::shared_ptr<const rocksdb::Snapshot>;
inline FilesSnapshot take_snapshot(rocksdb::DB& db) {
  return {db.GetSnapshot(), [&db](const rocksdb::Snapshot* snapshot) { db.ReleaseSnapshot(snapshot); }};
}

// Any thread.
class SealedTable {
 public:
  // `last_write`: the number of the store's last write that is in it. `end`: what the store held after that.
  SealedTable(std::shared_ptr<const MemTable> table, uint64_t last_write, StateMark end)
      : last_write_(last_write), end_(std::move(end)), table_(std::move(table)) {}

  uint64_t last_write() const { return last_write_; }
  const StateMark& end() const { return end_; }

  struct Content {
    std::shared_ptr<const MemTable> table;  // null: it is in the files, of which this is the last
    FilesSnapshot files;
  };
  Content content() const {
    std::lock_guard lock(mutex_);
    return {table_, files_};
  }
  // Lets go of the table. `files` have all changes up to its end, and none behind.
  void move_to(FilesSnapshot files) {
    std::lock_guard lock(mutex_);
    table_.reset();
    files_ = std::move(files);
  }

 private:
  const uint64_t last_write_;
  const StateMark end_;
  mutable std::mutex mutex_;
  std::shared_ptr<const MemTable> table_;
  FilesSnapshot files_;
};

// A state of the store.
struct RocksView {
  StateMark mark;
  Runs open;                                         // of the open table
  std::vector<std::shared_ptr<SealedTable>> sealed;  // oldest first
  FilesSnapshot files;                               // that have at least what lies before `sealed`
  bool fill_cache = true;
};

std::unique_ptr<StoreCursor> make_rocks_cursor(rocksdb::DB& db, FlushMarks& marks, RocksView view);

}  // namespace strom::kv
