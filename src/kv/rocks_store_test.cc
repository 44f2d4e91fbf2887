// What only RocksDB's stores do: fall behind, share memory, and read from a disk.
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <random>

#include <gtest/gtest.h>
#include <rocksdb/env.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>

#include "kv/rocks_stores.h"
#include "kv/store_testing.h"

namespace strom::kv {
namespace {

using testing::Changelog;
using testing::StoreSite;

constexpr std::string_view kStorage = "rocksdb";

StateMark at(int64_t offset) { return {.applied = model::Offset(offset)}; }

Status put(Store& store, const std::string& key, const std::string& value, int64_t offset) {
  const StoreChange change{as_bytes(key), as_bytes(value)};
  return testing::apply(store, {&change, 1}, at(offset + 1));
}

// A store whose flushes don't get on tells its writers so, more and more, and then takes nothing, without
// waiting; lookups go on, and so do other stores. Afterwards it takes writes again (D-61).
TEST(RocksStore, PushesBackWhenFlushesStall) {
  RocksConfig config = StoreSite::small_buffers();
  config.threads = 2;
  StoreSite site(std::string(kStorage), config);
  const auto slow = site.open("slow");
  const auto other = site.open("other");
  std::promise<void> go_on;
  const std::shared_future<void> may_go_on = go_on.get_future();
  site.disk().watch_marks([&](const std::string& path, bool) -> Status {
    if (path.starts_with(site.path("slow"))) may_go_on.wait();
    return {};
  });

  const std::string value(1000, 'v');
  Status status;
  float pressure = 0;
  int64_t offset = 0;
  for (; status.ok() && offset < 10'000; ++offset) {
    EXPECT_GE(slow->pressure(), pressure);
    pressure = slow->pressure();
    EXPECT_LT(pressure, 1);
    status = put(*slow, fmt::format("{}", offset), value, offset);
  }
  EXPECT_EQ(status.code(), ErrorCode::kStorageBackpressure);
  EXPECT_GT(pressure, 0);
  EXPECT_EQ(slow->pressure(), 1);
  const HashedKey keys[] = {as_bytes("0"), as_bytes("10000")};
  StoredValues cached(2);
  EXPECT_TRUE(slow->get_cached(keys, cached).empty());
  EXPECT_TRUE(cached[0].has_value());
  EXPECT_FALSE(cached[1].has_value());
  EXPECT_TRUE(Changelog().apply(*other, 0, 100).ok());
  EXPECT_TRUE(other->flush().ok());
  EXPECT_EQ(other->pressure(), 0);

  go_on.set_value();
  ASSERT_TRUE(slow->flush().ok());
  EXPECT_TRUE(put(*slow, "after", value, offset).ok());
  EXPECT_LT(slow->pressure(), 1);
  site.disk().watch_marks(nullptr);
}

// The path of what is written first when a store is flushed next.
std::future<std::string> next_flush(StoreSite& site) {
  struct First {
    std::once_flag seen;
    std::promise<std::string> path;
  };
  auto first = std::make_shared<First>();
  site.disk().watch_marks([first](const std::string& path, bool) -> Status {
    std::call_once(first->seen, [&] { first->path.set_value(path); });
    return {};
  });
  return first->path.get_future();
}

// When the memory for changes of all stores is used up, the largest store is flushed, not the one that is
// written to.
TEST(RocksStore, FlushesTheLargestWhenMemoryIsUsedUp) {
  RocksConfig config = StoreSite::small_buffers();
  config.write_buffer_bytes = 4 << 20;
  config.store_write_buffer_bytes = 64 << 20;
  StoreSite site(std::string(kStorage), config);
  const auto large = site.open("large");
  const auto small = site.open("small");
  std::future<std::string> flushed = next_flush(site);
  const std::string value(10'000, 'v');
  for (int64_t i = 0; i < 300; ++i) ASSERT_TRUE(put(*large, fmt::format("{}", i), value, i).ok());
  for (int64_t i = 0; i < 200; ++i) ASSERT_TRUE(put(*small, fmt::format("{}", i), value, i).ok());
  ASSERT_EQ(flushed.wait_for(std::chrono::seconds(60)), std::future_status::ready);
  EXPECT_TRUE(flushed.get().starts_with(site.path("large")));
  ASSERT_TRUE(large->flush().ok());
  site.disk().watch_marks(nullptr);
}

// A store that nobody writes to any more goes to files; one that is written to, or has next to nothing,
// stays.
TEST(RocksStore, FlushesWhatIsIdle) {
  RocksConfig config = StoreSite::small_buffers();
  config.store_write_buffer_bytes = 64 << 20;
  StoreSite site(std::string(kStorage), config);
  const auto idle = site.open("idle");
  const auto busy = site.open("busy");
  const auto tiny = site.open("tiny");
  std::future<std::string> flushed = next_flush(site);
  const std::string value(10'000, 'v');
  for (int64_t i = 0; i < 200; ++i) {
    ASSERT_TRUE(put(*idle, fmt::format("{}", i), value, i).ok());
    ASSERT_TRUE(put(*busy, fmt::format("{}", i), value, i).ok());
  }
  ASSERT_TRUE(put(*tiny, "key", value, 0).ok());
  site.stores().flush_idle();
  ASSERT_TRUE(put(*busy, "key", value, 200).ok());
  site.stores().flush_idle();
  ASSERT_EQ(flushed.wait_for(std::chrono::seconds(60)), std::future_status::ready);
  EXPECT_TRUE(flushed.get().starts_with(site.path("idle")));
  ASSERT_TRUE(idle->flush().ok());
  site.disk().watch_marks(nullptr);
}

// A scan that waits for its reader shows what it began with, but holds no memory for what went to files.
TEST(RocksStore, PausedScansLetMemoryGo) {
  RocksConfig config = StoreSite::small_buffers();
  config.store_write_buffer_bytes = 64 << 20;
  StoreSite site(std::string(kStorage), config);
  const auto store = site.open();
  constexpr int kRows = 1000;
  const auto write = [&](int round) {
    for (int i = 0; i < kRows; ++i) {
      const int offset = round * kRows + i;
      ASSERT_TRUE(
          put(*store, fmt::format("{:04}", i), std::string(10'000, static_cast<char>('a' + round)), offset)
              .ok());
    }
  };
  write(0);
  const auto scan = store->cursor(CursorUse::kScan);
  int shown = 0;
  const auto read = [&](int rows) {
    for (; rows > 0 && scan->next().value(); --rows, ++shown) {
      ASSERT_EQ(as_text(scan->key()), fmt::format("{:04}", shown));
      ASSERT_EQ(scan->value()[0], 'a') << shown;
    }
  };
  read(10);
  scan->pause();
  write(1);
  EXPECT_GT(site.stores().memory().write_buffers, 10'000U * kRows);
  ASSERT_TRUE(store->flush().ok());
  EXPECT_LT(site.stores().memory().write_buffers, 1U << 20);
  read(10);
  write(2);
  ASSERT_TRUE(store->flush().ok());
  read(2 * kRows);
  EXPECT_EQ(shown, kRows);
}

// The thread of RocksDB that merges files does nothing else until release(), which waits for what is due
// then.
class HeldMerges {
 public:
  HeldMerges() {
    schedule([&] { may_go_on_.get_future().wait(); });
  }
  void release() {
    std::promise<void> merged;
    schedule([&] { merged.set_value(); });
    may_go_on_.set_value();
    merged.get_future().wait();
  }

 private:
  static void schedule(std::function<void()> work) {
    const auto run = [](void* held) {
      const std::unique_ptr<std::function<void()>> work(static_cast<std::function<void()>*>(held));
      (*work)();
    };
    rocksdb::Env::Default()->Schedule(run, new std::function<void()>(std::move(work)), rocksdb::Env::LOW);
  }
  std::promise<void> may_go_on_;
};

// A scan reads on in files that were merged meanwhile. After a kill they are still there, and no reason to
// distrust the others, or that there are none: all rows may have been removed.
TEST(RocksStore, KeepsItsStateWhenAKillLeavesMergedFiles) {
  for (const bool removed : {false, true}) {
    SCOPED_TRACE(removed);
    StoreSite site{std::string(kStorage)};
    const auto store = site.open();
    HeldMerges merges;
    constexpr int64_t kFiles = 10;
    for (int64_t file = 0; file < kFiles; ++file) {
      const std::optional<ByteView> value =
          removed && file == kFiles - 1 ? std::nullopt : std::optional(as_bytes("value"));
      const StoreChange changes[] = {{as_bytes("first"), value}, {as_bytes("last"), value}};
      ASSERT_TRUE(testing::apply(*store, changes, at(file + 1)).ok());
      ASSERT_TRUE(store->flush().ok());
    }
    const auto scan = store->cursor(CursorUse::kScan);
    EXPECT_EQ(scan->next().value(), !removed);
    const auto files = [&] { return site.disk().list(site.path("kv-0/db")).value().size(); };
    const size_t before = files();
    merges.release();
    ASSERT_EQ(files(), before + !removed);

    site.copy(site.path(), site.path("copy"));
    const auto copy = site.open("copy");
    EXPECT_EQ(copy->opened_at(), at(kFiles));
    EXPECT_EQ(testing::rows_of(*copy).value().size(), removed ? 0 : 2);
  }
}

// Flushes that overlap are compacted, which deletes the file that `last_file` names. Whichever bit of the
// MANIFEST flips, the store opens with all its rows or is discarded.
TEST(RocksStore, DetectsAnyFlippedManifestBitAfterACompaction) {
  StoreSite site{std::string(kStorage)};
  const Changelog log;
  constexpr int64_t kEnd = 7 * 400;
  {
    const auto store = site.open();
    HeldMerges merges;
    for (int64_t from = 0; from < kEnd; from += 400) {
      ASSERT_TRUE(log.apply(*store, from, from + 400).ok());
      ASSERT_TRUE(store->flush().ok());
    }
    merges.release();
  }
  const std::string name(trim(as_text(site.disk().read_file(site.path("kv-0/db/CURRENT")).value())));
  const Buffer intact = site.disk().read_file(site.path("kv-0/db/" + name)).value();
  std::mt19937 random(1);
  for (size_t position = 0; position < intact.size(); position += position < 80 ? 1 : 1 + random() % 40) {
    ASSERT_TRUE(site.disk().remove_all(site.path("copy")).ok());
    site.copy(site.path(), site.path("copy"));
    Buffer content = intact;
    content[position] ^= static_cast<uint8_t>(1 << random() % 8);
    ASSERT_TRUE(site.disk().replace_file(site.path("copy/db/" + name), content).ok());
    const auto copy = site.open("copy");
    EXPECT_EQ(testing::rows_of(*copy).value(), log.rows(copy->opened_at().applied.value))
        << "byte " << position;
  }
}

// A file that a kill left unfinished is gone after the next start.
TEST(RocksStore, RemovesUnfinishedFiles) {
  StoreSite site{std::string(kStorage)};
  ASSERT_TRUE(Changelog().apply(*site.open(), 0, 100).ok());
  const std::string path = site.path("kv-0/next.sst");
  ASSERT_TRUE(site.disk().replace_file(path, as_bytes("half")).ok());
  ASSERT_TRUE(site.open()->flush().ok());
  EXPECT_FALSE(site.disk().exists(path));
}

// A lookup without the disk has all values or says that it does not know; a row whose block is not in the
// cache never passes for a missing one.
TEST(RocksStore, KnowsWhatIsNotCached) {
  RocksConfig config = StoreSite::small_buffers();
  config.store_write_buffer_bytes = 8 << 20;
  StoreSite site(std::string(kStorage), config);
  const auto key = [](int i) { return fmt::format("{:06}", i); };
  const auto value = [](int i) {
    std::string text;
    for (uint64_t word = static_cast<uint64_t>(i) + 1; text.size() < 1000;
         word = word * 6364136223846793005U + 1)
      text += fmt::format("{:x}", word);  // which does not compress well
    return text;
  };
  constexpr int kRows = 6000;
  {
    const auto store = site.open();
    for (int i = 0; i < kRows; ++i) ASSERT_TRUE(put(*store, key(i), value(i), i).ok());
    ASSERT_TRUE(store->flush().ok());
  }
  site.restart();
  const auto store = site.open();
  int unknown = 0;
  for (const int count : {1, 10}) {
    for (int i = 0; i < kRows; i += count * 7) {
      std::vector<std::string> names;
      for (int k = 0; k < count; ++k) names.push_back(key((i + k * 591) % kRows));
      std::vector<HashedKey> keys;
      for (const std::string& name : names) keys.emplace_back(as_bytes(name));
      StoredValues found(keys.size());
      const std::vector<size_t> on_disk = store->get_cached(keys, found);
      const StoredValues all = store->get(std::vector<ByteView>(keys.begin(), keys.end())).value();
      for (size_t place : on_disk) {
        ++unknown;
        EXPECT_FALSE(found[place].has_value());
        found[place] = all[place];
      }
      for (int k = 0; k < count; ++k) {
        const auto& row = found[static_cast<size_t>(k)];
        ASSERT_TRUE(row.has_value()) << names[static_cast<size_t>(k)];
        ASSERT_EQ(as_text(row->view()), value((i + k * 591) % kRows));
      }
    }
  }
  EXPECT_GT(unknown, 0);
}

// It runs on the shard, so it must not read even an index partition.
TEST(RocksStore, CachedLookupsReadNoFile) {
  RocksConfig config = StoreSite::small_buffers();
  config.store_write_buffer_bytes = 8 << 20;
  config.block_cache_bytes = 1;
  StoreSite site(std::string(kStorage), config);
  const auto store = site.open();
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(put(*store, fmt::format("{}", i), "value", i).ok());
  ASSERT_TRUE(store->flush().ok());
  const HashedKey keys[] = {as_bytes("50")};
  StoredValues found(1);
  rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  rocksdb::PerfContext& counts = *rocksdb::get_perf_context();
  counts.Reset();
  EXPECT_EQ(store->get_cached(keys, found).size(), 1U);
  EXPECT_EQ(counts.block_read_count, 0U);
  EXPECT_TRUE(testing::read(*store, keys)[0].has_value());
  EXPECT_GT(counts.block_read_count, 0U);
}

// The options of the server reach RocksDB.
TEST(RocksConfig, ComesFromOptions) {
  const RocksConfig by_default = RocksConfig::from(Options(), 3);
  EXPECT_EQ(by_default.threads, 3);
  EXPECT_EQ(by_default.store_write_buffer_bytes, 64U << 20);
  EXPECT_EQ(by_default.bytes_per_second, INT64_MAX);
  const OptionSetting settings[] = {{"kv.rocksdb.writebuffer.size", "16mb", ""},
                                    {"kv.rocksdb.use-bloom-filter", "false", ""},
                                    {"kv.rocksdb.shared-rate-limiter.bytes-per-sec", "50mb", ""},
                                    {"strom.kv.threads", "7", ""}};
  const RocksConfig set = RocksConfig::from(Options::from_settings(settings).value(), 3);
  EXPECT_EQ(set.threads, 7);
  EXPECT_EQ(set.store_write_buffer_bytes, 16U << 20);
  EXPECT_EQ(set.bytes_per_second, 50 << 20);
  EXPECT_EQ(set.bloom_bits_per_key, 0);
}

}  // namespace
}  // namespace strom::kv
