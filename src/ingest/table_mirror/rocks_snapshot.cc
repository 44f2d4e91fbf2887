#include "ingest/table_mirror/rocks_snapshot.h"

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <rocksdb/db.h>

namespace strom::ingest::table_mirror {

namespace {

std::string snapshot_directory_prefix(const std::string& pipeline_id) {
  return fmt::format("strom-mirror-{}-", pipeline_id);
}

Error temporary_file_error(const std::string& path, std::error_code error) {
  return make_error(
      ErrorCode::kStorage,
      "failed to write a copy of the source's KV snapshot to {}: {}; give the coordinator a TMPDIR "
      "with room for two buckets",
      path, error.message());
}

}  // namespace

struct SnapshotDirectory::Reader {
  std::unique_ptr<rocksdb::DB> store;
  std::unique_ptr<rocksdb::Iterator> rows;
};

SnapshotDirectory::SnapshotDirectory(std::string path) : path_(std::move(path)) {}

SnapshotDirectory::~SnapshotDirectory() {
  reader_.reset();
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

Result<std::unique_ptr<SnapshotDirectory>> SnapshotDirectory::create(const std::string& pipeline_id) {
  std::error_code error;
  std::string path =
      std::filesystem::temp_directory_path(error) / (snapshot_directory_prefix(pipeline_id) + "XXXXXX");
  if (error) return temporary_file_error(path, error);
  if (mkdtemp(path.data()) == nullptr) return temporary_file_error(path, {errno, std::generic_category()});
  return std::unique_ptr<SnapshotDirectory>(new SnapshotDirectory(std::move(path)));
}

void SnapshotDirectory::remove_leftovers(const std::string& pipeline_id) {
  const std::string prefix = snapshot_directory_prefix(pipeline_id);
  std::error_code error;
  std::filesystem::directory_iterator entry(std::filesystem::temp_directory_path(error), error);
  for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    std::error_code ignored;
    if (entry->path().filename().string().starts_with(prefix))
      std::filesystem::remove_all(entry->path(), ignored);
  }
}

Status SnapshotDirectory::append(const std::string& name, ByteView bytes) {
  std::ofstream file(path_ + "/" + name, std::ios::binary | std::ios::app);
  file << as_text(bytes);
  file.close();
  return file.good() ? Status() : temporary_file_error(path_, {errno, std::generic_category()});
}

Result<std::vector<Buffer>> SnapshotDirectory::read(size_t bytes) {
  const auto unreadable = [](const rocksdb::Status& status) {
    return make_error(ErrorCode::kStorage, "failed to read the KV snapshot: {}", status.ToString());
  };
  if (reader_ == nullptr) {
    rocksdb::Options options;
    options.max_open_files = 100;
    rocksdb::DB* store = nullptr;
    const rocksdb::Status opened = rocksdb::DB::OpenForReadOnly(options, path_, &store);
    if (!opened.ok()) return unreadable(opened);
    reader_ = std::make_unique<Reader>();
    reader_->store.reset(store);
    rocksdb::ReadOptions once;
    once.fill_cache = false;
    reader_->rows.reset(store->NewIterator(once));
    reader_->rows->SeekToFirst();
  }
  rocksdb::Iterator& rows = *reader_->rows;
  std::vector<Buffer> values;
  for (size_t taken = 0; taken < bytes && rows.Valid(); rows.Next()) {
    const ByteView value = as_bytes(std::string_view(rows.value().data(), rows.value().size()));
    values.emplace_back(value.begin(), value.end());
    taken += value.size() + sizeof(Buffer);
  }
  if (!rows.status().ok()) return unreadable(rows.status());
  return values;
}

}  // namespace strom::ingest::table_mirror
