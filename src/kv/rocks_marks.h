// FlushMarks: says on the disk what the files of a store hold, and remembers why a store can't go on.
//     before a table goes to a file   "may hold" what it has
//     when RocksDB lists the file     "holds" it
// Any thread.
#pragma once

#include <mutex>

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include "kv/store_directory.h"

namespace strom::kv {

class FlushMarks final : public rocksdb::EventListener {
 public:
  FlushMarks(StoreDirectory& directory, const FileMarks& marks) : directory_(directory), on_disk_(marks) {}

  // kKvStorage: a flush or compaction has failed; what is in memory stays there.
  Status broken() const;
  void fail(Error error);
  // The files are damaged: the next open empties the store. Returns the reason as an error.
  Error damaged(const rocksdb::Status& status);
  // See Store::on_corruption().
  void on_corruption(std::function<void(const Error&)> handler);

  // Durable when they return; else the store is broken. Only whoever flushes.
  Status write_may_hold(model::Offset end);
  // Without `manifest`, no file was added since the last call.
  Status write_holds(const StateMark& mark, std::optional<ManifestPrefix> manifest = std::nullopt);
  StateMark holds() const;

  // --- RocksDB
  void OnExternalFileIngested(rocksdb::DB* db, const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override;
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason reason, rocksdb::Status status,
                            bool* recover) override;

 private:
  Status write(const FileMarks& marks);  // with file_mutex_

  StoreDirectory& directory_;
  mutable std::mutex mutex_;
  Status broken_;
  std::optional<Error> corruption_;
  std::function<void(const Error&)> on_corruption_;

  mutable std::mutex file_mutex_;  // never taken by the shard
  FileMarks on_disk_;
  uint64_t last_file_ = on_disk_.last_file;
  bool damaged_ = false;
};

}  // namespace strom::kv
