// How a RocksStore rewrites its files without the rows that were deleted or replaced.
#include <algorithm>

#include "kv/pre_write_buffer.h"
#include "kv/rocks_store.h"

namespace strom::kv {

namespace {

// Returns the key up to which the deepest level has about `bytes` from `from` on, or nothing if it has less.
std::optional<std::string> purge_step_end(rocksdb::DB& db, const std::string& from, uint64_t bytes) {
  rocksdb::ColumnFamilyMetaData tree;
  db.GetColumnFamilyMetaData(&tree);
  uint64_t found = 0;
  for (const rocksdb::SstFileMetaData& file : tree.levels.back().files) {
    if (file.largestkey < from) continue;
    found += file.size;
    if (found >= bytes) return file.largestkey;
  }
  return std::nullopt;
}

// Both ends are inclusive.
rocksdb::Status rewrite_key_range(rocksdb::DB& db, const std::string& from,
                                  const std::optional<std::string>& to) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.allow_write_stall = true;
  // An ingested file can be in the deepest level with its tombstones, which have the keys.
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  const rocksdb::Slice first(from);
  const rocksdb::Slice last = to ? rocksdb::Slice(*to) : rocksdb::Slice();
  return db.CompactRange(options, &first, to ? &last : nullptr);
}

}  // namespace

Result<StorePurgeStep> RocksStore::purge(StorePurgeStep last) {
  STROM_CHECK(!last.done);
  if (!last.version) {
    STROM_TRY(flush());
    if (marks_->holds().applied == model::Offset(0)) return StorePurgeStep{.done = true};
    last.version = db_->GetLatestSequenceNumber();
  }
  // A compaction keeps whatever an open cursor can see.
  uint64_t cursors = 0;
  uint64_t oldest = 0;
  db_->GetIntProperty(rocksdb::DB::Properties::kNumSnapshots, &cursors);
  db_->GetIntProperty(rocksdb::DB::Properties::kOldestSnapshotSequence, &oldest);
  last.waits = cursors > 0 && oldest < *last.version;
  if (last.waits) return last;
  const std::optional<std::string> to = purge_step_end(*db_, last.from, shared_->config().table_bytes);
  STROM_TRY(note_rewritten(rewrite_key_range(*db_, last.from, to)));
  if (to) return StorePurgeStep{.version = last.version, .from = *to + '\0'};
  STROM_TRY(replace_manifest());
  return StorePurgeStep{.done = true};
}

Status RocksStore::note_rewritten(const rocksdb::Status& status) {
  if (status.ok()) return marks_->broken();
  if (status.IsCorruption()) return marks_->damaged(status);
  return make_error(ErrorCode::kKvStorage, "failed to purge the KV store in {}: {}", directory_.path(),
                    status.ToString());
}

// The MANIFEST has the first and last key of each file that it ever listed, and RocksDB starts a new one only
// at a size limit. A file with the tombstone of a very long, unused key exceeds that limit. The MANIFEST that
// follows still lists this file, so a second one with a short key replaces it too.
Status RocksStore::replace_manifest() {
  constexpr size_t kShortKeyBytes = 64;
  const std::scoped_lock flushing(flushing_);
  const uint64_t before = files_->manifest().number;
  for (const size_t size :
       {static_cast<size_t>(shared_->options().max_manifest_file_size / 2), kShortKeyBytes}) {
    std::string key(size, '\xff');
    while (STROM_TRY(get(std::vector{as_bytes(key)})).front()) key += '\xff';
    ChangeCopier tombstone;
    tombstone.remove(as_bytes(key));
    MemTable table(shared_->table_bytes());
    table.add(std::move(tombstone).finish({}));
    // A cursor that could not see the tombstone would keep the compaction from dropping it.
    STROM_TRY(note_rewritten(add_file(table, /*hides_from_cursors=*/false)));
    STROM_TRY(note_rewritten(rewrite_key_range(*db_, key, key)));
  }
  if (files_->manifest().number == before)
    return note_rewritten(rocksdb::Status::Incomplete("the MANIFEST was not replaced"));
  return marks_->write_holds(marks_->holds(), files_->manifest());
}

}  // namespace strom::kv
