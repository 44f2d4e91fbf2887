#include "kv/store_directory.h"

#include "base/logging.h"

namespace strom::kv {

Error store_error(const std::string& directory, const Error& cause) {
  return make_error(ErrorCode::kKvStorage, "KV store in {}: {}", directory, cause.message);
}

Result<FileMarks> StoreDirectory::prepare(model::Offset log_end) {
  if (!disk_.may_exist(path_)) return make();
  // Only Fluss lets RocksDB write this file. A mark beside it is from before Fluss changed the store.
  const auto fluss_log = disk_.status(async::join_path(files(), "LOG"));
  if (!fluss_log.ok()) return store_error(path_, fluss_log.error());
  if (fluss_log->has_value()) {
    log_info("kv", "rebuilding the KV store of a Fluss server path={}", path_);
    return start_empty();
  }
  if (!mark_.exists()) {
    // A mark is written before the first table.
    const auto found = has_tables();
    if (!found.ok()) return store_error(path_, found.error());
    if (*found) return empty("its mark file is missing");
    STROM_TRY(remove_except(discarded()));
    return make();
  }
  if (disk_.exists(next_file())) {  // the process ended during a flush
    if (Status removed = disk_.remove(next_file()); !removed.ok()) return store_error(path_, removed.error());
  }
  auto marks = mark_.read();
  if (marks.code() == ErrorCode::kCorruptRecord) return empty(marks.error().message);
  if (!marks.ok()) return store_error(path_, marks.error());
  if (marks->may_hold > log_end) {
    return empty(fmt::format("it may hold changes up to offset {}, but the changelog ends at {}",
                             marks->may_hold, log_end));
  }
  if (Status removed = remove_indexes_after(log_end); !removed.ok())
    return store_error(path_, removed.error());
  return marks;
}

// Other rows will get these offsets, and such an index would claim to have their entries.
Status StoreDirectory::remove_indexes_after(model::Offset log_end) {
  if (!disk_.may_exist(indexes())) return {};
  const auto entries = disk_.list(indexes());
  bool removed = false;
  if (!entries.ok()) {
    STROM_TRY(disk_.remove_all(indexes()));
    return disk_.sync_directory(path_);
  }
  for (const async::DirectoryEntry& entry : *entries) {
    const std::string index = async::join_path(indexes(), entry.name);
    const auto marks = MarkFile(disk_, index).read();
    if (marks.ok() && marks->may_hold <= log_end) continue;
    log_info("kv", "discarding secondary index path={} reason={}", index,
             marks.ok() ? "it is ahead of the changelog" : marks.error().message);
    STROM_TRY(disk_.remove_all(index));
    removed = true;
  }
  return removed ? disk_.sync_directory(indexes()) : Status();
}

Status StoreDirectory::remove() {
  if (Status removed = disk_.remove_all(path_); !removed.ok()) return store_error(path_, removed.error());
  return {};
}

Result<FileMarks> StoreDirectory::empty(std::string_view reason) {
  log_warn("kv", "discarding and rebuilding KV store path={} reason={}", path_, reason);
  return start_empty();
}

Result<FileMarks> StoreDirectory::start_empty() {
  if (const Status kept = set_aside(); !kept.ok()) return store_error(path_, kept.error());
  STROM_TRY(remove_except(discarded()));
  // A power loss must not bring the store back after the changelog has reused its offsets.
  if (Status synced = disk_.sync_directory(path_); !synced.ok()) return store_error(path_, synced.error());
  return make();
}

// If the rebuild finds no snapshot, these files are all that is left of the rows. Files that are already
// there stay: nothing was rebuilt since.
Status StoreDirectory::set_aside() {
  const std::string kept = async::join_path(discarded(), "db");
  if (!STROM_TRY(disk_.status(files())) || STROM_TRY(disk_.status(kept))) return {};
  STROM_TRY(disk_.create_directories(discarded()));
  if (mark_.exists()) {
    STROM_TRY(disk_.rename(async::join_path(path_, MarkFile::kName),
                           async::join_path(discarded(), MarkFile::kName)));
  }
  return disk_.rename(files(), kept);
}

// The mark goes first: files without it are never opened.
Status StoreDirectory::remove_except(const std::string& kept) {
  const auto remove_entries = [&]() -> Status {
    STROM_TRY(disk_.remove(async::join_path(path_, MarkFile::kName)));
    for (const async::DirectoryEntry& entry : STROM_TRY(disk_.list(path_))) {
      const std::string path = async::join_path(path_, entry.name);
      if (path != kept && path != discarded()) STROM_TRY(disk_.remove_all(path));
    }
    return {};
  };
  if (Status removed = remove_entries(); !removed.ok()) return store_error(path_, removed.error());
  return {};
}

Status StoreDirectory::replace_with_restored() {
  const std::string restored = restore_directory();
  STROM_TRY(remove_except(restored));
  const auto move_up = [&]() -> Status {
    for (const async::DirectoryEntry& entry : STROM_TRY(disk_.list(restored)))
      STROM_TRY(disk_.rename(async::join_path(restored, entry.name), async::join_path(path_, entry.name)));
    return disk_.remove_all(restored);
  };
  if (Status moved = move_up(); !moved.ok()) return store_error(path_, moved.error());
  return {};
}

Status StoreDirectory::remove_download() const {
  if (!disk_.exists(restore_directory())) return {};
  const Status removed = disk_.remove_all(restore_directory());
  return removed.ok() ? removed : store_error(path_, removed.error());
}

Status StoreDirectory::remove_leftovers() {
  for (const std::string& path : {restore_directory(), discarded()}) {
    if (!disk_.exists(path)) continue;
    if (Status removed = disk_.remove_all(path); !removed.ok()) return store_error(path_, removed.error());
  }
  return {};
}

Result<FileMarks> StoreDirectory::make() {
  if (Status made = disk_.create_directories(files()); !made.ok()) return store_error(path_, made.error());
  return FileMarks();
}

Result<bool> StoreDirectory::has_tables() {
  for (const std::string& directory : {path_, files()}) {
    if (!disk_.may_exist(directory)) continue;
    for (const async::DirectoryEntry& entry : STROM_TRY(disk_.list(directory))) {
      if (entry.name.ends_with(".sst")) return true;
    }
  }
  return false;
}

void StoreDirectory::distrust(std::string_view reason) {
  if (mark_.write_damage(reason).ok()) return;
  // On a disk that takes no writes: files that nothing speaks for are not trusted either.
  if (disk_.remove(async::join_path(path_, MarkFile::kName)).ok()) (void)disk_.sync_directory(path_).ok();
}

Status StoreDirectory::adopt(const StateMark& mark) {
  const auto move_files = [&]() -> Status {
    const auto entries = STROM_TRY(disk_.list(path_));
    STROM_TRY(disk_.create_directories(files()));
    for (const async::DirectoryEntry& entry : entries) {
      const std::string from = async::join_path(path_, entry.name);
      if (from == discarded()) continue;
      // They were copied here a moment ago, and a power loss could still take them.
      STROM_TRY(STROM_TRY(disk_.open(from, async::OpenMode::kReadWrite))->sync());
      STROM_TRY(disk_.rename(from, async::join_path(files(), entry.name)));
    }
    STROM_TRY(disk_.sync_directory(files()));
    return disk_.sync_directory(path_);
  };
  if (Status moved = move_files(); !moved.ok()) return store_error(path_, moved.error());
  // Until this is written, the next start finds files that nothing speaks for, and removes them.
  return mark_.write({.holds = mark, .may_hold = mark.applied});
}

}  // namespace strom::kv
