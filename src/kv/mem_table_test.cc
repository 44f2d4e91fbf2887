#include "kv/mem_table.h"

#include <map>
#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/pre_write_buffer.h"

namespace strom::kv {
namespace {

using Rows = std::map<std::string, std::optional<std::string>>;

class MemTableTest : public ::testing::Test {
 protected:
  SharedCount count_ = std::make_shared<std::atomic<size_t>>();
  MemTable table_{count_};
  Rows expected_;

  // In one put, whose memory is gone but for what the table keeps.
  void put(const std::vector<std::pair<std::string, std::optional<std::string>>>& changes) {
    ChangeCopier copier;
    for (const auto& [key, value] : changes) {
      if (value) {
        copier.put(as_bytes(key), as_bytes(*value));
      } else {
        copier.remove(as_bytes(key));
      }
      expected_[key] = value;
    }
    table_.add(std::move(copier).finish({}));
  }

  static Rows rest(RunsCursor& cursor) {
    Rows rows;
    std::string last;
    for (; cursor.at() != nullptr; cursor.next()) {
      const std::string key = to_string(cursor.at()->key());
      EXPECT_TRUE(rows.empty() || last < key) << "the order of " << last << " and " << key;
      last = key;
      const auto value = cursor.at()->value();
      rows[key] = value ? std::optional(to_string(*value)) : std::nullopt;
    }
    return rows;
  }
  Rows all() const {
    RunsCursor cursor(table_.runs());
    return rest(cursor);
  }
};

// Keys are ordered by their bytes, unsigned, a shorter one before one that goes on, also with zeros; most
// comparisons see their first eight bytes only.
TEST_F(MemTableTest, OrdersKeysByTheirBytes) {
  const std::string zeros(12, '\0');
  const std::vector<std::string> keys = {"",
                                         zeros.substr(0, 1),
                                         zeros.substr(0, 8),
                                         zeros.substr(0, 9),
                                         zeros,
                                         "12345678",
                                         "123456780",
                                         "123456789",
                                         "1234567890",
                                         "1234567A",
                                         "a",
                                         "a" + zeros.substr(0, 1),
                                         "\x7f",
                                         "\x80",
                                         "\xff\xff\xff\xff\xff\xff\xff\xff"};
  std::vector<std::pair<std::string, std::optional<std::string>>> changes;
  for (size_t i = 0; i < keys.size(); ++i) changes.emplace_back(keys[i * 7 % keys.size()], "value");
  put(changes);
  for (const std::string& key : keys) put({{key, "again " + key}});
  RunsCursor cursor(table_.runs());
  for (const std::string& key : keys) {
    ASSERT_NE(cursor.at(), nullptr);
    EXPECT_EQ(as_text(cursor.at()->key()), key);
    EXPECT_EQ(as_text(*cursor.at()->value()), "again " + key);
    cursor.next();
  }
  EXPECT_EQ(cursor.at(), nullptr);
}

// Of changes of one key the last one counts, within a put and between puts; a removal hides what was there.
TEST_F(MemTableTest, KeepsTheNewestChange) {
  put({{"a", "1"}, {"b", "1"}, {"a", "2"}, {"c", "1"}});
  put({{"b", std::nullopt}, {"c", std::nullopt}, {"c", "3"}, {"d", std::nullopt}});
  EXPECT_EQ(all(), (Rows{{"a", "2"}, {"b", std::nullopt}, {"c", "3"}, {"d", std::nullopt}}));
  EXPECT_EQ(as_text(*table_.find(as_bytes("c"))->value()), "3");
  EXPECT_EQ(table_.find(as_bytes("b"))->value(), std::nullopt);
  EXPECT_EQ(table_.find(as_bytes("e")), nullptr);
}

// Puts of all sizes against a map: whole, from any key on, and key by key. What a cursor was given stays.
TEST_F(MemTableTest, HoldsWhatWasPut) {
  std::mt19937 random(20);
  const auto below = [&](size_t limit) { return random() % limit; };
  const auto key = [&] { return std::string(below(12), 'k') + std::to_string(below(3000)); };
  for (int round = 0; round < 300; ++round) {
    RunsCursor before(table_.runs());
    const Rows had = round % 50 == 0 ? expected_ : Rows();
    std::vector<std::pair<std::string, std::optional<std::string>>> changes(1 +
                                                                            below(round % 10 == 0 ? 700 : 3));
    for (auto& [changed, value] : changes) {
      changed = key();
      if (below(4) > 0) value = std::string(below(100), 'v') + std::to_string(round);
    }
    put(changes);
    if (round % 50 == 0) EXPECT_EQ(rest(before), had);
  }
  EXPECT_EQ(all(), expected_);
  for (int i = 0; i < 200; ++i) {
    const std::string from = key();
    RunsCursor cursor(table_.runs());
    cursor.seek(as_bytes(from));
    EXPECT_EQ(rest(cursor), Rows(expected_.lower_bound(from), expected_.end())) << from;
    const PlacedChange* found = table_.find(as_bytes(from));
    const auto known = expected_.find(from);
    ASSERT_EQ(found != nullptr, known != expected_.end()) << from;
    if (found != nullptr) EXPECT_EQ(found->value().has_value(), known->second.has_value());
  }
}

// Single rows need little more than their bytes, and few runs, which reads go through one by one. What
// nobody has any more is not counted.
TEST_F(MemTableTest, KeepsManySmallPutsTogether) {
  constexpr size_t kPuts = 20'000;
  for (size_t i = 0; i < kPuts; ++i) put({{fmt::format("{:08}", i * 7919 % kPuts), std::string(92, 'v')}});
  EXPECT_LT(table_.runs().size(), 20U);
  EXPECT_LT(table_.bytes(), kPuts * 150);
  EXPECT_EQ(*count_, table_.bytes());
  Runs held = table_.runs();
  table_ = MemTable(count_);
  EXPECT_GT(*count_, kPuts * 100);
  held.clear();
  EXPECT_EQ(*count_, 0U);
}

}  // namespace
}  // namespace strom::kv
