#include "process/cache_directory.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <thread>

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/crc32c.h"
#include "base/endian.h"
#include "process/index_directory.h"

namespace strom::process {
namespace {

constexpr const char* kCacheUsageFile = "usage";
constexpr std::string_view kCacheFileSuffix = ".blocks";
// A file counts as at least this large, which bounds the number of files.
constexpr int64_t kMinCacheFileBytes = int64_t{32} << 10;
// A write can touch a further disk block at each end.
constexpr int64_t kCacheWriteSlackBytes = int64_t{8} << 10;
// The TTL has this many steps. Files expire one or two steps early, so that one sweep per step is enough.
constexpr int kCacheTtlSteps = 24;
constexpr Millis kMinCacheExpiryInterval{100};
constexpr Millis kMaxCacheExpiryInterval = std::chrono::hours(1);
constexpr int64_t kCacheClockToleranceMs = 60'000;
constexpr int64_t kCacheUseResolutionSeconds = 60;
// A process that was suspended while it held the lock delays the others only once in a while.
constexpr int kCacheLockAttempts = 500;
constexpr Millis kCacheLockPause{2};
constexpr std::chrono::nanoseconds kCacheLockBackoff = std::chrono::seconds(30);

std::string absolute_variable(const char* name) {
  const char* value = std::getenv(name);
  return value != nullptr && *value == '/' ? value : "";
}

std::string cache_file_name(uint64_t name) { return fmt::format("{:016x}{}", name, kCacheFileSuffix); }

std::string cache_path_in(const std::string& parent) {
  return fmt::format("{}/strom-lake-cache-{}", parent, ::geteuid());
}

// The parent may be shared with other users, as /tmp is, so neither a link nor their directory is accepted.
Descriptor open_private_directory(const std::string& parent, bool create) {
  const std::string path = cache_path_in(parent);
  constexpr int kFlags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
  Descriptor directory(::open(path.c_str(), kFlags));
  if (directory.get() < 0 && create) {
    std::error_code ignored;
    std::filesystem::create_directories(parent, ignored);
    ::mkdir(path.c_str(), S_IRWXU);
    directory.reset(::open(path.c_str(), kFlags));
  }
  struct stat status{};
  if (directory.get() < 0 || ::fstat(directory.get(), &status) != 0 || status.st_uid != ::geteuid())
    return {};
  if ((status.st_mode & (S_IRWXG | S_IRWXO)) != 0 && ::fchmod(directory.get(), S_IRWXU) != 0) return {};
  return directory;
}

Descriptor open_cache_file(const Descriptor& directory, const std::string& name, int flags) {
  return Descriptor(::openat(directory.get(), name.c_str(), flags | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC,
                             S_IRUSR | S_IWUSR));
}

std::optional<CacheStamp> read_cache_stamp(const Descriptor& file) {
  std::array<uint8_t, kCacheStampBytes> stored{};
  return read_at(file.get(), 0, stored) ? CacheStamp::decode(stored) : std::nullopt;
}

bool write_cache_usage(const Descriptor& directory, const CacheStamp& usage) {
  return write_at(open_cache_file(directory, kCacheUsageFile, O_WRONLY | O_CREAT).get(), 0, usage.encode());
}

bool has_cache_header(const Descriptor& file, ByteView header) {
  Buffer stored(header.size());
  return read_at(file.get(), kCacheStampBytes, stored) && std::ranges::equal(stored, header);
}

// Other files in the directory are not the cache's, and stay.
std::vector<std::string> cache_file_names(const Descriptor& directory) {
  std::vector<std::string> names;
  dirent** entries = nullptr;
  const int count = ::scandirat(directory.get(), ".", &entries, nullptr, nullptr);
  for (int i = 0; i < count; ++i) {
    if (std::string_view(entries[i]->d_name).ends_with(kCacheFileSuffix))
      names.emplace_back(entries[i]->d_name);
    std::free(entries[i]);
  }
  std::free(static_cast<void*>(entries));
  return names;
}

// The cache takes at most a quarter of the space that would be free without it.
int64_t cache_disk_share(const Descriptor& directory, int64_t used_bytes) {
  struct statvfs status{};
  if (::fstatvfs(directory.get(), &status) != 0 || status.f_blocks == 0) return INT64_MAX;
  return static_cast<int64_t>(status.f_bavail * status.f_frsize / 4) + (used_bytes / 4);
}

}  // namespace

bool read_at(int file, int64_t offset, MutableBytes into) {
  return ::pread(file, into.data(), into.size(), offset) == std::ssize(into);
}

bool write_at(int file, int64_t offset, ByteView bytes) {
  // A write past `ulimit -f` would end the process with SIGXFSZ.
  rlimit limit{};
  if (::getrlimit(RLIMIT_FSIZE, &limit) == 0 && static_cast<rlim_t>(offset) + bytes.size() > limit.rlim_cur)
    return false;
  return ::pwrite(file, bytes.data(), bytes.size(), offset) == std::ssize(bytes);
}

CacheSettings CacheSettings::of(const Options& options) {
  CacheSettings settings{{}, options.get(option::kLakeCacheSize).bytes, options.get(option::kLakeCacheTtl)};
  const bool follows_size =
      options.is_set(option::kLakeCacheSize) && !options.is_set(option::kLakeCacheIndexSize);
  settings.max_index_bytes =
      follows_size ? settings.max_bytes : options.get(option::kLakeCacheIndexSize).bytes;
  const char* variable = std::getenv("STROM_LAKE_CACHE_DIR");
  std::string chosen = options.get(option::kLakeCacheDir);
  if (chosen.empty() && variable != nullptr) chosen = variable;
  // No shell expands the tilde in a file or after `key=`.
  if (const std::string home = absolute_variable("HOME"); !home.empty() && (chosen + "/").starts_with("~/"))
    chosen.replace(0, 1, home);
  if (!chosen.empty()) {
    settings.parents.push_back(std::move(chosen));
    return settings;
  }
  if (std::string caches = absolute_variable("XDG_CACHE_HOME"); !caches.empty()) {
    settings.parents.push_back(std::move(caches));
  } else if (const std::string home = absolute_variable("HOME"); ::access(home.c_str(), F_OK) == 0) {
    settings.parents.push_back(home + "/.cache");
  }
  const std::string temporary = absolute_variable("TMPDIR");
  settings.parents.push_back(temporary.empty() ? "/tmp" : temporary);
  return settings;
}

Millis CacheSettings::expiry_interval() const {
  return std::clamp<Millis>(ttl / kCacheTtlSteps, kMinCacheExpiryInterval, kMaxCacheExpiryInterval);
}

std::array<uint8_t, kCacheStampBytes> CacheStamp::encode() const {
  std::array<uint8_t, kCacheStampBytes> stored{};
  store_le(stored.data(), created_ms);
  store_le(&stored[8], bytes);
  store_le(&stored[16], crc32c(ByteView(stored).first(16)));
  return stored;
}

std::optional<CacheStamp> CacheStamp::decode(ByteView stored) {
  constexpr int64_t kMaxValue = int64_t{1} << 60;
  if (stored.size() != kCacheStampBytes || load_le<uint32_t>(&stored[16]) != crc32c(stored.first(16)))
    return std::nullopt;
  const CacheStamp stamp{load_le<int64_t>(stored.data()), load_le<int64_t>(&stored[8])};
  if (std::min(stamp.created_ms, stamp.bytes) < 0 || std::max(stamp.created_ms, stamp.bytes) > kMaxValue)
    return std::nullopt;
  return stamp;
}

CacheDirectory::CacheDirectory(CacheSettings settings, const Clock& clock)
    : settings_(std::move(settings)), clock_(clock) {}

// The directory is opened for each call, so it can be deleted at any time.
Descriptor CacheDirectory::open_directory(bool create, std::string* path) {
  if (settings_.max_bytes == 0 && path == nullptr) return {};
  for (const std::string& parent : settings_.parents) {
    Descriptor directory = open_private_directory(parent, create);
    if (directory.get() < 0) continue;
    if (path != nullptr) *path = cache_path_in(parent);
    if (::faccessat(directory.get(), ".", W_OK, 0) == 0 || (!create && &parent == &settings_.parents.back()))
      return directory;
  }
  return {};
}

bool CacheDirectory::is_usable() { return open_directory(true).get() >= 0; }

std::string CacheDirectory::path() {
  std::string path;
  return open_directory(true, &path).get() >= 0 ? path : "";
}

// The lock ends with the descriptor.
bool CacheDirectory::lock(const Descriptor& directory) {
  if (directory.get() < 0 || clock_.monotonic_ns() < next_lock_ns_) return false;
  for (int attempt = 0; attempt < kCacheLockAttempts; ++attempt) {
    if (::flock(directory.get(), LOCK_EX | LOCK_NB) == 0) return true;
    if (errno != EWOULDBLOCK) return false;
    std::this_thread::sleep_for(kCacheLockPause);
  }
  next_lock_ns_ = clock_.monotonic_ns() + kCacheLockBackoff.count();
  return false;
}

// A file from the future is older than it looks, because the clock was set back.
bool CacheDirectory::is_older(int64_t created_ms, Millis age) const {
  const int64_t elapsed_ms = clock_.wall_ms() - created_ms;
  return elapsed_ms >= age.count() || elapsed_ms < -kCacheClockToleranceMs;
}

Descriptor CacheDirectory::open(uint64_t name) {
  Descriptor file = open_cache_file(open_directory(false), cache_file_name(name), O_RDONLY);
  const std::optional<CacheStamp> stamp = read_cache_stamp(file);
  if (!stamp || is_older(stamp->created_ms, settings_.ttl)) return {};
  struct stat status{};
  if (::fstat(file.get(), &status) == 0 &&
      (clock_.wall_ms() / 1000) - status.st_mtime > kCacheUseResolutionSeconds)
    ::futimens(file.get(), nullptr);
  return file;
}

// Deletes expired files, and then the least recently used ones. Returns the size of the rest, and the time of
// the oldest.
CacheStamp CacheDirectory::sweep(const Descriptor& directory, int64_t max_bytes) {
  struct Kept {
    std::pair<int64_t, int64_t> used;
    CacheStamp stamp;
    std::string name;
  };
  const Millis max_age = settings_.ttl - (2 * (settings_.ttl / kCacheTtlSteps));
  std::vector<Kept> kept;
  CacheStamp usage{.created_ms = clock_.wall_ms()};
  for (std::string& name : cache_file_names(directory)) {
    const Descriptor file = open_cache_file(directory, name, O_RDONLY);
    const std::optional<CacheStamp> stamp = read_cache_stamp(file);
    struct stat status{};
    if (!stamp || is_older(stamp->created_ms, max_age) || ::fstat(file.get(), &status) != 0) {
      ::unlinkat(directory.get(), name.c_str(), 0);
      continue;
    }
    const int64_t bytes = std::max<int64_t>(status.st_blocks * 512, kMinCacheFileBytes);
    kept.push_back(
        {{status.st_mtim.tv_sec, status.st_mtim.tv_nsec}, {stamp->created_ms, bytes}, std::move(name)});
    usage.bytes += bytes;
  }
  std::ranges::sort(kept, {}, &Kept::used);
  for (const Kept& file : kept) {
    if (usage.bytes > max_bytes && ::unlinkat(directory.get(), file.name.c_str(), 0) == 0) {
      usage.bytes -= file.stamp.bytes;
    } else {
      usage.created_ms = std::min(usage.created_ms, file.stamp.created_ms);
    }
  }
  write_cache_usage(directory, usage);
  return usage;
}

CacheStamp CacheDirectory::current_usage(const Descriptor& directory) {
  const auto usage = read_cache_stamp(open_cache_file(directory, kCacheUsageFile, O_RDONLY));
  const bool is_due = !usage || is_older(usage->created_ms, settings_.ttl - (settings_.ttl / kCacheTtlSteps));
  return is_due ? sweep(directory, INT64_MAX) : *usage;
}

void CacheDirectory::write(uint64_t name, ByteView header, int64_t bytes,
                           const std::function<void(int file)>& fill) {
  const std::scoped_lock writing(writing_);
  const Descriptor directory = open_directory(true);
  if (!lock(directory)) return;
  CacheStamp usage = current_usage(directory);
  const int64_t limit = std::min(settings_.max_bytes, cache_disk_share(directory, usage.bytes));
  const int64_t added = bytes + kCacheWriteSlackBytes;
  const int64_t for_file = std::max(kMinCacheFileBytes, std::ssize(header) + kCacheWriteSlackBytes);
  if (added + for_file > limit) return;
  if (usage.bytes + added + for_file > limit)
    usage = sweep(directory, std::min(limit / 4 * 3, limit - added - for_file));
  const std::string file_name = cache_file_name(name);
  Descriptor file = open_cache_file(directory, file_name, O_RDWR);
  const std::optional<CacheStamp> stamp = read_cache_stamp(file);
  const bool is_new = !stamp || is_older(stamp->created_ms, settings_.ttl) || !has_cache_header(file, header);
  // The bytes are counted first, so that a crash cannot leave any uncounted.
  usage = {std::min(usage.created_ms, clock_.wall_ms()), usage.bytes + added + (is_new ? for_file : 0)};
  if (usage.bytes > limit || !write_cache_usage(directory, usage)) return;
  if (is_new) {
    ::unlinkat(directory.get(), file_name.c_str(), 0);
    file = open_cache_file(directory, file_name, O_RDWR | O_CREAT | O_EXCL);
    if (!write_at(file.get(), 0, CacheStamp{.created_ms = clock_.wall_ms()}.encode()) ||
        !write_at(file.get(), kCacheStampBytes, header))
      return;
  }
  fill(file.get());
}

void CacheDirectory::remove(uint64_t name) {
  ::unlinkat(open_directory(false).get(), cache_file_name(name).c_str(), 0);
}

// A suspended process that holds the lock must not keep expired files alive, so this goes on without it.
void CacheDirectory::expire() {
  const std::scoped_lock writing(writing_);
  for (const std::string& parent : settings_.parents) {
    const Descriptor directory = open_private_directory(parent, false);
    if (directory.get() < 0) continue;
    IndexDirectory::expire(cache_path_in(parent), settings_, clock_);
    const auto usage = read_cache_stamp(open_cache_file(directory, kCacheUsageFile, O_RDONLY));
    if (usage && !is_older(usage->created_ms, settings_.ttl - (settings_.ttl / kCacheTtlSteps))) continue;
    lock(directory);
    current_usage(directory);
  }
}

}  // namespace strom::process
