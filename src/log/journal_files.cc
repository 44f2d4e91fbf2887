#include "log/journal_files.h"

#include <algorithm>
#include <charconv>
#include <map>

#include "base/logging.h"
#include "log/journal_record.h"
#include "model/local_paths.h"

namespace strom::log {
namespace {

constexpr std::string_view kJournalPrefix = ".strom_journal.";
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

Status replay_segment(async::Disk& disk, const std::string& path, const std::vector<JournalEntry>& entries) {
  // Retention has deleted it. If anything else did, the loader or the log inventory reports the loss.
  if (!disk.exists(path)) return {};
  const auto file = STROM_TRY(disk.open(path, async::OpenMode::kReadWrite));
  uint64_t size = STROM_TRY(file->size());
  for (const JournalEntry& entry : entries) {
    if (entry.position > size) {
      log_warn("log", "segment is shorter than its journal expects path={} bytes={} expected={}", path, size,
               entry.position);
      break;
    }
    STROM_TRY(file->write(entry.position, entry.bytes));
    size = std::max(size, entry.position + entry.bytes.size());
  }
  return file->sync();
}

Status replay_journal(async::Disk& disk, const std::string& directory, const std::string& journal) {
  const Buffer content = STROM_TRY(disk.read_file(journal, kMaxJournalBytes));
  std::map<std::string_view, std::vector<JournalEntry>> by_segment;
  for (const JournalEntry& entry : parse_journal(content)) by_segment[entry.segment].push_back(entry);
  for (const auto& [segment, entries] : by_segment) {
    if (!is_segment_path(segment)) {
      return make_error(ErrorCode::kLogStorage,
                        "the journal {} names a file that is not a segment; restore the data directory, or "
                        "delete the journal and accept the loss of its rows",
                        journal);
    }
    STROM_TRY(replay_segment(disk, async::join_path(directory, segment), entries));
  }
  if (!by_segment.empty())
    log_info("log", "replayed journal path={} segments={}", journal, by_segment.size());
  return {};
}

}  // namespace

std::string journal_path(const std::string& directory, size_t number) {
  return async::join_path(directory, fmt::format("{}{}", kJournalPrefix, number));
}

Result<bool> replay_journals(async::Disk& disk, const std::string& directory, size_t count) {
  bool complete = true;
  for (size_t number = 0; number < std::min(count, kMaxJournals); ++number) {
    const std::string path = journal_path(directory, number);
    if (disk.exists(path)) {
      STROM_TRY(replay_journal(disk, directory, path));
    } else {
      log_warn("log", "journal not found, rows that were not fsynced in their segments may be lost path={}",
               path);
      complete = false;
    }
  }
  return complete;
}

Result<size_t> count_journals(async::Disk& disk, const std::string& directory) {
  size_t count = 0;
  for (const async::DirectoryEntry& entry : STROM_TRY(disk.list(directory))) {
    if (!entry.name.starts_with(kJournalPrefix)) continue;
    const char* const end = entry.name.data() + entry.name.size();
    size_t number = kMaxJournals;
    const bool whole = std::from_chars(entry.name.data() + kJournalPrefix.size(), end, number).ptr == end;
    if (whole && number < kMaxJournals) count = std::max(count, number + 1);
  }
  return count;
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
