// A CachingStore returns the store's bytes whatever happens to its cache, which stays private, bounded and
// within its TTL. Each Reader stands for one process.
#include "lake/caching_store.h"

#include <filesystem>
#include <fstream>
#include <random>

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "async/thread_worker.h"
#include "lake/memory_store_testing.h"

namespace strom::lake {
namespace {

class LakeCache : public ::testing::Test {
 protected:
  struct Reader {
    explicit Reader(LakeCache& test, std::string scope = "table", int64_t memory_bytes = int64_t{8} << 20)
        : cache({.disk = test.settings, .memory_bytes = memory_bytes}, test.clock),
          store(test.plain, cache, std::move(scope)) {}

    ReadCache cache;
    CachingStore store;
  };

  void SetUp() override {
    ASSERT_NE(::mkdtemp(parent.data()), nullptr);
    settings = {{parent}, int64_t{64} << 20, std::chrono::hours(24)};
    const char* given = std::getenv("STROM_SEED");
    seed = given != nullptr ? std::strtoull(given, nullptr, 10) : 1;
    random.seed(seed);
  }
  void TearDown() override { std::filesystem::remove_all(parent); }

  int64_t below(int64_t limit) { return static_cast<int64_t>(random() % static_cast<uint64_t>(limit)); }
  Buffer put(const std::string& path, int64_t size) {
    Buffer content(static_cast<size_t>(size));
    for (size_t i = 0; i < content.size(); i += 61) content[i] = static_cast<uint8_t>(random());
    EXPECT_TRUE(plain.write(path, content).ok());
    return content;
  }
  // Reads the whole file in a new process, and returns the number of requests.
  int64_t requests_to_read(const std::string& path, const Buffer& content,
                           const std::string& scope = "table") {
    const int64_t before = plain.requests;
    const int64_t size = std::ssize(content);
    EXPECT_TRUE(Reader(*this, scope).store.read_blocks(path, size, {0, size}).value() == content);
    return plain.requests - before;
  }
  std::string directory() const { return fmt::format("{}/strom-lake-cache-{}", parent, ::geteuid()); }
  std::vector<std::string> files() const {
    std::vector<std::string> found;
    for (const auto& entry : std::filesystem::directory_iterator(directory())) {
      if (entry.path().extension() == ".blocks") found.push_back(entry.path());
    }
    std::ranges::sort(found);
    return found;
  }
  int64_t disk_bytes() const {
    int64_t bytes = 0;
    for (const std::string& file : files()) {
      struct stat status{};
      if (::stat(file.c_str(), &status) == 0) bytes += status.st_blocks * 512;
    }
    return bytes;
  }
  void corrupt(const std::string& file) {
    const auto size = static_cast<int64_t>(std::filesystem::file_size(file));
    const int64_t position = below((below(3) == 0 ? std::min<int64_t>(size, 80) : size) + 1);
    if (below(4) == 0) {
      std::filesystem::resize_file(file, static_cast<uintmax_t>(position));
    } else {
      std::fstream(file, std::ios::in | std::ios::out).seekp(position).put(static_cast<char>(random()));
    }
  }

  std::string parent = std::filesystem::temp_directory_path() / "strom-cache-test-XXXXXX";
  process::CacheSettings settings;
  ManualClock clock;
  MemoryStore plain;
  uint64_t seed = 0;
  std::mt19937_64 random;
};

TEST_F(LakeCache, ANewProcessFetchesOnlyWhatIsMissingAndOnlyForItsScope) {
  const Buffer content = put("s3://b/f", 5 * kCacheBlockBytes + 9);
  ASSERT_TRUE(Reader(*this).store.read_blocks("s3://b/f", std::ssize(content), {140'000, 150'000}).ok());
  EXPECT_EQ(requests_to_read("s3://b/f", content), 2);  // one before the cached block, and one after it
  EXPECT_EQ(requests_to_read("s3://b/f", content), 0);
  EXPECT_EQ(requests_to_read("s3://b/f", put("s3://b/f", std::ssize(content)), "recreated table"), 1);
  EXPECT_EQ(requests_to_read("s3://b/f", put("s3://b/f", 100)), 1);
}

TEST_F(LakeCache, RandomReadsSurviveCorruptionAndEviction) {
  SCOPED_TRACE(fmt::format("STROM_SEED={}", seed));
  settings.max_bytes = 1 << 20;
  std::vector<Buffer> contents;
  for (const int64_t size :
       {int64_t{1}, kCacheBlockBytes, 2 * kCacheBlockBytes, int64_t{300'000}, int64_t{700'001}})
    contents.push_back(put(fmt::format("s3://b/{}", contents.size()), size));
  for (int round = 0; round < 60; ++round) {
    Reader reader(*this, "table", below(2) * 400'000);
    for (int read = 0; read < 4; ++read) {
      const auto index = static_cast<size_t>(below(std::ssize(contents)));
      const std::string path = fmt::format("s3://b/{}", index);
      const Buffer& content = contents[index];
      const int64_t size = std::ssize(content);
      const int64_t start = below(size);
      const int64_t end = start + 1 + below(size - start);
      reader.store.prefetch_blocks(path, size, {below(size), size});
      const Buffer expected(content.begin() + start, content.begin() + end);
      ASSERT_TRUE(reader.store.read_blocks(path, size, {start, end}).value() == expected);
      if (read == 0) {
        ASSERT_TRUE(read_blob(reader.store, {path}).value() == content);
      }
      if (read == 1) {
        ASSERT_TRUE(read_blob(reader.store, {path, end - start, start}).value() == expected);
      }
    }
    reader.store.end_statement();
    ASSERT_LE(disk_bytes(), settings.max_bytes);
    for (const std::string& file : files()) {
      if (below(3) == 0) corrupt(file);
    }
    if (below(5) == 0) corrupt(directory() + "/usage");
  }
}

TEST_F(LakeCache, ConcurrentProcessesShareTheLimit) {
  settings.max_bytes = 1 << 20;
  std::vector<Buffer> contents;
  contents.reserve(12);
  for (int i = 0; i < 12; ++i) contents.push_back(put(fmt::format("s3://b/{}", i), 200'000));
  {
    async::ThreadWorker processes(4, "process");
    for (size_t step = 0; step < 100; ++step) {
      processes.submit([&, i = step * 7 % contents.size()] {
        requests_to_read(fmt::format("s3://b/{}", i), contents[i]);
      });
    }
  }
  EXPECT_THAT(disk_bytes(), ::testing::AllOf(::testing::Gt(0), ::testing::Le(settings.max_bytes)));
}

TEST_F(LakeCache, AReusedNameIsCachedOnlyUnderItsListedVersion) {
  const auto read = [&](bool listed, const Buffer& expected) {
    Reader reader(*this);
    if (listed) {
      EXPECT_TRUE(reader.store.list("s3://b/snapshot").ok());
    }
    const int64_t before = plain.requests;
    EXPECT_TRUE(reader.store.read("s3://b/snapshot/snapshot-1").value() == expected);
    return plain.requests - before;
  };
  const Buffer first = put("s3://b/snapshot/snapshot-1", 1000);
  EXPECT_EQ(read(true, first), 1);
  EXPECT_EQ(read(true, first), 0);
  EXPECT_EQ(read(false, first), 1);
  EXPECT_EQ(read(true, put("s3://b/snapshot/snapshot-1", 1000)), 1);  // the same size and time
}

TEST_F(LakeCache, ShortMissingAndForgottenFilesAreFetchedAgain) {
  Reader reader(*this);
  EXPECT_EQ(read_blob(reader.store, {"s3://b/m"}).value(), std::nullopt);
  EXPECT_FALSE(reader.store.read_blocks("s3://b/m", 1000, {0, 1000}).ok());
  const Buffer truncated = put("s3://b/m", 10);
  EXPECT_EQ(reader.store.read_blocks("s3://b/m", 1000, {0, 1000}).value(), truncated);
  EXPECT_EQ(read_blob(reader.store, {"s3://b/m"}).value(), truncated);
  const Buffer restored = put("s3://b/m", 1000);
  EXPECT_EQ(reader.store.read_blocks("s3://b/m", 1000, {0, 1000}).value(), restored);
  forget_blob(reader.store, {"s3://b/m"});
  EXPECT_EQ(read_blob(reader.store, {"s3://b/m"}).value(), restored);
  EXPECT_FALSE(reader.store.remove("s3://b/m").ok());
}

TEST_F(LakeCache, NoFileOutlivesTheTtlEvenIfItIsUsedOrTheLockIsHeld) {
  const Buffer old = put("s3://b/old", 1000);
  const Buffer young = put("s3://b/young", 1000);
  requests_to_read("s3://b/old", old);
  std::ofstream(directory() + "/notes") << "not the cache's";
  clock.advance(std::chrono::hours(20));
  EXPECT_EQ(requests_to_read("s3://b/old", old), 0);
  requests_to_read("s3://b/young", young);
  process::CacheSettings off = settings;
  off.max_bytes = 0;
  process::CacheDirectory expiry(off, clock);
  expiry.expire();
  EXPECT_EQ(files().size(), 2U);
  clock.advance(std::chrono::hours(4) - settings.expiry_interval());
  {
    const process::Descriptor suspended(::open(directory().c_str(), O_RDONLY));
    ASSERT_EQ(::flock(suspended.get(), LOCK_EX), 0);
    expiry.expire();
  }
  EXPECT_EQ(files().size(), 1U);
  EXPECT_EQ(requests_to_read("s3://b/young", young), 0);
  clock.advance(std::chrono::hours(21));
  EXPECT_EQ(requests_to_read("s3://b/young", young), 1);
  EXPECT_TRUE(std::filesystem::exists(directory() + "/notes"));
}

TEST_F(LakeCache, ItIsPrivateAndFallsBackToTheNextParent) {
  using std::filesystem::perms;
  const Buffer content = put("s3://b/f", 1000);
  std::filesystem::create_directories(parent + "/linked");
  std::filesystem::create_directory_symlink(
      parent + "/linked", fmt::format("{}/linked/strom-lake-cache-{}", parent, ::geteuid()));
  std::ofstream(parent + "/file") << "no directory";
  settings.parents = {parent + "/file", parent + "/linked"};
  EXPECT_EQ(requests_to_read("s3://b/f", content) + requests_to_read("s3://b/f", content), 2);
  settings.parents.push_back(parent);
  std::filesystem::create_directory(directory());
  EXPECT_EQ(requests_to_read("s3://b/f", content) + requests_to_read("s3://b/f", content), 1);
  EXPECT_EQ(std::filesystem::status(directory()).permissions(), perms::owner_all);
  EXPECT_EQ(std::filesystem::status(files().at(0)).permissions(), perms::owner_read | perms::owner_write);
  settings.max_bytes = 0;
  EXPECT_EQ(requests_to_read("s3://b/f", content), 1);
}

}  // namespace
}  // namespace strom::lake
