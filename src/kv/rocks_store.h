// RocksStore: one store: what was applied lately in tables of its own, the rest in the files of a RocksDB.
// See store.h for which thread may call what.
//     apply()     the open table
//     it is full  it is sealed, and a new one is open
//     a flush     the sealed table goes to a file, which is given to RocksDB
// RocksDB's own tables in memory stay empty. Decision: docs/decisions/0012-changes-outside-rocksdb.md.
#pragma once

#include <condition_variable>
#include <deque>

#include "kv/rocks_files.h"
#include "kv/rocks_layers.h"
#include "kv/rocks_pressure.h"
#include "kv/rocks_shared.h"
#include "kv/store.h"
#include "kv/store_directory.h"

namespace strom::kv {

class RocksStore final : public Store, private FlushedStore {
 public:
  // A status that is not ok tells why RocksDB does not open the files.
  RocksStore(std::shared_ptr<RocksShared> shared, log::FileCache& files, const std::string& directory,
             const FileMarks& marks, rocksdb::Status& opened);
  ~RocksStore() override;

  const StateMark& opened_at() const override { return opened_at_; }
  Status apply(const BufferedPut& put) override;
  float pressure() const override { return pressure_->value(); }
  uint64_t size_bytes() const override { return pressure_->file_bytes() + open_bytes(); }
  std::vector<size_t> get_cached(std::span<const HashedKey> keys, StoredValues& values) const override;
  std::unique_ptr<StoreCursor> cursor(CursorUse use) override;
  Result<StoredValues> get(std::span<const ByteView> keys) const override;
  Status flush() override;
  Result<StateMark> checkpoint(const std::string& directory) override;
  void on_corruption(std::function<void(const Error&)> handler) override {
    marks_->on_corruption(std::move(handler));
  }
  Result<StoreScrubStep> scrub(StoreScrubStep last) override;
  Result<StorePurgeStep> purge(StorePurgeStep last) override;
  void mark_corrupt(std::string_view reason) override;

 private:
  // --- rocks_store_verify.cc; corruption that they find makes the store corrupt
  enum class VerifyDepth : uint8_t { kSize, kBlocks };
  Status note_verified(const Status& verified);
  std::map<uint64_t, uint64_t> live_files() const;  // sizes by file number
  Status verify_live_file(uint64_t number, uint64_t size, VerifyDepth depth);
  Status verify_live_manifest();
  Status verify_sizes_and_manifest();

  // --- rocks_store_purge.cc
  Status note_rewritten(const rocksdb::Status& status);
  Status replace_manifest();

  size_t open_bytes() const override;
  uint64_t writes() const override;
  void begin_flush() override;
  void run_flush();

  // --- with mutex_
  bool may_seal() const;
  void seal();
  void schedule_flush();
  const PlacedChange* find(const HashedKey& key) const;

  // --- with flushing_
  Status flush_all();
  // Tables whose last write has this number or a lower one.
  Status write_tables(uint64_t last_write);
  Status write_table(const std::shared_ptr<SealedTable>& table);
  // Without `hides_from_cursors`, open cursors may see the table, so it must change no row.
  rocksdb::Status add_file(const MemTable& table, bool hides_from_cursors = true);
  rocksdb::Status write_file(const std::string& path, const MemTable& table) const;
  rocksdb::Options file_options(const Runs& runs) const;

  Status read(LookupScratch& scratch) const;
  // Whether RocksDB knows the file of this number or a newer one, into which it may have been merged.
  bool lists_from(uint64_t file) const;

  const std::shared_ptr<RocksShared> shared_;
  StoreDirectory directory_;
  const StateMark opened_at_;
  const std::shared_ptr<FlushMarks> marks_;
  const std::shared_ptr<WritePressure> pressure_;
  const std::shared_ptr<RocksFiles> files_;
  const std::unique_ptr<rocksdb::Env> env_;
  std::unique_ptr<rocksdb::DB> db_;

  std::mutex flushing_;  // whoever adds files or copies them; never taken by the shard

  mutable std::mutex mutex_;  // nobody waits for the disk with it
  std::shared_ptr<MemTable> open_;
  std::deque<std::shared_ptr<SealedTable>> sealed_;  // oldest first
  StateMark applied_;
  uint64_t writes_ = 0;
  bool flush_scheduled_ = false;
  bool closing_ = false;
  std::condition_variable flushed_;  // flush_scheduled_ is false
};

}  // namespace strom::kv
