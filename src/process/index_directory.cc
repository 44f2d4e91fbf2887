#include "process/index_directory.h"

#include <filesystem>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "base/crc32c.h"
#include "base/endian.h"
#include "process/spare_disk.h"

namespace strom::process {

namespace {

constexpr const char* kIndexDirectoryName = "/keys";
constexpr size_t kSecretBytes = 16;
// Measuring the directory lists every bucket, so smaller additions wait for the next measurement.
constexpr int64_t kUnmeasuredIndexBytes = int64_t{16} << 20;
constexpr int64_t kIndexRefusalNs = 1'000'000'000;  // So long a refusal stands without a new measurement.
constexpr int64_t kIndexClockToleranceMs = 60'000;

using StoredSecret = std::array<uint8_t, kSecretBytes + 4>;

std::optional<Hash128> read_secret(const Descriptor& file) {
  StoredSecret stored{};
  if (!read_at(file.get(), 0, stored) ||
      load_le<uint32_t>(&stored[kSecretBytes]) != crc32c(ByteView(stored).first(kSecretBytes)))
    return std::nullopt;
  return Hash128{load_le<uint64_t>(stored.data()), load_le<uint64_t>(&stored[8])};
}

void write_secret(const Descriptor& file) {
  StoredSecret stored{};
  if (::getrandom(stored.data(), kSecretBytes, 0) != ssize_t{kSecretBytes}) return;
  store_le(&stored[kSecretBytes], crc32c(ByteView(stored).first(kSecretBytes)));
  write_at(file.get(), 0, stored);
}

// A file from the future is older than it looks, because the clock was set back.
bool is_unrenewed(const struct stat& status, Millis age, const Clock& clock) {
  const int64_t elapsed_ms =
      clock.wall_ms() - (status.st_mtim.tv_sec * 1000) - (status.st_mtim.tv_nsec / 1'000'000);
  return elapsed_ms >= age.count() || elapsed_ms < -kIndexClockToleranceMs;
}

void set_modified(int file, const Clock& clock) {
  const int64_t now_ms = clock.wall_ms();
  const timespec now{now_ms / 1000, now_ms % 1000 * 1'000'000};
  ::futimens(file, std::array{now, now}.data());
}

// Visits the entries of each bucket's directory, and then that directory.
void visit_index_files(const std::string& root,
                       const std::function<void(const char*, const struct stat&)>& visit,
                       bool is_root = true) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry(root, error), end; !error && entry != end;
       entry.increment(error)) {
    struct stat status{};
    if (::lstat(entry->path().c_str(), &status) != 0 || S_ISDIR(status.st_mode) != is_root) continue;
    if (is_root) visit_index_files(entry->path(), visit, false);
    visit(entry->path().c_str(), status);
  }
}

}  // namespace

std::optional<IndexDirectory::Place> IndexDirectory::open() {
  std::string path = is_enabled() ? cache_.path() : "";
  if (path.empty()) return std::nullopt;
  path += kIndexDirectoryName;
  ::mkdir(path.c_str(), S_IRWXU);
  const Descriptor file(
      ::open((path + "/secret").c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, S_IRUSR | S_IWUSR));
  std::optional<Hash128> secret = read_secret(file);
  // The holder of the lock writes 20 bytes, and the lock ends with its descriptor.
  if (!secret && ::flock(file.get(), LOCK_EX) == 0) {
    if (!read_secret(file)) write_secret(file);
    secret = read_secret(file);
  }
  return secret ? std::optional(Place{std::move(path), *secret}) : std::nullopt;
}

bool IndexDirectory::reserve(const Place& place, int64_t bytes, int64_t growth) {
  std::error_code error;
  const auto free_bytes = static_cast<int64_t>(std::filesystem::space(place.path, error).available);
  if (error || free_bytes / 2 < bytes + kUnmeasuredIndexBytes) return false;
  if (bytes > spare_disk_bytes(place.path)) return false;
  const std::scoped_lock lock(mutex_);
  const auto fits = [&] {
    const int64_t used = measured_bytes_ + added_bytes_;
    return used + growth <= std::min(cache_.settings().max_index_bytes, (free_bytes + used) / 4);
  };
  if (growth <= 0) return true;
  const int64_t unmeasured = std::min(kUnmeasuredIndexBytes, cache_.settings().max_index_bytes / 16);
  const int64_t now_ns = clock_.monotonic_ns();
  if (!measured_at_ns_ ||
      (fits() ? added_bytes_ + growth >= unmeasured : now_ns - *measured_at_ns_ >= kIndexRefusalNs)) {
    measured_at_ns_ = now_ns;
    measured_bytes_ = added_bytes_ = 0;
    visit_index_files(place.path,
                      [this](const char*, const struct stat& status) { measured_bytes_ += status.st_size; });
  }
  if (!fits()) return false;
  added_bytes_ += growth;
  return true;
}

void IndexDirectory::renew(int file) const { set_modified(file, clock_); }

bool IndexDirectory::is_aging(int file) const {
  struct stat status{};
  return ::fstat(file, &status) != 0 || is_unrenewed(status, cache_.settings().ttl / 2, clock_);
}

// The modification time of the secret tells when any process last did this. That is at most half an interval
// before a skipped call, so files are deleted two intervals early.
void IndexDirectory::expire(const std::string& cache_path, const CacheSettings& settings,
                            const Clock& clock) {
  const std::string root = cache_path + kIndexDirectoryName;
  const Descriptor secret(::open((root + "/secret").c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  const Millis interval = settings.expiry_interval();
  struct stat swept{};
  if (::fstat(secret.get(), &swept) == 0 && !is_unrenewed(swept, interval / 2, clock)) return;
  set_modified(secret.get(), clock);
  visit_index_files(root, [&](const char* path, const struct stat& status) {
    // A directory stays unless it is empty.
    if (is_unrenewed(status, settings.ttl - (2 * interval), clock)) (void)std::remove(path);
  });
}

}  // namespace strom::process
