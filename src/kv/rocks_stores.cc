#include "kv/rocks_stores.h"

#include "kv/rocks_store.h"
#include "kv/rocks_verify.h"

namespace strom::kv {
namespace {

// Files are missing or not what they were, rather than that the system had no room or no handle.
bool is_damage(const rocksdb::Status& status) {
  return status.IsCorruption() || status.IsNotFound() || status.IsPathNotFound();
}

// RocksDB also reports a file that it cannot stat or open as corruption.
Status check_files_readable(async::Disk& disk, const std::string& directory) {
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(directory))) {
    const std::string path = async::join_path(directory, entry.name);
    std::array<uint8_t, 1> byte{};
    if (!entry.is_directory && STROM_TRY(disk.status(path)))
      STROM_TRY(STROM_TRY(disk.open(path, async::OpenMode::kRead))->read(0, byte));
  }
  return {};
}

class RocksStores final : public Stores {
 public:
  RocksStores(log::FileCache& files, async::Worker& pool, const RocksConfig& config)
      : files_(files), disk_(files.disk()), shared_(std::make_shared<RocksShared>(pool, config)) {}

  Memory memory() const override { return shared_->memory(); }
  void limit_writing(int64_t bytes_per_second) override { shared_->limit_writing(bytes_per_second); }
  void flush_idle() override { shared_->flush_idle(); }

  Result<std::unique_ptr<Store>> open(const std::string& path, model::Offset log_end) override {
    StoreDirectory directory(disk_, path);
    if (shared_->is_open(path))
      return make_error(ErrorCode::kKvStorage, "the KV store in {} is already open", path);
    FileMarks marks = STROM_TRY(directory.prepare(log_end));
    if (marks.may_hold > model::Offset(0) && !disk_.may_exist(async::join_path(directory.files(), "CURRENT")))
      marks = STROM_TRY(directory.empty("its CURRENT file is missing"));
    // Before the open, which deletes the files that the MANIFEST does not list.
    if (marks.manifest.number != 0) {
      const Status verified = verify_current(disk_, directory.files(), marks.manifest);
      if (verified.code() == ErrorCode::kCorruptRecord) {
        marks = STROM_TRY(directory.empty(verified.error().message));
      } else if (!verified.ok()) {
        return store_error(path, verified.error());
      }
    }
    rocksdb::Status opened;
    auto store = std::make_unique<RocksStore>(shared_, files_, path, marks, opened);
    if (is_damage(opened)) {
      store.reset();
      if (const Status read = check_files_readable(disk_, directory.files()); !read.ok())
        return store_error(path, read.error());
      const FileMarks none = STROM_TRY(directory.empty(opened.ToString()));
      store = std::make_unique<RocksStore>(shared_, files_, path, none, opened);
    }
    if (opened.ok()) return std::unique_ptr<Store>(std::move(store));
    return make_error(ErrorCode::kKvStorage, "failed to open the KV store in {}: {}", path,
                      opened.ToString());
  }

  Status adopt(const std::string& directory, const StateMark& mark) override {
    return StoreDirectory(disk_, directory).adopt(mark);
  }

  Status verify_file(const std::string& path) const override { return verify_sst(path); }

  Status remove(const std::string& directory) override { return StoreDirectory(disk_, directory).remove(); }

 private:
  log::FileCache& files_;
  async::Disk& disk_;
  const std::shared_ptr<RocksShared> shared_;
};

}  // namespace

std::unique_ptr<Stores> make_rocks_stores(log::FileCache& files, async::Worker& pool,
                                          const RocksConfig& config) {
  return std::make_unique<RocksStores>(files, pool, config);
}

}  // namespace strom::kv
