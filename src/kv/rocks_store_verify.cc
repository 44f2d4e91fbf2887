// How a RocksStore checks its files while it is open: in the scrub, and for a checkpoint.

#include "kv/rocks_store.h"
#include "kv/rocks_verify.h"

namespace strom::kv {

void RocksStore::mark_corrupt(std::string_view reason) {
  marks_->damaged(rocksdb::Status::Corruption(std::string(reason)));
}

Status RocksStore::note_verified(const Status& verified) {
  if (verified.ok()) return {};
  if (verified.code() != ErrorCode::kCorruptRecord) return store_error(directory_.path(), verified.error());
  return marks_->damaged(rocksdb::Status::Corruption(verified.error().message));
}

std::map<uint64_t, uint64_t> RocksStore::live_files() const {
  std::vector<rocksdb::LiveFileMetaData> files;
  db_->GetLiveFilesMetaData(&files);
  std::map<uint64_t, uint64_t> sizes;
  for (const rocksdb::LiveFileMetaData& file : files) sizes[file.file_number] = file.size;
  return sizes;
}

Status RocksStore::verify_live_file(uint64_t number, uint64_t size, VerifyDepth depth) {
  const std::string path = async::join_path(directory_.files(), fmt::format("{:06}.sst", number));
  Status verified = verify_size(directory_.disk(), path, size);
  if (verified.ok() && depth == VerifyDepth::kBlocks) verified = verify_sst(path);
  if (verified.ok() || !live_files().contains(number)) return {};  // a compaction may have deleted it
  return note_verified(verified);
}

Status RocksStore::verify_live_manifest() {
  const ManifestPrefix manifest = files_->manifest();
  if (manifest.number == 0) return {};
  const Status verified = verify_manifest(directory_.disk(), directory_.files(), manifest);
  if (files_->manifest().number != manifest.number) return {};  // it was replaced meanwhile
  return note_verified(verified);
}

Status RocksStore::verify_sizes_and_manifest() {
  for (const auto& [number, size] : live_files())
    STROM_TRY(verify_live_file(number, size, VerifyDepth::kSize));
  return verify_live_manifest();
}

Result<StoreScrubStep> RocksStore::scrub(StoreScrubStep last) {
  const std::map<uint64_t, uint64_t> files = live_files();
  if (last.file == 0) {
    STROM_TRY(verify_live_manifest());
    last.last_file = files.empty() ? 0 : files.rbegin()->first;
  }
  const auto next = files.upper_bound(last.file);
  if (next == files.end() || next->first > last.last_file) return StoreScrubStep{.done = true};
  STROM_TRY(verify_live_file(next->first, next->second, VerifyDepth::kBlocks));
  return StoreScrubStep{.file = next->first, .last_file = last.last_file, .bytes = next->second};
}

}  // namespace strom::kv
