#include "remote/snapshot_restore.h"

#include "base/logging.h"
#include "fs/concurrent.h"

namespace strom::remote {

using async::Task;
using model::KvSnapshot;
using model::KvSnapshotFile;

namespace {

constexpr size_t kRestoredFilesAtOnce = 8;

kv::StateMark mark_of(const KvSnapshot& snapshot) {
  kv::StateMark mark{.applied = snapshot.log_offset,
                     .row_count = snapshot.row_count,
                     .ids = std::nullopt,
                     .widened_to = snapshot.widened_to,
                     .purged = snapshot.purged};
  if (!snapshot.ids.empty()) {
    const model::KvSnapshotIds& ids = snapshot.ids.front();  // a table has one such column at most
    mark.ids = kv::IdRange{ids.column_id, ids.start, ids.end + 1};
  }
  return mark;
}

Task<Status> fetch_all(fs::FileSystem& files, async::EventLoop& loop, const KvSnapshot& snapshot,
                       const std::string& directory, async::Deadline deadline) {
  const std::vector<KvSnapshotFile> wanted = snapshot.files();
  const auto fetch = [&](size_t index) {
    // Only between files: an abandoned copy could go on writing into the directory of the next attempt.
    if (deadline.stopped())
      return async::ready(Status(make_error(ErrorCode::kRequestTimeOut, "the download was cancelled")));
    return download_verified(files, loop, wanted[index],
                             async::join_path(directory, wanted[index].local_name));
  };
  co_return co_await fs::run_concurrently(loop, wanted.size(), kRestoredFilesAtOnce, fetch);
}

// A full disk would stop every bucket that it has (D-8).
Status check_room(async::Disk& disk, const std::string& directory, uint64_t bytes) {
  constexpr uint64_t kPartThatStaysFree = 20;
  const async::DiskSpace space = STROM_TRY(disk.space(directory));
  const uint64_t reserve = space.total_bytes / kPartThatStaysFree;
  if (space.free_bytes >= reserve && space.free_bytes - reserve >= bytes) return {};
  return make_error(ErrorCode::kDiskWriteLocked,
                    "the snapshot has {} bytes, but {} are free on the disk of {}, and {} must stay free; "
                    "free disk space and restart the server",
                    bytes, space.free_bytes, directory, reserve);
}

Task<Status> prepare_directory(async::Runtime& runtime, async::EventLoop& loop, std::string path,
                               uint64_t bytes) {
  return async::run_on(runtime.pool(), loop,
                       [&disk = runtime.disk(), path = std::move(path), bytes]() -> Status {
                         STROM_TRY(disk.remove_all(path));
                         STROM_TRY(disk.create_directories(path));
                         return check_room(disk, path, bytes);
                       });
}

Task<Result<KvSnapshot>> restore_one(async::Runtime& runtime, fs::FileSystem& files, async::EventLoop& loop,
                                     const SnapshotRestore& restore, const std::string& description) {
  KvSnapshot snapshot =
      STROM_CO_TRY(co_await read_description(files, loop, description, restore.bucket, restore.deadline));
  if (snapshot.log_offset > restore.log_end) {
    co_return make_error(ErrorCode::kLogOffsetOutOfRange,
                         "the snapshot is at offset {}, past the end of the changelog at {}",
                         snapshot.log_offset, restore.log_end);
  }
  follow_move(snapshot, description);
  const auto bytes = static_cast<uint64_t>(snapshot.total_bytes());
  STROM_CO_TRY(co_await prepare_directory(runtime, loop, restore.directory, bytes));
  STROM_CO_TRY(co_await fetch_all(files, loop, snapshot, restore.directory, restore.deadline));
  if (restore.verify)
    STROM_CO_TRY(co_await async::run_on(runtime.pool(), loop, [&] { return restore.verify(snapshot); }));
  co_return snapshot;
}

// Returns the name of the snapshot's directory, which is the same under every root.
std::string snapshot_name(const std::string& description) {
  const std::string directory = async::parent_path(description);
  return directory.substr(directory.rfind('/') + 1);
}

}  // namespace

void follow_move(KvSnapshot& snapshot, const std::string& description) {
  const std::string from = async::parent_path(snapshot.location);
  const std::string to = async::parent_path(async::parent_path(description));
  for (auto* files : {&snapshot.shared, &snapshot.exclusive}) {
    for (KvSnapshotFile& file : *files) {
      if (file.path.starts_with(from + "/")) file.path.replace(0, from.size(), to);
    }
  }
}

Task<Status> download_verified(fs::FileSystem& files, async::EventLoop& loop, KvSnapshotFile file,
                               std::string to) {
  const fs::Content content = STROM_CO_TRY(co_await files.download(loop, {.from = file.path, .to = to}));
  if (content.size != file.size) {
    co_return make_error(ErrorCode::kCorruptRecord, "{} has {} bytes, expected {}", file.path, content.size,
                         file.size);
  }
  if (file.crc32c && content.crc32c != *file.crc32c) {
    co_return make_error(ErrorCode::kCorruptRecord, "{} is corrupt: its checksum is {:08x}, expected {:08x}",
                         file.path, content.crc32c, *file.crc32c);
  }
  co_return Status();
}

Task<Result<KvSnapshot>> read_description(fs::FileSystem& files, async::EventLoop& loop, std::string path,
                                          model::TableBucket bucket, async::Deadline deadline) {
  const auto document = STROM_CO_TRY(co_await files.read(loop, path, deadline));
  if (!document) co_return make_error(ErrorCode::kCorruptRecord, "{} is missing", path);
  auto snapshot = KvSnapshot::parse_json(as_text(*document));
  if (!snapshot.ok()) co_return in_context(snapshot.error(), "{}", path);
  if (snapshot->bucket != bucket) {
    co_return make_error(ErrorCode::kCorruptRecord, "{} belongs to bucket {}, expected {}", path,
                         snapshot->bucket, bucket);
  }
  co_return snapshot;
}

Task<Result<std::optional<kv::StateMark>>> restore_newest(async::Runtime& runtime, fs::FileSystem& files,
                                                          async::EventLoop& loop, SnapshotRestore restore) {
  const async::Instant begin = loop.now();
  std::optional<Error> unreadable;
  std::string unreadable_name;
  for (const std::string& description : restore.descriptions) {
    if (unreadable && !restore.has_changelog && snapshot_name(description) != unreadable_name) break;
    const auto snapshot = co_await restore_one(runtime, files, loop, restore, description);
    if (snapshot.ok()) {
      log_info("remote", "restored a snapshot bucket={} snapshot={} offset={} bytes={} ms={}", restore.bucket,
               snapshot->id, snapshot->log_offset, snapshot->total_bytes(),
               (loop.now() - begin).count() / 1'000'000);
      co_return std::optional(mark_of(*snapshot));
    }
    if (restore.deadline.stopped())
      co_return make_error(ErrorCode::kRequestTimeOut, "the download of {} was cancelled", description);
    // An outage of the store says nothing about this snapshot.
    if (snapshot.code() == ErrorCode::kDiskWriteLocked || fs::is_transient(snapshot.error()))
      co_return snapshot.error();
    // This may affect single files, so a moved copy or an older snapshot may still be readable.
    const bool is_past_log = snapshot.code() == ErrorCode::kLogOffsetOutOfRange;
    if (!unreadable && !is_past_log && fs::may_be_intact(snapshot.error())) {
      unreadable = snapshot.error();
      unreadable_name = snapshot_name(description);
    }
    log_warn("remote", "failed to restore snapshot bucket={} metadata={} reason={}", restore.bucket,
             description, snapshot.error().message);
  }
  if (!restore.descriptions.empty()) {
    (void)co_await async::run_on(runtime.pool(), loop, [&disk = runtime.disk(), path = restore.directory] {
      return disk.remove_all(path).ok();
    });
  }
  if (unreadable) co_return *unreadable;
  co_return std::optional<kv::StateMark>();
}

}  // namespace strom::remote
