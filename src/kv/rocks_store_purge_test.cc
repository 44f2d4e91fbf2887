// Purges random stores, and counts the entries that are left in their files.
#include <random>

#include <gtest/gtest.h>
#include <rocksdb/sst_file_reader.h>

#include "kv/store_testing.h"

namespace strom::kv {
namespace {

// Tombstones and older versions count too. No file, such as the MANIFEST, may name an erased key.
uint64_t entries_after_purge(testing::StoreSite& site) {
  uint64_t entries = 0;
  const auto files = site.disk().list(site.path("kv-0/db")).value();
  for (const async::DirectoryEntry& file : files) {
    const std::string path = site.path("kv-0/db/" + file.name);
    const Buffer content = site.disk().read_file(path, 100 << 10).value();
    EXPECT_FALSE(as_text(content).contains("erased")) << path;
    if (!path.ends_with(".sst")) continue;
    rocksdb::SstFileReader reader{rocksdb::Options()};
    STROM_CHECK(reader.Open(path).ok());
    entries += reader.GetTableProperties()->num_entries;
  }
  return entries;
}

TEST(RocksStorePurge, LeavesOnlyTheCurrentRows) {
  for (uint64_t seed = 0; seed < 8; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    RocksConfig config = testing::StoreSite::small_buffers();
    config.table_bytes = 2 << 10;
    config.block_bytes = 1 << 10;
    config.first_level_bytes = 8 << 10;
    testing::StoreSite site("rocksdb", config);
    auto store = site.open();
    testing::Changelog::Rows rows;
    int64_t offset = 0;
    const auto write = [&](const std::string& key, bool removes) {
      const std::string value = fmt::format("{}{}", random(), random());
      const StoreChange change{as_bytes(key), removes ? std::nullopt : std::optional(as_bytes(value))};
      const StateMark mark{.applied = model::Offset(++offset)};
      while (!testing::apply(*store, {&change, 1}, mark).ok()) store->flush().value();
      if (random() % 150 == 0) store->flush().value();
      rows[key] = value;
      if (removes) rows.erase(key);
    };
    const auto erased = std::to_array<std::string>({" erased", "5erased", "~erased"});
    for (const std::string& key : erased) write(key, false);
    if (seed % 2 == 1) write(std::string(64, '\xff'), false);
    for (uint64_t i = 0; i < 200 * seed; ++i) write(fmt::to_string(random() % 900), random() % 4 == 0);
    if (seed != 1) store->flush().value();
    auto older = store->cursor(CursorUse::kScan);
    for (const std::string& key : erased) write(key, true);
    StorePurgeStep step = store->purge({}).value();
    EXPECT_TRUE(step.waits);
    older.reset();
    auto newer = seed % 4 < 2 ? store->cursor(CursorUse::kScan) : nullptr;
    while (!step.done) step = store->purge(step).value();
    newer.reset();
    store.reset();
    EXPECT_EQ(entries_after_purge(site), rows.size());
    store = site.open();
    EXPECT_EQ(store->opened_at().applied, model::Offset(offset));
    EXPECT_EQ(testing::rows_of(*store).value(), rows);
  }
}

}  // namespace
}  // namespace strom::kv
