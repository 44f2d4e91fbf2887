#include "remote/snapshot_upload.h"

#include <algorithm>

#include "async/turns.h"
#include "base/uuid.h"
#include "fs/concurrent.h"
#include "fs/uri.h"
#include "model/remote_paths.h"

namespace strom::remote {

using async::Task;
using model::KvSnapshot;
using model::KvSnapshotFile;
namespace remote_paths = model::remote_paths;

namespace {

constexpr std::string_view kSortedTable = ".sst";
constexpr size_t kSnapshotFilesAtOnce = 8;

struct LocalFile {
  std::string name;
  uint64_t size = 0;
  std::optional<KvSnapshotFile> known;  // set once it is in remote storage
};

const KvSnapshotFile* find(const KvSnapshot& base, std::string_view name) {
  const auto found = std::ranges::find(base.shared, name, &KvSnapshotFile::local_name);
  return found == base.shared.end() ? nullptr : &*found;
}

// The files of the checkpoint. Blocks.
Result<std::vector<LocalFile>> look_at(async::Disk& disk, const SnapshotUpload& upload) {
  std::vector<LocalFile> files;
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(upload.checkpoint))) {
    const std::string path = async::join_path(upload.checkpoint, entry.name);
    LocalFile file{entry.name, STROM_TRY(STROM_TRY(disk.open(path, async::OpenMode::kRead))->size()), {}};
    const KvSnapshotFile* known = upload.base ? find(*upload.base, entry.name) : nullptr;
    if (known != nullptr && known->size == file.size) {
      const bool same = upload.same_store ||
                        (known->crc32c && STROM_TRY(fs::content_of(disk, path)).crc32c == *known->crc32c);
      if (same) file.known = *known;
    }
    files.push_back(std::move(file));
  }
  return files;
}

class Upload {
 public:
  Upload(async::Runtime& runtime, fs::FileSystem& files, async::EventLoop& loop, SnapshotUpload what)
      : runtime_(runtime), files_(files), loop_(loop), what_(std::move(what)) {}

  Task<Result<KvSnapshot>> run() {
    snapshot_ = {.bucket = what_.bucket,
                 .id = what_.id,
                 .location = what_.bucket_dir + "/" + remote_paths::snapshot_dir(what_.id),
                 .log_offset = what_.mark.applied,
                 .row_count = what_.mark.row_count,
                 .widened_to = what_.mark.widened_to,
                 .tagged_values = what_.tagged_values,
                 .purged = what_.mark.purged};
    if (const auto& ids = what_.mark.ids) snapshot_.ids.push_back({ids->column_id, ids->next, ids->end - 1});
    Status done = co_await copy_all();
    if (done.ok()) co_return std::move(snapshot_);
    co_await remove_new();
    co_return done.error();
  }

 private:
  Task<Status> copy_all() {
    auto local = STROM_CO_TRY(
        co_await async::run_on(runtime_.pool(), loop_, [this] { return look_at(runtime_.disk(), what_); }));
    STROM_CO_TRY(co_await check_room(local));
    const auto copy_one = [&](size_t index) { return copy(local[index]); };
    // A copy into a directory occupies an I/O thread, and cannot be cancelled by a shutdown.
    const size_t at_once = fs::local_path(what_.bucket_dir).ok() ? 1 : kSnapshotFilesAtOnce;
    STROM_CO_TRY(co_await fs::run_concurrently(loop_, local.size(), at_once, copy_one));
    for (LocalFile& file : local) {
      auto& files = file.name.ends_with(kSortedTable) ? snapshot_.shared : snapshot_.exclusive;
      if (file.known) files.push_back(*std::move(file.known));
    }
    STROM_CHECK(snapshot_.shared.size() + snapshot_.exclusive.size() == local.size(),
                "a file of snapshot {} was not uploaded", what_.id);
    co_return Status();
  }

  Task<Status> check_room(const std::vector<LocalFile>& local) {
    uint64_t wanted = 0;
    for (const LocalFile& file : local) wanted += file.known ? 0 : file.size;
    const uint64_t free = STROM_CO_TRY(co_await files_.free_bytes(loop_, what_.bucket_dir));
    if (wanted <= free / 2) co_return Status();
    co_return make_error(
        ErrorCode::kStorage,
        "the snapshot has {} new bytes, but {} has {} bytes free, half of which are reserved; add disk space",
        wanted, what_.bucket_dir, free);
  }

  Task<Status> copy(LocalFile& file) {
    if (file.known) co_return Status();
    if (what_.stop != nullptr && what_.stop->stop_requested())
      co_return make_error(ErrorCode::kStorage, "the server is shutting down");
    const bool is_shared = file.name.ends_with(kSortedTable);
    const std::string directory =
        is_shared ? what_.bucket_dir + "/" + std::string(remote_paths::kSharedDir) : snapshot_.location;
    const std::string path = directory + "/" + make_uuid(runtime_.random(), runtime_.random());
    if (is_shared) new_shared_.push_back(path);
    const std::string from = async::join_path(what_.checkpoint, file.name);
    if (is_shared && what_.verify) {
      const auto turn =
          co_await verifications_.next();  // Each takes a thread from the reads of local tables.
      STROM_CO_TRY(co_await what_.verify(from));
    }
    const fs::Content content = STROM_CO_TRY(co_await files_.upload(loop_, {.from = from, .to = path}));
    snapshot_.incremental_bytes += content.size;
    file.known = KvSnapshotFile{path, content.size, file.name, content.crc32c};
    co_return Status();
  }

  // Nobody was told of them. What can't be removed now goes when the directory is tidied.
  Task<void> remove_new() {
    (void)(co_await files_.remove_all(loop_, snapshot_.location)).ok();
    for (const std::string& path : new_shared_) (void)(co_await files_.remove(loop_, path)).ok();
  }

  async::Runtime& runtime_;
  fs::FileSystem& files_;
  async::EventLoop& loop_;
  const SnapshotUpload what_;
  KvSnapshot snapshot_;
  std::vector<std::string> new_shared_;
  async::Turns verifications_{loop_};
};

}  // namespace

Task<Result<KvSnapshot>> upload_snapshot(async::Runtime& runtime, fs::FileSystem& files,
                                         async::EventLoop& loop, SnapshotUpload upload) {
  Upload work(runtime, files, loop, std::move(upload));
  co_return co_await work.run();
}

}  // namespace strom::remote
