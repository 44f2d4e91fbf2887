// Keys that arrive in the wrong bucket are counted, and rejected if the table says so.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/tablet_testing.h"

namespace strom::kv {
namespace {

using format::Value;
using testing::PutRow;
using testing::TabletSite;

constexpr int32_t kRoutedBuckets = 3;

testing::TableSpec routed_table(std::vector<std::string> bucket_keys, const char* lake) {
  testing::TableSpec spec{.schema = model::SchemaBuilder()
                                        .column("name", model::DataType::string())
                                        .column("id", model::DataType::integer())
                                        .primary_key({"name", "id"})
                                        .build()
                                        .value(),
                          .bucket_keys = std::move(bucket_keys)};
  spec.properties.set(model::kKvFormatVersionKey, "2");
  if (lake != nullptr) spec.properties.set(model::kLakeFormatKey, lake);
  return spec;
}

PutRow routed_row(int32_t id, bool removed = false) { return {{{Value("n"), Value(id)}}, removed}; }

// As a client computes it.
model::BucketId client_bucket(const Table& table, const PutRow& row) {
  const model::TableInfo& info = *table.info();
  const auto encoding = format::bucket_key_encoding(info.options.lake_format);
  const auto keys = format::KeyEncoder::make(encoding, info.schema.row_type(), info.bucket_keys).value();
  return format::bucket_of(encoding, keys.encode(row.row).value(), kRoutedBuckets).value();
}

TEST(KeyRouter, CountsUpsertsAndDeletesOfOtherBuckets) {
  for (const auto& spec :
       {routed_table({}, nullptr), routed_table({"id"}, nullptr), routed_table({}, "paimon"),
        routed_table({"id"}, "paimon"), routed_table({"id"}, "iceberg")}) {
    TabletSite site(spec);
    std::vector<PutRow> rows;
    int64_t expected = 0;
    for (int32_t id = 0; id < 60; ++id) {
      rows.push_back(routed_row(id * 997, id % 2 == 0));
      expected += client_bucket(*site.table, rows.back()) != model::BucketId(1) ? 1 : 0;
    }
    int64_t counted = 0;
    ASSERT_TRUE(
        site.put({.records = site.batch(rows), .routing = {model::BucketId(1), kRoutedBuckets, &counted}})
            .ok());
    EXPECT_EQ(counted, expected);
    EXPECT_EQ(site.rows().size(), 30U);
  }
}

TEST(KeyRouter, RejectsTheWholePutButLetsMisroutedRowsBeDeleted) {
  testing::TableSpec spec = routed_table({}, nullptr);
  spec.properties.set(model::kKvRejectMisroutedKeysKey, "true");
  TabletSite site(spec);
  const KeyRouting routing{client_bucket(*site.table, routed_row(0)), kRoutedBuckets};
  int32_t stray = 1;
  while (client_bucket(*site.table, routed_row(stray)) == routing.bucket) ++stray;
  const auto put = [&](const std::vector<PutRow>& rows) {
    return site.put({.records = site.batch(rows), .routing = routing});
  };
  const auto refused = put({routed_row(0), routed_row(stray)});
  ASSERT_EQ(refused.code(), ErrorCode::kUnknownServerError);
  EXPECT_THAT(refused.error().message, ::testing::HasSubstr("misrouted key"));
  EXPECT_FALSE(put({routed_row(stray, true)}).ok());
  EXPECT_FALSE(site.run(site.tablet->lookup_or_insert({site.key(routed_row(stray).row)}, routing)).ok());
  EXPECT_EQ(site.changelog(), "");

  ASSERT_TRUE(site.put({routed_row(stray)}).ok());  // unchecked, as before the option was set
  EXPECT_TRUE(put({routed_row(0), routed_row(stray, true)}).ok());
  EXPECT_EQ(site.rows().size(), 1U);
}

}  // namespace
}  // namespace strom::kv
