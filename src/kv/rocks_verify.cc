#include "kv/rocks_verify.h"

#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>

#include "base/crc32c.h"

namespace strom::kv {
namespace {

Status verify_exists(async::Disk& disk, const std::string& path) {
  if (disk.may_exist(path)) return {};
  return make_error(ErrorCode::kCorruptRecord, "{} is missing", path);
}

Result<Buffer> read_required(async::Disk& disk, const std::string& path) {
  STROM_TRY(verify_exists(disk, path));
  return disk.read_file(path, SIZE_MAX);
}

Result<Buffer> read_manifest(async::Disk& disk, const std::string& directory,
                             const ManifestPrefix& expected) {
  const std::string path = async::join_path(directory, manifest_name(expected.number));
  Buffer content = STROM_TRY(read_required(disk, path));
  if (content.size() < expected.size) {
    return make_error(ErrorCode::kCorruptRecord, "{} has {} bytes, expected at least {}", path,
                      content.size(), expected.size);
  }
  content.resize(expected.size);
  if (const uint32_t found = crc32c(content); found != expected.crc32c) {
    return make_error(ErrorCode::kCorruptRecord, "{} is corrupt: its checksum is {:08x}, expected {:08x}",
                      path, found, expected.crc32c);
  }
  return content;
}

}  // namespace

std::string manifest_name(uint64_t number) { return fmt::format("MANIFEST-{:06}", number); }

Status verify_sst(const std::string& path) {
  rocksdb::BlockBasedTableOptions table;
  table.no_block_cache = true;
  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  rocksdb::SstFileReader reader(options);
  rocksdb::Status status = reader.Open(path);
  if (status.ok()) status = reader.VerifyChecksum();
  if (status.ok()) return {};
  if (status.IsIOError())
    return make_error(ErrorCode::kKvStorage, "failed to verify {}: {}", path, status.ToString());
  return make_error(ErrorCode::kCorruptRecord, "{} is corrupt: {}", path, status.ToString());
}

Status read_stored_values(const std::string& directory, const std::function<void(ByteView)>& visit) {
  struct Silent final : rocksdb::Logger {
    using Logger::Logv;
    void Logv(const char*, va_list) override {}
  };
  rocksdb::Options options;
  options.info_log = std::make_shared<Silent>();
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::OpenForReadOnly(options, directory, &opened);
  if (status.ok()) {
    const std::unique_ptr<rocksdb::DB> db(opened);
    const std::unique_ptr<rocksdb::Iterator> each(db->NewIterator(rocksdb::ReadOptions()));
    for (each->SeekToFirst(); each->Valid(); each->Next()) visit(as_bytes(each->value().ToStringView()));
    status = each->status();
  }
  if (status.ok()) return {};
  return make_error(status.IsCorruption() ? ErrorCode::kCorruptRecord : ErrorCode::kKvStorage,
                    "failed to read the KV store in {}: {}", directory, status.ToString());
}

Status verify_size(async::Disk& disk, const std::string& path, uint64_t size) {
  STROM_TRY(verify_exists(disk, path));
  const auto file = STROM_TRY(disk.open(path, async::OpenMode::kRead));
  const uint64_t found = STROM_TRY(file->size());
  if (found == size) return {};
  return make_error(ErrorCode::kCorruptRecord, "{} has {} bytes, expected {}", path, found, size);
}

Status verify_manifest(async::Disk& disk, const std::string& directory, const ManifestPrefix& expected) {
  STROM_TRY(read_manifest(disk, directory, expected));
  return {};
}

Status verify_current(async::Disk& disk, const std::string& directory, const ManifestPrefix& expected) {
  const std::string path = async::join_path(directory, "CURRENT");
  const std::string found = to_string(STROM_TRY(read_required(disk, path)));
  const std::string recorded = manifest_name(expected.number) + "\n";
  if (found == recorded) return verify_manifest(disk, directory, expected);
  // Numbers are zero-padded. RocksDB rejects a name that is malformed or has no file.
  if (std::pair(found.size(), found) > std::pair(recorded.size(), recorded)) return {};
  return make_error(ErrorCode::kCorruptRecord, "{} does not name {} or a later MANIFEST", path,
                    manifest_name(expected.number));
}

Status verify_manifest_copy(async::Disk& disk, const std::string& directory, const ManifestPrefix& expected,
                            const std::string& checkpoint) {
  const std::string path = async::join_path(checkpoint, manifest_name(expected.number));
  if (!disk.exists(path))
    return make_error(ErrorCode::kKvStorage, "a compaction replaced the MANIFEST during the checkpoint");
  const Buffer original = STROM_TRY(read_manifest(disk, directory, expected));
  const Buffer copy = STROM_TRY(disk.read_file(path, SIZE_MAX));
  if (as_text(original).starts_with(as_text(copy))) return {};
  return make_error(ErrorCode::kKvStorage, "{} differs from the MANIFEST it was copied from", path);
}

}  // namespace strom::kv
