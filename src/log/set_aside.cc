#include "log/set_aside.h"

#include <chrono>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/logging.h"
#include "model/local_paths.h"

namespace strom::log {

namespace paths = model::local_paths;
using async::join_path;
using async::parent_path;

namespace {

// It is below a day's directory. No database can have this name.
constexpr std::string_view kNoticesDirectory = "health.notices";
constexpr size_t kMaxNoticeBytes = 4096;

Status make_durable_directory(async::Disk& disk, const std::string& path) {
  if (path == parent_path(path) || STROM_TRY(disk.status(path))) return {};
  STROM_TRY(make_durable_directory(disk, parent_path(path)));
  STROM_TRY(disk.create_directories(path));
  return disk.sync_directory(parent_path(path));
}

Status copy_bytes_from(async::Disk& disk, const std::string& from, uint64_t position, const std::string& to) {
  const auto source = STROM_TRY(disk.open(from, async::OpenMode::kRead));
  // A disk that fills up, however briefly, stops all its buckets.
  const uint64_t needed = 2 * (STROM_TRY(source->size()) - position);
  if (STROM_TRY(disk.space(parent_path(to))).free_bytes < needed)
    return make_error(ErrorCode::kLogStorage, "setting rows of {} aside needs {} free bytes; free disk space",
                      from, needed);
  const auto target = STROM_TRY(disk.open(to, async::OpenMode::kCreate));
  Buffer piece(size_t{1} << 20);
  for (uint64_t at = 0;;) {
    const size_t count = STROM_TRY(source->read(position + at, piece));
    if (count == 0) return target->sync();
    STROM_TRY(target->write(at, ByteView(piece).first(count)));
    at += count;
  }
}

}  // namespace

std::string SetAside::day() const {
  const std::chrono::sys_time<std::chrono::milliseconds> moment{std::chrono::milliseconds(now.value)};
  const std::chrono::year_month_day date{std::chrono::floor<std::chrono::days>(moment)};
  return fmt::format("{}/{:04}-{:02}-{:02}", join_path(data_directory, paths::kOrphanedLogs),
                     static_cast<int>(date.year()), static_cast<unsigned>(date.month()),
                     static_cast<unsigned>(date.day()));
}

Result<std::string> SetAside::reserve(const std::string& log_path, std::string_view reason) const {
  STROM_CHECK(log_path.starts_with(data_directory), "{} is not in {}", log_path, data_directory);
  const std::string relative = log_path.substr(log_path.find_first_not_of('/', data_directory.size()));
  std::string target = join_path(day(), relative);
  for (int copy = 2;; ++copy) {
    if (!STROM_TRY(disk.status(target)) && !STROM_TRY(disk.status(paths::kv_dir_beside(target)))) break;
    target = fmt::format("{}/copy.{}/{}", day(), copy, relative);
  }
  STROM_TRY(make_durable_directory(disk, parent_path(target)));
  if (reason.empty()) return target;
  log_warn("log", "setting rows aside path={} to={} reason={}", log_path, target, reason);
  // The name depends on the target alone, so that an attempt that is repeated counts once.
  const std::string notices = join_path(day(), kNoticesDirectory);
  const std::string text = fmt::format("{}: {}", target, reason).substr(0, kMaxNoticeBytes);
  STROM_TRY(make_durable_directory(disk, notices));
  STROM_TRY(disk.replace_file(fmt::format("{}/{:08x}", notices, crc32c(as_bytes(target))), as_bytes(text)));
  return target;
}

Status SetAside::move_store(const std::string& log_path, const std::string& target) const {
  const std::string store = paths::kv_dir_beside(log_path);
  if (!STROM_TRY(disk.status(store))) return {};
  STROM_TRY(disk.rename(store, paths::kv_dir_beside(target)));
  STROM_TRY(disk.sync_directory(parent_path(target)));
  // A power loss must not bring the store back after the changelog has reused its offsets.
  return disk.sync_directory(parent_path(store));
}

Result<std::string> SetAside::describe() const {
  const std::string root = join_path(data_directory, paths::kOrphanedLogs);
  if (!STROM_TRY(disk.status(root))) return std::string();
  size_t count = 0;
  std::string last;
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(root))) {
    const std::string notices = join_path(join_path(root, entry.name), kNoticesDirectory);
    if (!STROM_TRY(disk.status(notices))) continue;
    for (const async::DirectoryEntry& notice : STROM_TRY(disk.list(notices))) {
      if (notice.name.contains('.')) continue;
      ++count;
      last = join_path(notices, notice.name);
    }
  }
  if (count == 0) return std::string();
  const std::string text = to_string(STROM_TRY(disk.read_file(last, kMaxNoticeBytes)));
  return count == 1 ? text : fmt::format("{} places, such as {}", count, text);
}

Result<bool> has_rows(async::Disk& disk, const std::string& directory) {
  if (!STROM_TRY(disk.status(directory))) return false;
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(directory))) {
    const std::string path = join_path(directory, entry.name);
    if (entry.is_directory) {
      if (STROM_TRY(has_rows(disk, path))) return true;
    } else if (path.ends_with(paths::kLogSuffix) || path.ends_with(".sst")) {
      if (STROM_TRY(disk.status(path)).value_or(async::FileStatus()).size > 0) return true;
    }
  }
  return false;
}

Status copy_segment_tail(async::Disk& disk, const std::string& from, uint64_t position,
                         const std::string& to) {
  STROM_TRY(make_durable_directory(disk, parent_path(to)));
  Status copied = copy_bytes_from(disk, from, position, to);
  if (copied.ok()) return disk.sync_directory(parent_path(to));
  if (disk.remove(to).ok()) (void)disk.remove_if_empty(parent_path(to));
  return copied;
}

Status move_segment(async::Disk& disk, const std::string& from, const std::string& directory) {
  STROM_TRY(make_durable_directory(disk, directory));
  STROM_TRY(disk.rename(from, join_path(directory, from.substr(from.rfind('/') + 1))));
  return disk.sync_directory(directory);
}

}  // namespace strom::log
