// A digest proves two tables equal exactly if they differ only in keys that were overwritten.
#include "ingest/database/row_digest.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::ingest::database {
namespace {

RowDigest empty_digest() {
  model::SchemaBuilder builder;
  builder.column("v", model::DataType::big_int()).column("id", model::DataType::big_int());
  return RowDigest(builder.primary_key({"id"}).build().value());
}

// The row of this key is missing, extra or different.
void add_difference(RowDigest& digest, int64_t key, uint64_t kind) {
  if (kind % 3 != 0) digest.add(RowTally::Side::kSource, {{int64_t{1}, key}});
  if (kind % 3 != 1) digest.add(RowTally::Side::kTarget, {{int64_t{2}, key}});
}

TEST(RowDigest, ExcusesOnlyOverwrittenKeys) {
  std::mt19937_64 random(1);
  for (int round = 0; round < 60; ++round) {
    RowDigest digest = empty_digest();
    const auto keys = static_cast<int64_t>(1 + random() % 2000);
    const int64_t differing = round % 2 == 0 ? -1 : static_cast<int64_t>(random() % keys);
    for (int64_t key = 0; key < keys; ++key) {
      const bool changes = key != differing && random() % 4 == 0;
      if (changes) digest.overwrite({{format::Value(), key}});
      if (key == differing || (changes && random() % 2 == 0)) {
        add_difference(digest, key, random());
      } else {
        digest.add(RowTally::Side::kSource, {{key % 7, key}});
        digest.add(RowTally::Side::kTarget, {{key % 7, key}});
      }
    }
    EXPECT_EQ(digest.proves_equal(), differing < 0) << round;
  }
}

TEST(RowDigest, ListsAsManyKeysAsItPromises) {
  for (const size_t keys : {RowDigest::kMaxChangedKeys, RowDigest::kMaxChangedKeys + 1}) {
    RowDigest digest = empty_digest();
    for (int64_t key = 0; key < static_cast<int64_t>(keys); ++key) {
      digest.overwrite({{format::Value(), key}});
      add_difference(digest, key, 2);
    }
    EXPECT_EQ(digest.proves_equal(), keys == RowDigest::kMaxChangedKeys);
  }
}

TEST(RowDigest, NoticesSwappedValuesAndRepeatedRows) {
  RowDigest swapped = empty_digest();
  RowDigest repeated = empty_digest();
  for (const int64_t key : {0, 1}) {
    swapped.add(RowTally::Side::kSource, {{key, key}});
    swapped.add(RowTally::Side::kTarget, {{1 - key, key}});
    repeated.add(RowTally::Side::kSource, {{int64_t{0}, int64_t{0}}});
  }
  EXPECT_FALSE(swapped.proves_equal());
  EXPECT_FALSE(repeated.proves_equal());
}

}  // namespace
}  // namespace strom::ingest::database
