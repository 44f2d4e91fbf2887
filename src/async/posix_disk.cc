#include "async/posix_disk.h"

#include <algorithm>
#include <atomic>
#include <cstring>
#include <ctime>
#include <filesystem>

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/logging.h"

namespace strom::async {
namespace {

bool means_absent(int number) { return number == ENOENT || number == ENOTDIR || number == ENAMETOOLONG; }

Error system_error(std::string_view what, const std::string& path, int number) {
  Error error = make_error(ErrorCode::kLogStorage, "{} {}: {}", what, path, std::strerror(number));
  if (!means_absent(number) && number != EISDIR)
    error.cause = number == EACCES || number == EPERM ? Cause::kDenied : Cause::kIo;
  return error;
}

class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int get() const { return fd_; }

 private:
  int fd_;
};

// What was just written to a file, and so is almost certainly in the page cache. One writer, many readers.
class RecentWrites {
 public:
  void note(uint64_t begin, uint64_t end) {
    const int64_t now = seconds();
    const bool continues = begin == end_.load(kOrder) && now - at_.load(kOrder) <= kSeconds;
    if (!continues) begin_.store(begin, kOrder);
    end_.store(end, kOrder);
    at_.store(now, kOrder);
  }

  bool contains(uint64_t offset) const {
    return offset >= begin_.load(kOrder) && offset + kBytes >= end_.load(kOrder) &&
           seconds() - at_.load(kOrder) <= kSeconds;
  }

 private:
  static constexpr auto kOrder = std::memory_order_relaxed;
  static constexpr uint64_t kBytes = 8 << 20;
  static constexpr int64_t kSeconds = 5;

  static int64_t seconds() {
    timespec now{};
    ::clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return now.tv_sec;
  }

  std::atomic<uint64_t> begin_ = UINT64_MAX;
  std::atomic<uint64_t> end_ = UINT64_MAX;
  std::atomic<int64_t> at_ = 0;
};

class PosixFile final : public File {
 public:
  // `told`: whether the lack of RWF_NOWAIT has been logged.
  PosixFile(int fd, std::string path, std::shared_ptr<std::atomic_flag> told)
      : fd_(fd), path_(std::move(path)), told_(std::move(told)) {}

  Result<size_t> read(uint64_t offset, MutableBytes into) const override {
    size_t done = 0;
    while (done < into.size()) {
      ssize_t count =
          ::pread(fd_.get(), into.data() + done, into.size() - done, static_cast<off_t>(offset + done));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return system_error("failed to read", path_, errno);
      if (count == 0) break;
      done += static_cast<size_t>(count);
    }
    return done;
  }

  std::optional<Result<size_t>> read_cached(uint64_t offset, MutableBytes into) const override {
    const bool nowait = has_nowait_.load(std::memory_order_relaxed);
    if (!nowait && !recent_.contains(offset) && !is_resident(offset, into.size())) return std::nullopt;
    iovec vector{into.data(), into.size()};
    ssize_t count = ::preadv2(fd_.get(), &vector, 1, static_cast<off_t>(offset), nowait ? RWF_NOWAIT : 0);
    if (count < 0 && errno == EOPNOTSUPP && nowait) {
      has_nowait_ = false;
      if (!told_->test_and_set())
        log_info("disk", "no RWF_NOWAIT on this file system, using mincore to find cached data path={}",
                 path_);
      return read_cached(offset, into);
    }
    if (count < 0 || static_cast<size_t>(count) < into.size()) return std::nullopt;
    return Result<size_t>(into.size());
  }

  // Unlike cachestat(2), mincore(2) exists on every kernel, sees through overlayfs, and does not count pages
  // whose read is still in flight. The mapping is never accessed, so it costs no page faults.
  bool is_resident(uint64_t offset, size_t size) const override {
    static const auto page = static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
    const uint64_t first = offset / page * page;
    const size_t length = offset + size - first;
    void* const mapped = ::mmap(nullptr, length, PROT_READ, MAP_SHARED, fd_.get(), static_cast<off_t>(first));
    if (mapped == MAP_FAILED) return false;
    std::vector<unsigned char> pages((length + page - 1) / page);
    const bool known = ::mincore(mapped, length, pages.data()) == 0;
    ::munmap(mapped, length);
    return known && std::ranges::all_of(pages, [](unsigned char state) { return (state & 1) != 0; });
  }

  int descriptor() const override { return fd_.get(); }

  Status write(uint64_t offset, std::span<const ByteView> parts) override {
    constexpr size_t kMaxParts = 256;
    const uint64_t first = offset;
    std::vector<iovec> vectors;
    vectors.reserve(std::min(parts.size(), kMaxParts));
    for (size_t begin = 0; begin < parts.size(); begin += kMaxParts) {
      vectors.clear();
      size_t end = std::min(parts.size(), begin + kMaxParts);
      for (size_t i = begin; i < end; ++i) {
        if (parts[i].empty()) continue;
        vectors.push_back({const_cast<uint8_t*>(parts[i].data()), parts[i].size()});
      }
      STROM_TRY(write_all(offset, vectors));
    }
    recent_.note(first, offset);
    return {};
  }

  Status truncate(uint64_t size) override {
    if (::ftruncate(fd_.get(), static_cast<off_t>(size)) != 0)
      return system_error("failed to truncate", path_, errno);
    return {};
  }

  // Linux reports a failed write to only one fsync of a descriptor, so the error is kept for the others.
  Status sync() override {
    std::lock_guard lock(sync_mutex_);
    if (sync_error_ == 0 && ::fdatasync(fd_.get()) != 0) sync_error_ = errno;
    if (sync_error_ != 0) return system_error("failed to fsync", path_, sync_error_);
    return {};
  }

  Result<uint64_t> size() const override {
    struct stat info;
    if (::fstat(fd_.get(), &info) != 0) return system_error("failed to get the size of", path_, errno);
    return static_cast<uint64_t>(info.st_size);
  }

 private:
  // Writes all vectors, which it uses up, and moves `offset` on.
  Status write_all(uint64_t& offset, std::vector<iovec>& vectors) {
    size_t first = 0;
    while (first < vectors.size()) {
      ssize_t count = ::pwritev(fd_.get(), vectors.data() + first, static_cast<int>(vectors.size() - first),
                                static_cast<off_t>(offset));
      if (count < 0 && errno == EINTR) continue;
      if (count < 0) return system_error("failed to write", path_, errno);
      offset += static_cast<uint64_t>(count);
      size_t left = static_cast<size_t>(count);
      while (first < vectors.size() && left >= vectors[first].iov_len) left -= vectors[first++].iov_len;
      if (left > 0) {
        vectors[first].iov_base = static_cast<char*>(vectors[first].iov_base) + left;
        vectors[first].iov_len -= left;
      }
    }
    return {};
  }

  Descriptor fd_;
  std::string path_;
  const std::shared_ptr<std::atomic_flag> told_;
  mutable std::atomic<bool> has_nowait_ = true;  // not on overlayfs and tmpfs
  RecentWrites recent_;
  std::mutex sync_mutex_;
  int sync_error_ = 0;
};

class PosixLock final : public DirectoryLock {
 public:
  explicit PosixLock(int fd) : fd_(fd) {}

 private:
  Descriptor fd_;
};

class PosixDisk final : public Disk {
  // open(2), which may have to wait for a file handle. With nothing left to close, a handle may still come:
  // another thread has just closed the files, or is about to finish with one.
  int open_handle(const std::string& path, int flags) {
    constexpr int kMaxWaits = 100;
    constexpr timespec kWait{0, 10'000'000};
    for (int waits = 0;;) {
      const int fd = ::open(path.c_str(), flags | O_CLOEXEC, 0644);
      if (fd >= 0 || (errno != EMFILE && errno != ENFILE)) return fd;
      const int reason = errno;
      if (make_room_for_handles()) continue;
      errno = reason;
      if (++waits > kMaxWaits) return -1;
      ::nanosleep(&kWait, nullptr);
    }
  }

 public:
  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) override {
    int flags = mode == OpenMode::kRead ? O_RDONLY : O_RDWR;
    if (mode == OpenMode::kCreate) flags |= O_CREAT;
    // A read may not change the time of the last one. For that the file's metadata may have to come from the
    // disk first, behind all that is being written: seconds at times, and with RWF_NOWAIT, too.
    int fd = open_handle(path, flags | O_NOATIME);
    if (fd < 0 && errno == EPERM) fd = open_handle(path, flags);  // somebody else's file
    if (fd < 0) return system_error("failed to open", path, errno);
    return std::unique_ptr<File>(std::make_unique<PosixFile>(fd, path, told_));
  }

  Status rename(const std::string& from, const std::string& to) override {
    if (::rename(from.c_str(), to.c_str()) != 0)
      return system_error("failed to rename to " + to, from, errno);
    return {};
  }

  // NFS supports link(), but not RENAME_NOREPLACE.
  Result<bool> rename_if_absent(const std::string& from, const std::string& to) override {
    if (::link(from.c_str(), to.c_str()) != 0) {
      if (errno == EEXIST) return false;
      return system_error("failed to link to " + to, from, errno);
    }
    STROM_TRY(remove(from));
    return true;
  }

  Status remove(const std::string& path) override {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return system_error("failed to remove", path, errno);
    return {};
  }

  Status remove_all(const std::string& path) override {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    if (error) return system_error("failed to remove", path, error.value());
    return {};
  }

  Result<bool> remove_if_empty(const std::string& path) override {
    if (::rmdir(path.c_str()) == 0 || errno == ENOENT) return true;
    if (errno == ENOTEMPTY || errno == EEXIST) return false;
    return system_error("failed to remove", path, errno);
  }

  Status create_directories(const std::string& path) override {
    std::error_code error;
    std::filesystem::create_directories(path, error);
    if (error) return system_error("failed to create", path, error.value());
    return {};
  }

  Status sync_directory(const std::string& path) override {
    Descriptor directory(open_handle(path, O_RDONLY | O_DIRECTORY));
    if (directory.get() < 0) return system_error("failed to open", path, errno);
    if (::fsync(directory.get()) != 0) return system_error("failed to fsync", path, errno);
    return {};
  }

  Result<std::vector<DirectoryEntry>> list(const std::string& path) override {
    std::vector<DirectoryEntry> entries;
    std::error_code error;
    auto files = std::filesystem::directory_iterator(path, error);
    while (error == std::errc::too_many_files_open && make_room_for_handles())
      files = std::filesystem::directory_iterator(path, error);
    if (error) return system_error("failed to list", path, error.value());
    for (; files != std::filesystem::directory_iterator(); files.increment(error)) {
      std::error_code no_type;
      entries.push_back({files->path().filename().string(), files->is_directory(no_type)});
      if (no_type && !means_absent(no_type.value()))
        return system_error("failed to stat", files->path().string(), no_type.value());
    }
    // An iterator that fails equals the end.
    if (error) return system_error("failed to list", path, error.value());
    std::ranges::sort(entries, {}, &DirectoryEntry::name);
    return entries;
  }

  bool exists(const std::string& path) override { return ::access(path.c_str(), F_OK) == 0; }

  Result<std::optional<FileStatus>> status(const std::string& path) override {
    struct stat info;
    if (::stat(path.c_str(), &info) != 0) {
      if (means_absent(errno)) return std::optional<FileStatus>();
      return system_error("failed to stat", path, errno);
    }
    if (S_ISDIR(info.st_mode)) return std::optional(FileStatus{.is_directory = true});
    return std::optional(
        FileStatus{.size = static_cast<uint64_t>(info.st_size),
                   .modified_ms = int64_t{info.st_mtim.tv_sec} * 1000 + info.st_mtim.tv_nsec / 1'000'000});
  }

  Result<std::string> absolute(const std::string& path) override {
    std::error_code error;
    const auto found = std::filesystem::absolute(path, error);
    if (error) return system_error("failed to find", path, error.value());
    return found.lexically_normal().string();
  }

  Result<DiskSpace> space(const std::string& path) override {
    struct statvfs info;
    if (::statvfs(path.c_str(), &info) != 0)
      return system_error("failed to get the free space of", path, errno);
    // As `df` counts: blocks that are kept for others are neither used nor free.
    const uint64_t usable = info.f_blocks - info.f_bfree + info.f_bavail;
    return DiskSpace{usable * info.f_frsize, info.f_bavail * info.f_frsize};
  }

  Result<std::unique_ptr<DirectoryLock>> lock(const std::string& path) override {
    int fd = open_handle(path, O_RDWR | O_CREAT);
    if (fd < 0) return system_error("failed to open", path, errno);
    auto held = std::make_unique<PosixLock>(fd);
    // Fluss takes a record lock and older versions of Strom an flock; neither kind excludes the other.
    struct flock whole_file{.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (::flock(fd, LOCK_EX | LOCK_NB) != 0 ||
        (::fcntl(fd, F_OFD_SETLK, &whole_file) != 0 && (errno == EAGAIN || errno == EACCES))) {
      return make_error(ErrorCode::kInvalidConfig,
                        "{} is locked: another process uses this directory; stop it or give this one a "
                        "directory of its own",
                        path);
    }
    return std::unique_ptr<DirectoryLock>(std::move(held));
  }

  size_t max_handles() const override {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return SIZE_MAX;
    return limit.rlim_cur;
  }

 private:
  const std::shared_ptr<std::atomic_flag> told_ = std::make_shared<std::atomic_flag>();
};

}  // namespace

std::unique_ptr<Disk> make_posix_disk() { return std::make_unique<PosixDisk>(); }

}  // namespace strom::async
