#include "http/api/spool_file.h"

#include <cstdlib>
#include <filesystem>
#include <system_error>

#include <fcntl.h>
#include <sys/mman.h>

#include "base/data_dirs.h"

namespace strom::http {

namespace {

// This much stays free even if server.data-disk.write-limit-ratio is 1.
constexpr uint64_t kSpoolReserveBytes = 64 << 20;

Error spool_failure() {
  return make_error(ErrorCode::kStorage, "failed to buffer the upload on the server: {}",
                    std::generic_category().message(errno));
}

std::string spool_directory(const Options& options) {
  const auto directories = data_dirs(options);
  if (directories.ok() && ::access(directories->front().c_str(), W_OK) == 0) return directories->front();
  std::error_code ignored;
  return std::filesystem::temp_directory_path(ignored);
}

}  // namespace

Result<SpoolFile> SpoolFile::in_memory() {
  SpoolFile spool;
  spool.file_.reset(::memfd_create("strom-upload", MFD_CLOEXEC));
  if (spool.descriptor() < 0) return spool_failure();
  return spool;
}

Result<SpoolFile> SpoolFile::on_disk(async::Disk& disk, const Options& options, uint64_t expected_bytes) {
  SpoolFile spool;
  spool.disk_ = &disk;
  spool.max_usage_ = options.get(option::kDiskWriteLimitRatio);
  spool.directory_ = spool_directory(options);
  STROM_TRY(spool.check_room(expected_bytes));
  spool.file_.reset(::open(spool.directory_.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  if (spool.descriptor() >= 0) return spool;
  // Not every file system has O_TMPFILE.
  std::string path = spool.directory_ + "/.upload-XXXXXX";
  spool.file_.reset(::mkostemp(path.data(), O_CLOEXEC));
  if (spool.descriptor() < 0 || ::unlink(path.c_str()) != 0) return spool_failure();
  return spool;
}

Status SpoolFile::check_room(uint64_t bytes) const {
  if (disk_ == nullptr) return {};
  const auto space = disk_->space(directory_);
  if (!space.ok()) return Error{ErrorCode::kStorage, space.error().message};
  const auto reserved = static_cast<uint64_t>(static_cast<double>(space->total_bytes) * (1 - max_usage_));
  if (space->free_bytes >= std::max(reserved, kSpoolReserveBytes) + bytes) return {};
  return make_error(ErrorCode::kStorage,
                    "the server's disk has no room for the upload below server.data-disk.write-limit-ratio; "
                    "free disk space or send smaller requests");
}

Status SpoolFile::append(std::string_view bytes) {
  STROM_TRY(check_room(bytes.size()));
  size_ += bytes.size();
  while (!bytes.empty()) {
    const ssize_t count = ::write(file_.get(), bytes.data(), bytes.size());
    if (count < 0 && errno != EINTR) return spool_failure();
    if (count > 0) bytes.remove_prefix(static_cast<size_t>(count));
  }
  return {};
}

}  // namespace strom::http
