#include "history_file.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/display_text.h"
#include "base/strings.h"
#include "process/descriptor.h"

namespace strom::app {

namespace {

std::string default_history_path() {
  if (const char* path = std::getenv("STROM_SQL_HISTORY")) return path;
  if (const char* state = std::getenv("XDG_STATE_HOME"); state != nullptr && *state != '\0')
    return fmt::format("{}/strom/sql_history", state);
  const char* home = std::getenv("HOME");
  return home != nullptr && *home != '\0' ? fmt::format("{}/.local/state/strom/sql_history", home) : "";
}

Error history_error(const std::string& path, std::string_view reason) {
  return make_error(ErrorCode::kStorage,
                    "the history is not saved in {}: {}; set STROM_SQL_HISTORY to another file", path,
                    reason);
}

Error history_system_error(const std::string& path) {
  return history_error(path, std::generic_category().message(errno));
}

// Whether a URL has the form scheme://user:password@host.
bool has_url_password(std::string_view entry) {
  for (size_t at = entry.find("://"); at != std::string_view::npos; at = entry.find("://")) {
    entry.remove_prefix(at + 3);
    const std::string_view authority = entry.substr(0, entry.find_first_of("/' \n"));
    if (authority.contains('@') && authority.find(':') < authority.rfind('@')) return true;
  }
  return false;
}

bool may_hold_credential(std::string entry) {
  if (has_url_password(entry)) return true;
  entry = to_lower(entry);
  return std::ranges::any_of(std::array{"secret", "password", "access_key", "access-key", "access.key",
                                        "token", "signature", "&sig=", "?sig=", "encryption_key"},
                             [&](const char* word) { return entry.contains(word); });
}

// Returns no descriptor for a device, so that a link to /dev/null disables the history.
Result<process::Descriptor> open_history(const std::string& path) {
  std::error_code ignored;  // A directory that cannot be created makes open() fail.
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  process::Descriptor file(
      ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, S_IRUSR | S_IWUSR));
  struct stat facts{};
  if (file.get() < 0 || ::fstat(file.get(), &facts) != 0) return history_system_error(path);
  if (!S_ISREG(facts.st_mode)) return process::Descriptor();
  if (facts.st_uid != ::geteuid()) return history_error(path, "the file belongs to another user");
  if (::fchmod(file.get(), S_IRUSR | S_IWUSR) != 0 || ::flock(file.get(), LOCK_EX) != 0)
    return history_system_error(path);
  return file;
}

// Reads the whole lines among the last kMaxHistoryBytes.
Result<std::string> read_history_text(int fd, const std::string& path) {
  const off_t size = ::lseek(fd, 0, SEEK_END);
  if (size < 0) return history_system_error(path);
  std::string text(std::min(static_cast<size_t>(size), kMaxHistoryBytes + 1), '\0');
  const ssize_t count = ::pread(fd, text.data(), text.size(), size - static_cast<off_t>(text.size()));
  if (count < 0) return history_system_error(path);
  text.resize(static_cast<size_t>(count));
  if (text.size() > kMaxHistoryBytes) text.erase(0, text.find('\n'));
  return text;
}

}  // namespace

std::vector<std::string> decode_history(std::string_view text) {
  std::vector<std::string> entries;
  std::string entry;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\n') {
      if (!entry.empty() && entry.size() <= kMaxHistoryEntryBytes && is_utf8(entry) && !entry.contains('\0'))
        entries.push_back(entry);
      entry.clear();
    } else if (text.substr(i).starts_with("\\n") || text.substr(i).starts_with("\\\\")) {
      entry += text[++i] == 'n' ? '\n' : '\\';
    } else {
      entry += text[i];
    }
  }
  if (entries.size() > kMaxHistoryEntries) entries.erase(entries.begin(), entries.end() - kMaxHistoryEntries);
  return entries;
}

std::string encode_history(const std::vector<std::string>& entries) {
  std::string text;
  for (size_t i = entries.size() - std::min(entries.size(), kMaxHistoryEntries); i < entries.size(); ++i) {
    for (const char c : entries[i]) text += c == '\n' ? "\\n" : c == '\\' ? "\\\\" : std::string(1, c);
    text += '\n';
  }
  if (text.size() > kMaxHistoryBytes) text.erase(0, text.find('\n', text.size() - kMaxHistoryBytes - 1) + 1);
  return text;
}

HistoryFile::HistoryFile() : path_(default_history_path()) {}

Result<std::vector<std::string>> HistoryFile::load() const {
  if (path_.empty()) return std::vector<std::string>();
  const process::Descriptor file = STROM_TRY(open_history(path_));
  if (file.get() < 0) return std::vector<std::string>();
  return decode_history(STROM_TRY(read_history_text(file.get(), path_)));
}

Status HistoryFile::add(const std::string& entry) const {
  if (path_.empty() || entry.starts_with(' ') || entry.size() > kMaxHistoryEntryBytes ||
      may_hold_credential(entry))
    return {};
  const process::Descriptor file = STROM_TRY(open_history(path_));
  if (file.get() < 0) return {};
  std::vector<std::string> entries = decode_history(STROM_TRY(read_history_text(file.get(), path_)));
  if (!entries.empty() && entries.back() == entry) return {};
  entries.push_back(entry);
  const std::string text = encode_history(entries);
  errno = ENOSPC;  // A short write sets none.
  if (::pwrite(file.get(), text.data(), text.size(), 0) != std::ssize(text) ||
      ::ftruncate(file.get(), std::ssize(text)) != 0)
    return history_system_error(path_);
  return {};
}

}  // namespace strom::app
