#include "log/journal_files.h"

#include <algorithm>

#include "base/logging.h"
#include "base/parse_integer.h"
#include "log/journal_record.h"
#include "model/local_paths.h"

namespace strom::log {
namespace {

// The upper bound of strom.log.writers.
constexpr size_t kMaxJournals = 1024;

// True for the relative path of a segment in a bucket's directory, which cannot lead out of the data
// directory.
bool is_segment_path(std::string_view path) {
  namespace paths = model::local_paths;
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos || path.starts_with('/') || path.contains("../")) return false;
  const auto file = paths::parse_log_file(path.substr(slash + 1));
  return file && file->kind == paths::LogFileKind::kLog && paths::parse_bucket_dir(path.substr(0, slash));
}

Result<bool> replay_journal(async::Disk& disk, const std::string& directory, const std::string& journal) {
  const Buffer content = STROM_TRY(disk.read_file(journal, kMaxJournalBytes));
  const auto by_segment = journal_entries_by_segment(content);
  bool complete = true;
  if (const auto damage = find_journal_damage(content)) {
    log_warn(
        "log",
        "journal is corrupt, rows that were not fsynced in their segments may be lost path={} position={}",
        journal, *damage);
    complete = false;
  }
  for (const auto& [segment, entries] : by_segment) {
    if (!is_segment_path(segment)) {
      return make_error(ErrorCode::kLogStorage,
                        "the journal {} names a file that is not a segment; restore the data directory, or "
                        "delete the journal and accept the loss of its rows",
                        journal);
    }
    const std::string path = async::join_path(directory, segment);
    // Retention has deleted it. If anything else did, the loader or the log inventory reports the loss.
    if (!disk.may_exist(path)) continue;
    const auto file = STROM_TRY(disk.open(path, async::OpenMode::kReadWrite));
    if (!STROM_TRY(rewrite_entries(*file, entries))) {
      log_warn("log", "segment is shorter than its journal expects, rows may be lost path={}", path);
      complete = false;
    }
    STROM_TRY(file->sync());
  }
  if (!by_segment.empty())
    log_info("log", "replayed journal path={} segments={}", journal, by_segment.size());
  return complete;
}

}  // namespace

std::string journal_path(const std::string& directory, size_t number) {
  return async::join_path(directory, fmt::format("{}{}", kJournalPrefix, number));
}

Result<bool> rewrite_entries(async::File& segment, std::span<const JournalEntry> entries) {
  uint64_t size = STROM_TRY(segment.size());
  for (size_t next = 0; next < entries.size();) {
    const uint64_t begin = entries[next].position;
    if (begin > size) return false;
    uint64_t end = begin;
    std::vector<ByteView> parts;
    for (; next < entries.size() && entries[next].position == end; ++next) {
      parts.push_back(entries[next].bytes);
      end += parts.back().size();
    }
    STROM_TRY(segment.write(begin, parts));
    size = std::max(size, end);
  }
  return true;
}

Result<bool> replay_journals(const SetAside& aside, size_t count) {
  const std::string& directory = aside.data_directory;
  bool complete = true;
  for (size_t number = 0; number < std::min(count, kMaxJournals); ++number) {
    const std::string path = journal_path(directory, number);
    if (aside.disk.may_exist(path)) {
      if (STROM_TRY(replay_journal(aside.disk, directory, path))) continue;
      const std::string target = STROM_TRY(aside.reserve(async::join_path(directory, "log-journal"),
                                                         "the journal has rows that could not be replayed"));
      STROM_TRY(copy_segment_tail(aside.disk, path, 0, journal_path(target, number)));
    } else {
      log_warn("log", "journal not found, rows that were not fsynced in their segments may be lost path={}",
               path);
    }
    complete = false;
  }
  return complete;
}

Result<size_t> count_journals(async::Disk& disk, const std::string& directory) {
  size_t count = 0;
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(directory))) {
    if (!entry.name.starts_with(kJournalPrefix)) continue;
    const auto number = parse_integer<size_t>(entry.name.substr(kJournalPrefix.size()));
    if (number && *number < kMaxJournals) count = std::max(count, *number + 1);
  }
  return count;
}

Status set_journals_aside(async::Disk& disk, const std::string& directory, size_t first) {
  for (size_t number = STROM_TRY(count_journals(disk, directory)); number > first; --number) {
    const std::string path = journal_path(directory, number - 1);
    if (!disk.may_exist(path) || parse_journal(STROM_TRY(disk.read_file(path, kMaxJournalBytes))).empty())
      continue;
    log_warn("log", "journal not replayed because another release has used the directory since path={}.stale",
             path);
    STROM_TRY(disk.rename(path, path + ".stale"));
  }
  return {};
}

Status clear_journals(async::Disk& disk, const std::string& directory, size_t count) {
  if (count == 0) return {};
  for (size_t number = 0; number < count; ++number) {
    const auto file = STROM_TRY(disk.open(journal_path(directory, number), async::OpenMode::kCreate));
    STROM_TRY(file->truncate(0));
    STROM_TRY(file->sync());
  }
  return disk.sync_directory(directory);
}

Status remove_journals(async::Disk& disk, const std::string& directory, size_t first) {
  for (size_t number = STROM_TRY(count_journals(disk, directory)); number > first; --number)
    STROM_TRY(disk.remove(journal_path(directory, number - 1)));
  return {};
}

}  // namespace strom::log
