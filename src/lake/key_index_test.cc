// The key index finds exactly the rows of the live files, or says that it cannot, whatever happens to its
// files.
#include "lake/key_index.h"

#include <set>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "lake/row_cache_testing.h"

namespace strom::lake {
namespace {

using Role = RowCache::Role;
using FoundKeys = std::set<std::tuple<uint32_t, std::string, uint32_t>>;

class KeyIndexTest : public ::testing::Test {
 protected:
  const IndexedFile& add_file(size_t rows, uint64_t distinct_keys) {
    const std::string path = fmt::format("/lake/file-{}", keys.size());
    for (size_t row = 0; row < rows; ++row)
      keys[path].push_back(static_cast<uint32_t>(random() % distinct_keys));
    return live.emplace_back(IndexedFile{path, 100, static_cast<int64_t>(rows)});
  }

  KeyIndex::ReadKeys reader() {
    return [this](const IndexedFile& file, KeyRuns& runs) -> Status {
      ++files_read;
      for (const uint32_t key : keys.at(file.path)) runs.add(std::to_string(key));
      return {};
    };
  }

  std::optional<FoundKeys> find(const RowScope& scope, const std::set<uint32_t>& wanted) {
    const auto index = KeyIndex::open(scope, "bucket", live);
    if (index == nullptr || !index->cover(live, reader()).value()) return std::nullopt;
    std::vector<KeyEntry> entries;
    entries.reserve(wanted.size());
    for (const uint32_t key : wanted) entries.push_back(key_entry(index->secret(), std::to_string(key), key));
    FoundKeys found;
    const auto note = [&](uint32_t key, const IndexedFile& file, uint32_t position) {
      EXPECT_TRUE(found.emplace(key, file.path, position).second);
    };
    return index->find(entries, note) ? std::optional(found) : std::nullopt;
  }

  FoundKeys expected(const std::set<uint32_t>& wanted) const {
    FoundKeys found;
    for (const IndexedFile& file : live) {
      const std::vector<uint32_t>& own = keys.at(file.path);
      for (uint32_t position = 0; position < own.size(); ++position) {
        if (wanted.contains(own[position])) found.emplace(own[position], file.path, position);
      }
    }
    return found;
  }

  std::set<uint32_t> some_keys(size_t count, uint64_t distinct_keys) {
    std::set<uint32_t> wanted;
    for (size_t i = 0; i < count; ++i) wanted.insert(static_cast<uint32_t>(random() % distinct_keys));
    return wanted;
  }

  void expire() { process::CacheDirectory(cache.settings, cache.clock).expire(); }

  TemporaryRowCache cache;
  std::mt19937_64 random{1};
  std::map<std::string, std::vector<uint32_t>> keys;  // by path
  std::vector<IndexedFile> live;
  int files_read = 0;
};

// Few distinct keys make blocks overflow.
TEST_F(KeyIndexTest, EqualsAScanUnderAdditionsRemovalsAndDamage) {
  const std::array scopes{cache.open(Role::kTiering), cache.open(Role::kQueries)};
  for (int step = 0; step < 300; ++step) {
    SCOPED_TRACE(step);
    const uint64_t distinct_keys = step % 3 == 0 ? 5 : 5000;
    add_file(1 + (random() % (step % 20 == 0 ? 3000 : 100)), distinct_keys);
    if (random() % 3 == 0) live.erase(live.begin() + static_cast<ptrdiff_t>(random() % live.size()));
    if (step % 10 == 9) cache.damage(random);
    const RowScope& scope = scopes[random() % 2];
    const std::set<uint32_t> wanted = some_keys(1 + (random() % 200), distinct_keys);
    std::optional<FoundKeys> found;
    for (size_t attempt = 0; attempt <= 2 * kMaxKeySegments && !found; ++attempt) found = find(scope, wanted);
    ASSERT_EQ(found, expected(wanted));
    EXPECT_LE(cache.segments().size(), 2 * kMaxKeySegments);
  }
}

TEST_F(KeyIndexTest, ASearchReadsAtMost8KiBPerKeyAndNoFile) {
  const RowScope scope = cache.open();
  for (size_t rows = 600'000; rows > 0; rows /= 5) add_file(rows, UINT32_MAX);
  ASSERT_TRUE(find(scope, {}));
  EXPECT_LE(cache.segments().size(), kMaxKeySegments);
  files_read = 0;
  std::set<uint32_t> wanted;
  for (size_t row = 0; row < 600'000; row += 600) wanted.insert(keys.at(live[0].path)[row]);
  EXPECT_EQ(find(scope, wanted), expected(wanted));
  EXPECT_EQ(files_read, 0);
  EXPECT_LE(scope.cache->searched_bytes(), 8192 * std::ssize(wanted));
}

TEST_F(KeyIndexTest, QueriesUseTheSegmentsOfTieringButNotTheReverse) {
  add_file(100, 50);
  EXPECT_TRUE(find(cache.open(Role::kQueries), {1}));
  EXPECT_TRUE(find(cache.open(Role::kTiering), {1}));
  EXPECT_EQ(files_read, 2);
  add_file(100, 50);
  EXPECT_TRUE(find(cache.open(Role::kTiering), {1}));
  EXPECT_EQ(find(cache.open(Role::kQueries), {1}), expected({1}));
  EXPECT_EQ(files_read, 3);
}

TEST_F(KeyIndexTest, OneQueryBuildsWhileTheOthersScan) {
  add_file(100, 50);
  const auto read = [&](const IndexedFile& file, KeyRuns& runs) {
    EXPECT_EQ(find(cache.open(Role::kQueries), {1}), std::nullopt);
    return reader()(file, runs);
  };
  EXPECT_TRUE(KeyIndex::open(cache.open(Role::kQueries), "bucket", live)->cover(live, read).value());
  EXPECT_EQ(files_read, 1);
}

TEST_F(KeyIndexTest, EntriesOfAReplacedFileLeaveWithinTheTtlAndUsedOnesStay) {
  const RowScope scope = cache.open();
  add_file(5000, 5000);
  add_file(2000, 5000);
  ASSERT_TRUE(find(scope, {}));
  ASSERT_EQ(cache.segments().size(), 1U);
  const uintmax_t before = std::filesystem::file_size(cache.segments()[0]);
  live.pop_back();
  for (int hour = 1; hour <= 72; ++hour) {
    cache.clock.advance(std::chrono::hours(1));
    expire();
    ASSERT_EQ(find(scope, {7}), expected({7}));
    if (hour == 23) EXPECT_LT(std::filesystem::file_size(cache.segments().at(0)), before * 3 / 4);
  }
  EXPECT_EQ(files_read, 2);
  cache.clock.advance(std::chrono::hours(23));
  expire();
  EXPECT_TRUE(cache.segments().empty());
}

TEST_F(KeyIndexTest, NoFileIsReadForAnIndexThatDoesNotFit) {
  add_file(50'000, 5000);
  for (const int64_t limit : {0, 100'000}) {
    cache.settings.max_index_bytes = limit;
    EXPECT_EQ(find(cache.open(), {1}), std::nullopt);
  }
  EXPECT_EQ(files_read, 0);
}

}  // namespace
}  // namespace strom::lake
