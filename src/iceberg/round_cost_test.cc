// What a round of a primary-key table reads and writes follows its changes, with the key index in any state.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "iceberg/bucket_deletes.h"
#include "iceberg/fixture_testing.h"
#include "lake/row_cache_testing.h"

namespace strom::iceberg::testing {
namespace {

// Produces the FULL changelog of a KV store with random keys.
class FullChangelog {
 public:
  explicit FullChangelog(uint64_t seed) : random(seed) {}

  Changes inserts(size_t count) {
    Changes changes;
    for (size_t i = 0; i < count; ++i)
      changes.push_back({ChangeType::kInsert, live_.emplace_back(random() >> 1), "first"});
    return changes;
  }

  // Of these changes, `churn_percent` are deletes, and as many are inserts of deleted keys.
  Changes updates(size_t count, uint64_t churn_percent = 0) {
    Changes changes;
    for (size_t i = 0; i < count; ++i) {
      const uint64_t kind = random() % 100;
      const std::string value = std::to_string(random() % 1000);
      if (kind < churn_percent && !deleted_.empty()) {
        changes.push_back({ChangeType::kInsert, move_one(deleted_, live_), value});
      } else if (kind < 2 * churn_percent && live_.size() > 1) {
        changes.push_back({ChangeType::kDelete, move_one(live_, deleted_), ""});
      } else {
        const int64_t id = live_[random() % live_.size()];
        changes.insert(changes.end(),
                       {{ChangeType::kUpdateBefore, id, ""}, {ChangeType::kUpdateAfter, id, value}});
      }
    }
    return changes;
  }

  std::mt19937_64 random;

 private:
  int64_t move_one(std::vector<int64_t>& from, std::vector<int64_t>& to) {
    std::swap(from[random() % from.size()], from.back());
    to.push_back(from.back());
    from.pop_back();
    return to.back();
  }

  std::vector<int64_t> live_;
  std::vector<int64_t> deleted_;
};

bool is_data_file(const std::string& path) {
  return path.ends_with(".parquet") && !path.contains("-deletes");
}

int64_t take_data_bytes_read(Fixture& fixture) {
  int64_t bytes = 0;
  for (const auto& [path, read] : std::exchange(fixture.store.range_bytes, {}))
    bytes += is_data_file(path) ? read : 0;
  return bytes;
}

model::TableInfo table_of_small_files(const char* version, const char* file_bytes = "20000") {
  model::Properties properties = kShortHistory;
  properties.set("iceberg.write.target-file-size-bytes", file_bytes);
  properties.set(model::kIcebergVersionKey, version);
  return table_info(true, properties);
}

TEST(IcebergRounds, EqualTheModelWithTheIndexWarmMissingDamagedAndOutdated) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    lake::TemporaryRowCache cache;
    Fixture fixture(table_of_small_files(seed % 3 == 0 ? "3" : "2", seed % 2 == 0 ? "4000" : "1000000"));
    FullChangelog log(seed);
    fixture.changelog = "log";
    for (int round = 0; round < 40; ++round) {
      // A round on another machine leaves the index outdated.
      if (round % 4 == 0)
        fixture.table->set_row_scope(log.random() % 3 == 0 ? lake::RowScope() : cache.open());
      if (log.random() % 5 == 0) cache.damage(log.random);
      Changes changes = log.inserts(round == 0 ? 1500 : log.random() % 20);
      std::ranges::copy(log.updates(log.random() % 120, 15), std::back_inserter(changes));
      fixture.round(changes, WriteMode::kChanges, 1 + (log.random() % 150));
      fixture.store.memory.clock_ms += 400;
      if (round % 3 == 0) fixture.maintain().value();
      ASSERT_EQ(fixture.read(), fixture.model) << "round " << round;
      fixture.table->refresh().value();
      ASSERT_EQ(fixture.table->row_count(), std::ssize(fixture.model)) << "round " << round;
      ASSERT_EQ(fixture.table->changelog(), "log");
    }
  }
}

TEST(IcebergRounds, InsertsOfAWholeChangelogReadNoDataFileEvenWithoutAnIndex) {
  Fixture fixture(table_of_small_files("2"));
  FullChangelog log(1);
  fixture.changelog = "log";
  for (int round = 0; round < 3; ++round) fixture.round(log.inserts(5000), WriteMode::kChanges, 300);
  EXPECT_EQ(take_data_bytes_read(fixture), 0);
  EXPECT_EQ(fixture.read(), fixture.model);
}

TEST(IcebergRounds, AnInsertReplacesARowOnceAnythingElseHasWritten) {
  const std::vector<std::function<void(Fixture&)>> events = {
      [](Fixture& fixture) { fixture.changelog = "another log"; },
      [](Fixture& fixture) { fixture.is_continued = false; },
      [](Fixture& fixture) { commit_foreign(fixture, {}); },
      [](Fixture& fixture) {
        fixture.changelog = "";
        fixture.round({});
        fixture.changelog = "log";
      }};
  for (const auto& event : events) {
    Fixture fixture(table_info(true));
    fixture.changelog = "log";
    fixture.round(inserts(0, 20, "old"));
    event(fixture);
    for (const char* value : {"new", "newer"}) {
      fixture.round(inserts(10, 30, value));
      EXPECT_EQ(fixture.read(), fixture.model);
      fixture.is_continued = true;
    }
  }
}

TEST(IcebergRounds, DeletesDoNotCoverAFileThatAnotherEngineHasAddedAgain) {
  Fixture fixture(table_of_small_files("2", "4000"));
  fixture.round(inserts(0, 3000, "first"), WriteMode::kChanges, 100);
  const auto whole = fixture.model;
  Changes deletes;
  for (int64_t id = 0; id < 3000; id += 50) deletes.push_back({ChangeType::kDelete, id, ""});
  fixture.round(deletes);
  iceberg::Changes removal;
  iceberg::Changes addition;
  for (const auto& [key, bucket] : fixture.buckets()) {
    ASSERT_FALSE(bucket.shared_deletes.empty());
    for (const FilePtr& file : bucket.data) {
      ContentFile again = *removal.removed.emplace_back(file);
      again.sequence = again.file_sequence = kUncommitted;
      addition.added.push_back(std::make_shared<const ContentFile>(again));
    }
  }
  commit_foreign(fixture, removal);
  commit_foreign(fixture, addition);
  fixture.model = whole;
  for (int round = 1; round <= 3; ++round) {
    fixture.round(inserts(50 * round + 1, 50 * round + 40, "second"));
    EXPECT_EQ(fixture.read(), fixture.model);
    fixture.table->refresh().value();
    EXPECT_EQ(fixture.table->row_count(), std::ssize(fixture.model));
  }
}

TEST(IcebergRounds, AWarmRoundReadsNoFileAndUploadsOnlyItsOwnDeletes) {
  constexpr int kRounds = 100;
  constexpr size_t kUpdates = 400;
  for (const char* version : {"2", "3"}) {
    SCOPED_TRACE(version);
    lake::TemporaryRowCache cache;
    Fixture fixture(table_of_small_files(version));
    fixture.table->set_row_scope(cache.open());
    fixture.changelog = "log";
    FullChangelog log(1);
    fixture.round(log.inserts(60'000), WriteMode::kChanges, 2000);
    ASSERT_GT(fixture.count_files(".parquet"), 10U);
    std::vector<std::string> uploads;
    fixture.store.memory.on_change = [&](const std::string& path) {
      if (!path.contains("/metadata/")) uploads.push_back(path);
      return lake::MemoryStore::Fault::kNone;
    };
    for (int round = 0; round < kRounds; ++round) fixture.round(log.updates(kUpdates));
    EXPECT_THAT(fixture.store.range_bytes, ::testing::IsEmpty());
    EXPECT_LE(uploads.size(), size_t{3} * kBuckets * kRounds);
    size_t delete_bytes = 0;
    for (const std::string& path : uploads)
      delete_bytes += is_data_file(path) ? 0 : fixture.store.read(path).value()->size();
    if (*version == '2') EXPECT_LE(delete_bytes, 64 * kUpdates * kRounds);
    EXPECT_EQ(fixture.read(), fixture.model);
  }
}

TEST(IcebergRounds, AFirstCopyOfTenTimesTheRowsReadsAtMostTwelveTimesTheBytes) {
  std::vector<int64_t> bytes;
  for (const int rounds : {4, 40}) {
    Fixture fixture(table_of_small_files("2"));
    fixture.changelog = "log";
    FullChangelog log(1);
    for (int round = 0; round < rounds; ++round) {
      fixture.round(log.inserts(16'000), WriteMode::kChanges, 500);
      fixture.maintain().value();
    }
    bytes.push_back(take_data_bytes_read(fixture));
  }
  EXPECT_LE(bytes[1], 12 * bytes[0]);
}

TEST(IcebergRounds, RowsThatArriveInOrderAreUploadedOnce) {
  Fixture fixture(table_of_small_files("2"));
  fixture.changelog = "log";
  for (int64_t round = 0; round < 4; ++round) {
    fixture.round(inserts(round * 40'000, (round + 1) * 40'000, "value"), WriteMode::kChanges, 1000);
    fixture.maintain().value();
  }
  size_t live = 0;
  for (const auto& [key, bucket] : fixture.buckets()) live += bucket.data.size();
  EXPECT_GT(live, 8U);
  EXPECT_EQ(fixture.count_files(".parquet"), live);
}

}  // namespace
}  // namespace strom::iceberg::testing
