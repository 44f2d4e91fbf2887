// The cache must never contradict the store: it knows the newest value or says that it does not know.
#include "kv/row_cache.h"

#include <map>
#include <random>
#include <string>

#include <gtest/gtest.h>

namespace strom::kv {
namespace {

using Rows = std::map<std::string, std::string>;

std::optional<std::string> in_store(const Rows& rows, const std::string& key) {
  const auto found = rows.find(key);
  return found == rows.end() ? std::nullopt : std::optional(found->second);
}

std::optional<ByteView> view(const std::optional<std::string>& text) {
  return text ? std::optional(as_bytes(*text)) : std::nullopt;
}

// A store, what the cache has of it, and a read of it that takes its time.
struct CachedStore {
  CachedStore(RowCache& cache, bool empty) : known(cache, empty) {}

  void change(const std::string& key, const std::optional<std::string>& value) {
    if (value) {
      rows[key] = *value;
    } else {
      rows.erase(key);
    }
    const StoreChange change{as_bytes(key), view(value)};
    known.apply({&change, 1});
  }
  void begin_read(const std::string& key) {
    read_key = key;
    read_value = in_store(rows, key);
    read_since = known.now();
  }
  void end_read() {
    if (read_key) known.add(as_bytes(*read_key), view(read_value), read_since);
    read_key.reset();
  }
  // Whether the cache knows the key; what it knows is right.
  bool check(const std::string& key) {
    const HashedKey wanted = as_bytes(key);
    StoredValues found(1);
    if (!known.read({&wanted, 1}, found).empty()) return false;
    const auto expected = in_store(rows, key);
    EXPECT_EQ(found[0].has_value(), expected.has_value()) << key;
    if (found[0] && expected) EXPECT_EQ(to_string(found[0]->view()), *expected) << key;
    return true;
  }

  Rows rows;
  CachedRows known;
  std::optional<std::string> read_key, read_value;
  int64_t read_since = 0;
};

// Random changes and reads of two states, in a cache that holds all, half, or hardly any of their rows.
TEST(RowCache, IsNeverWrong) {
  for (const size_t bytes : {100'000, 15'000, 6'000}) {
    std::mt19937 random(7);
    RowCache cache(bytes);
    CachedStore stores[] = {{cache, true}, {cache, false}};
    size_t found = 0;
    for (int step = 0; step < 50'000; ++step) {
      CachedStore& store = stores[random() % 2];
      const std::string key = "key" + std::to_string(random() % 100);
      switch (random() % 6) {
        case 0:
          store.change(key, std::nullopt);
          break;
        case 1:
        case 2:
          store.change(key, std::string(random() % 80, static_cast<char>('a' + random() % 26)));
          break;
        case 3:
          store.end_read();
          if (!store.check(key)) store.begin_read(key);
          break;
        default:
          found += store.check(key) ? 1 : 0;
      }
      ASSERT_LE(cache.bytes(), bytes);
    }
    EXPECT_GT(found, 0U) << "with " << bytes << " bytes";
  }
}

// One busy cache gets most of the memory, and gives half of it back, while idle, once another is busy.
TEST(RowCache, ShardsBorrowFromEachOther) {
  constexpr size_t kTotal = 1 << 20;
  const auto pool = std::make_shared<RowCachePool>(kTotal, 32);
  RowCache first(pool), second(pool);
  CachedStore stores[] = {{first, false}, {second, false}};
  const auto fill = [&](CachedStore& store) {
    for (int key = 0; key < 10'000; ++key) {
      store.change(std::to_string(key), std::string(200, 'v'));
      if (key % 500 == 0) first.rebalance();
      ASSERT_LE(first.bytes() + second.bytes(), kTotal - 30 * pool->minimum());
    }
  };
  fill(stores[0]);
  EXPECT_GT(first.bytes(), kTotal * 7 / 10);
  fill(stores[1]);
  EXPECT_GT(first.bytes(), kTotal / 3);
  EXPECT_GT(second.bytes(), kTotal / 3);
  for (CachedStore& store : stores) {
    int known = 0;
    for (int key = 9000; key < 10'000; ++key) known += store.check(std::to_string(key)) ? 1 : 0;
    EXPECT_EQ(known, 1000);
  }
}

// A state that began empty and fits is known as a whole: also which keys it does not have.
TEST(RowCache, KnowsASmallStateAsAWhole) {
  RowCache cache(100'000);
  CachedStore store(cache, true);
  EXPECT_TRUE(store.check("a"));
  store.change("a", "1");
  store.change("b", "2");
  store.change("b", std::nullopt);
  EXPECT_TRUE(store.check("a"));
  EXPECT_TRUE(store.check("b"));
  EXPECT_TRUE(store.check("c"));

  CachedStore other(cache, false);
  EXPECT_FALSE(other.check("a")) << "rows of another state";
}

// Of a large one it still knows most of the keys that are not there.
TEST(RowCache, KnowsKeysWhoseRowsAreGone) {
  constexpr int kRows = 20'000;
  RowCache cache(1 << 20);
  CachedStore store(cache, true);
  const auto key = [](int i) { return "key" + std::to_string(i); };
  for (int i = 0; i < kRows; ++i) store.change(key(i), std::string(100, 'x'));
  EXPECT_LE(cache.bytes(), size_t{1} << 20);
  int known = 0;
  for (int i = 0; i < kRows; ++i) known += store.check(key(i)) ? 1 : 0;
  EXPECT_LT(known, kRows / 2) << "the cache has them all";
  known = 0;
  for (int i = kRows; i < 2 * kRows; ++i) known += store.check(key(i)) ? 1 : 0;
  EXPECT_GT(known, kRows / 100 * 95);

  // One that is removed is known for good.
  store.change(key(0), std::nullopt);
  EXPECT_TRUE(store.check(key(0)));
}

// What was read before a change and comes after it is old.
TEST(RowCache, LeavesOutWhatAReadFoundBeforeAChange) {
  RowCache cache(6'000);
  CachedStore store(cache, false);
  store.change("a", "old");
  store.begin_read("a");
  store.change("a", "new");
  // The change has to go, since there is no memory for it.
  for (int i = 0; i < 50; ++i) store.change("key" + std::to_string(i), std::string(50, 'x'));
  EXPECT_FALSE(store.check("a"));
  store.end_read();
  EXPECT_FALSE(store.check("a"));
  store.begin_read("a");
  store.end_read();
  EXPECT_TRUE(store.check("a"));
}

// Rows of a state that is closed make room for others, and rows that are used stay longer than others.
TEST(RowCache, KeepsWhatIsUsed) {
  RowCache cache(10'000);
  {
    CachedStore closed(cache, true);
    for (int i = 0; i < 200; ++i) closed.change("key" + std::to_string(i), "value");
  }
  CachedStore store(cache, false);
  store.change("used", "value");
  for (int i = 0; i < 1'000; ++i) {
    EXPECT_TRUE(store.check("used")) << i;
    store.change("key" + std::to_string(i), "value");
  }
  EXPECT_FALSE(store.check("key1"));
}

}  // namespace
}  // namespace strom::kv
