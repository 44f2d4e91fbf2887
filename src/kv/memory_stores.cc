#include "kv/memory_stores.h"

#include <map>
#include <mutex>

#include "base/crc32c.h"
#include "base/endian.h"
#include "kv/store_directory.h"

namespace strom::kv {
namespace {

// All files that end with their plain CRC32C have the same CRC32C, and snapshots would take one for another.
uint32_t file_checksum(ByteView bytes) { return crc32c(bytes) * 2654435761U; }

// The keys as text, whose order is that of its bytes.
using Rows = std::map<std::string, Slice, std::less<>>;

// `db/CURRENT` names the file with all rows: for each the lengths of key and value (4 bytes each) and their
// bytes; then a checksum of all. Files have RocksDB's names, so that snapshots are made of them in the same
// way.
constexpr std::string_view kCurrent = "CURRENT";

Buffer encode(const Rows& rows) {
  Buffer bytes;
  const auto add = [&](ByteView part) {
    uint8_t size[4];
    store_le(size, static_cast<uint32_t>(part.size()));
    append(bytes, size);
    append(bytes, part);
  };
  for (const auto& [key, value] : rows) {
    add(as_bytes(key));
    add(value.view());
  }
  uint8_t checksum[4];
  store_le(checksum, file_checksum(bytes));
  append(bytes, checksum);
  return bytes;
}

std::optional<Rows> decode(ByteView bytes) {
  if (bytes.size() < 4) return std::nullopt;
  ByteView rest = bytes.first(bytes.size() - 4);
  if (load_le<uint32_t>(bytes.data() + rest.size()) != file_checksum(rest)) return std::nullopt;
  const auto take = [&] {
    const size_t size = load_le<uint32_t>(rest.data());
    const ByteView part = rest.subspan(4, size);
    rest = rest.subspan(4 + size);
    return part;
  };
  Rows rows;
  while (!rest.empty()) {
    const ByteView key = take();
    rows.emplace(to_string(key), Slice::copy(take()));
  }
  return rows;
}

Status verify_rows_file(async::Disk& disk, const std::string& path) {
  if (decode(STROM_TRY(disk.read_file(path, SIZE_MAX)))) return {};
  return make_error(ErrorCode::kCorruptRecord, "{} is corrupt: its checksum does not match", path);
}

class MemoryCursor final : public StoreCursor {
 public:
  MemoryCursor(std::shared_ptr<const Rows> rows, StateMark mark)
      : rows_(std::move(rows)), mark_(std::move(mark)), next_(rows_->begin()) {}

  const StateMark& mark() const override { return mark_; }
  Result<bool> next() override {
    if (next_ == rows_->end()) return false;
    at_ = next_++;
    return true;
  }
  void seek(ByteView key) override { next_ = rows_->lower_bound(as_text(key)); }
  Result<bool> move_before(ByteView key) override {
    seek(key);
    if (next_ == rows_->begin()) return false;
    at_ = std::prev(next_);
    return true;
  }
  void pause() override {}
  ByteView key() const override { return as_bytes(at_->first); }
  ByteView value() const override { return at_->second.view(); }

 private:
  const std::shared_ptr<const Rows> rows_;
  const StateMark mark_;
  Rows::const_iterator next_;
  Rows::const_iterator at_;
};

class MemoryStore final : public Store {
 public:
  MemoryStore(async::Disk& disk, const std::string& path, const FileMarks& marks, MemoryFaults faults)
      : disk_(disk),
        directory_(disk, path),
        faults_(std::move(faults)),
        on_disk_(marks),
        mark_(marks.holds) {}

  // False: the files are damaged.
  Result<bool> load() {
    if (on_disk_.may_hold == model::Offset(0)) return true;
    const std::string current = async::join_path(directory_.files(), kCurrent);
    if (!disk_.may_exist(current))
      return on_disk_.holds.applied == model::Offset(0);  // the first flush failed
    file_ = to_string(STROM_TRY(disk_.read_file(current)));
    const std::string path = async::join_path(directory_.files(), file_);
    if (!disk_.may_exist(path)) return false;
    auto rows = decode(STROM_TRY(disk_.read_file(path, SIZE_MAX)));
    if (!rows) return false;
    rows_ = std::make_shared<Rows>(*std::move(rows));
    number_ = std::atoi(file_.c_str());
    return true;
  }

  const StateMark& opened_at() const override { return opened_at_; }

  Status apply(const BufferedPut& put) override {
    std::lock_guard lock(mutex_);
    STROM_TRY(broken_);
    refused_ = !put.changes.empty() && faults_.is_full();
    if (refused_) return make_error(ErrorCode::kStorageBackpressure, "the KV store has stalled writes");
    if (rows_.use_count() > 1) rows_ = std::make_shared<Rows>(*rows_);  // a cursor shows them
    for (const StoreChange& change : put.changes) {
      if (change.value) {
        rows_->insert_or_assign(to_string(change.key), Slice::copy(*change.value));
      } else {
        rows_->erase(to_string(change.key));
      }
    }
    mark_ = put.mark;
    ++writes_;
    return {};
  }

  float pressure() const override {
    std::lock_guard lock(mutex_);
    return refused_ ? 1 : 0;
  }

  uint64_t size_bytes() const override {
    std::lock_guard lock(mutex_);
    uint64_t bytes = 0;
    for (const auto& [key, value] : *rows_) bytes += key.size() + value.size();
    return bytes;
  }

  std::vector<size_t> get_cached(std::span<const HashedKey> keys, StoredValues& values) const override {
    const StoredValues all = get(std::vector<ByteView>(keys.begin(), keys.end())).value();
    std::vector<size_t> unknown;
    for (size_t i = 0; i < keys.size(); ++i) {
      if (faults_.misses_cache()) {
        unknown.push_back(i);
      } else {
        values[i] = all[i];
      }
    }
    return unknown;
  }

  std::unique_ptr<StoreCursor> cursor(CursorUse) override {
    std::lock_guard lock(mutex_);
    return std::make_unique<MemoryCursor>(rows_, mark_);
  }

  Result<StoredValues> get(std::span<const ByteView> keys) const override {
    std::lock_guard lock(mutex_);
    StoredValues values;
    for (ByteView key : keys) {
      const auto found = rows_->find(as_text(key));
      values.push_back(found == rows_->end() ? std::nullopt : std::optional(found->second));
    }
    return values;
  }

  Result<StorePurgeStep> purge(StorePurgeStep) override {
    STROM_TRY(flush());
    return StorePurgeStep{.done = true};
  }

  Status flush() override {
    std::lock_guard flushing(flush_mutex_);
    std::unique_lock lock(mutex_);
    STROM_TRY(broken_);
    const std::shared_ptr<const Rows> rows = rows_;
    const StateMark mark = mark_;
    const uint64_t writes = writes_;
    if (writes == writes_on_disk_ && !file_.empty()) return {};
    lock.unlock();
    Status written = write(*rows, mark);
    lock.lock();
    if (written.ok()) {
      writes_on_disk_ = writes;
      return {};
    }
    broken_ = store_error(directory_.path(), written.error());
    return broken_;
  }

  Result<StateMark> checkpoint(const std::string& directory) override {
    STROM_TRY(flush());
    std::lock_guard flushing(flush_mutex_);
    const auto copy = [&]() -> Status {
      STROM_TRY(disk_.create_directories(directory));
      for (const std::string_view name : {std::string_view(file_), kCurrent}) {
        const Buffer content =
            STROM_TRY(disk_.read_file(async::join_path(directory_.files(), name), SIZE_MAX));
        STROM_TRY(disk_.replace_file(async::join_path(directory, name), content));
      }
      return {};
    };
    if (Status copied = copy(); !copied.ok()) return store_error(directory_.path(), copied.error());
    return on_disk_.holds;
  }

  void on_corruption(std::function<void(const Error&)> handler) override {
    std::lock_guard lock(mutex_);
    on_corruption_ = std::move(handler);
    if (corrupt_) on_corruption_(broken_.error());
  }

  Result<StoreScrubStep> scrub(StoreScrubStep) override {
    std::unique_lock flushing(flush_mutex_);
    if (file_.empty()) return StoreScrubStep{.done = true};
    const std::string path = async::join_path(directory_.files(), file_);
    const Status verified = disk_.may_exist(path)
                                ? verify_rows_file(disk_, path)
                                : make_error(ErrorCode::kCorruptRecord, "{} is missing", path);
    flushing.unlock();
    if (verified.ok()) return StoreScrubStep{.done = true};
    if (verified.code() == ErrorCode::kCorruptRecord) mark_corrupt(verified.error().message);
    return store_error(directory_.path(), verified.error());
  }

  void mark_corrupt(std::string_view reason) override {
    std::scoped_lock lock(flush_mutex_, mutex_);
    if (std::exchange(corrupt_, true)) return;
    directory_.distrust(reason);
    broken_ =
        make_error(ErrorCode::kKvStorage, "the KV store in {} is corrupt: {}", directory_.path(), reason);
    if (on_corruption_) on_corruption_(broken_.error());
  }

 private:
  Status write(const Rows& rows, const StateMark& mark) {
    on_disk_.may_hold = std::max(on_disk_.may_hold, mark.applied);
    STROM_TRY(directory_.mark().write(on_disk_));
    const std::string file = fmt::format("{:06}.sst", number_ + 1);
    STROM_TRY(disk_.replace_file(async::join_path(directory_.files(), file), encode(rows)));
    STROM_TRY(disk_.replace_file(async::join_path(directory_.files(), kCurrent), as_bytes(file)));
    ++number_;
    const std::string old = std::exchange(file_, file);
    on_disk_.holds = mark;
    STROM_TRY(directory_.mark().write(on_disk_));
    return old.empty() ? Status() : disk_.remove(async::join_path(directory_.files(), old));
  }

  async::Disk& disk_;
  StoreDirectory directory_;
  const MemoryFaults faults_;

  std::mutex flush_mutex_;  // for all that concerns files
  FileMarks on_disk_;
  std::string file_;
  int number_ = 0;

  mutable std::mutex mutex_;
  std::shared_ptr<Rows> rows_ = std::make_shared<Rows>();
  StateMark mark_;
  const StateMark opened_at_ = mark_;
  uint64_t writes_ = 0;
  uint64_t writes_on_disk_ = 0;
  bool refused_ = false;
  Status broken_;
  bool corrupt_ = false;
  std::function<void(const Error&)> on_corruption_;
};

class MemoryStores final : public Stores {
 public:
  MemoryStores(async::Disk& disk, MemoryFaults faults) : disk_(disk), faults_(std::move(faults)) {}

  Memory memory() const override { return {}; }
  void limit_writing(int64_t) override {}
  void flush_idle() override {}

  Result<std::unique_ptr<Store>> open(const std::string& path, model::Offset log_end) override {
    StoreDirectory directory(disk_, path);
    const FileMarks marks = STROM_TRY(directory.prepare(log_end));
    auto store = std::make_unique<MemoryStore>(disk_, path, marks, faults_);
    const Result<bool> loaded = store->load();
    if (!loaded.ok()) return store_error(path, loaded.error());
    if (!*loaded) {
      const FileMarks none = STROM_TRY(directory.empty("its files are corrupt"));
      store = std::make_unique<MemoryStore>(disk_, path, none, faults_);
    }
    return std::unique_ptr<Store>(std::move(store));
  }

  Status adopt(const std::string& directory, const StateMark& mark) override {
    return StoreDirectory(disk_, directory).adopt(mark);
  }

  Status verify_file(const std::string& path) const override { return verify_rows_file(disk_, path); }

  Status remove(const std::string& directory) override { return StoreDirectory(disk_, directory).remove(); }

 private:
  async::Disk& disk_;
  const MemoryFaults faults_;
};

}  // namespace

std::unique_ptr<Stores> make_memory_stores(async::Disk& disk, MemoryFaults faults) {
  return std::make_unique<MemoryStores>(disk, std::move(faults));
}

}  // namespace strom::kv
