#include "process/spill_directory.h"

#include <cstdlib>
#include <filesystem>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace strom::process {
namespace {

constexpr std::string_view kSpillPrefix = "strom-spill-";
constexpr int kSpillDirectoryAttempts = 8;

// Whether `path` is a directory of this user that no other process has locked or removed.
bool lock_spill_directory(const std::string& path, Descriptor& lock) {
  lock.reset(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  struct stat status{};
  if (lock.get() < 0 || ::fstat(lock.get(), &status) != 0 || status.st_uid != ::geteuid()) return false;
  return ::flock(lock.get(), LOCK_EX | LOCK_NB) == 0 && ::access(path.c_str(), F_OK) == 0;
}

void remove_abandoned_spills(const std::filesystem::path& parent) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(parent, error), end; !error && entry != end;
       entry.increment(error)) {
    if (!entry->path().filename().native().starts_with(kSpillPrefix)) continue;
    Descriptor lock;
    std::error_code ignored;
    if (lock_spill_directory(entry->path(), lock)) std::filesystem::remove_all(entry->path(), ignored);
  }
}

}  // namespace

SpillDirectory::SpillDirectory() {
  std::error_code error;
  const std::filesystem::path parent = std::filesystem::temp_directory_path(error);
  if (error) return;
  remove_abandoned_spills(parent);
  // Another process may remove a new directory before it is locked. Any other failure means that the file
  // system has no locks, so that nothing is ever removed as abandoned.
  for (int attempt = 0; attempt < kSpillDirectoryAttempts; ++attempt) {
    std::string path = (parent / kSpillPrefix).native() + "XXXXXX";
    if (::mkdtemp(path.data()) == nullptr) return;
    errno = 0;
    if (lock_spill_directory(path, lock_) || (errno != EWOULDBLOCK && errno != ENOENT)) {
      path_ = std::move(path);
      return;
    }
  }
}

bool SpillDirectory::is_empty() const {
  std::error_code error;
  return std::filesystem::is_empty(path_, error) || error;
}

void SpillDirectory::remove_abandoned() {
  std::error_code error;
  const std::filesystem::path parent = std::filesystem::temp_directory_path(error);
  if (!error) remove_abandoned_spills(parent);
}

SpillDirectory::~SpillDirectory() {
  std::error_code ignored;
  if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
}

}  // namespace strom::process
