// Keys alone lead to the same partitions, buckets and bytes as the rows that they belong to.
#include "client/table_keys.h"

#include <gtest/gtest.h>

namespace strom::client {
namespace {

using format::RowValue;
using format::Value;
using model::DataType;

model::TableInfo table(std::vector<std::string> partition_keys, std::vector<std::string> bucket_keys) {
  model::TableInfo info;
  info.path = {"db", "t"};
  info.schema = model::SchemaBuilder()
                    .column("note", DataType::string())
                    .column("id", DataType::integer())
                    .column("region", DataType::string())
                    .column("owner", DataType::string())
                    .primary_key({"region", "owner", "id"})
                    .build()
                    .value();
  info.partition_keys = std::move(partition_keys);
  info.bucket_keys = std::move(bucket_keys);
  return info;
}

std::string names(const TableKeys& keys) {
  std::string text;
  for (const model::Column& column : keys.columns()) text += column.name + " ";
  return text;
}

const RowValue kRow{{Value("n"), Value(int32_t{7}), Value("eu"), Value("me")}};

TEST(TableKeys, Whole) {
  const auto info = table({"region"}, {"owner", "id"});
  const TableKeys keys = TableKeys::whole(info).value();
  EXPECT_EQ(names(keys), "region owner id ");
  const RowValue key{{Value("eu"), Value("me"), Value(int32_t{7})}};
  EXPECT_EQ(keys.partition(key).value(), "eu");
  const auto router = RowRouter::make(info).value();
  EXPECT_EQ(keys.bucket(key, 97).value(), router.bucket(kRow, 97).value());
  const auto encoder = primary_key_encoder(info, info.schema.row_type()).value();
  EXPECT_EQ(keys.encode(key).value(), encoder.encode(kRow).value());
  EXPECT_EQ(keys.partition({{Value("eu")}}).code(), ErrorCode::kCorruptRecord);
}

TEST(TableKeys, Prefixes) {
  const auto info = table({"region"}, {"owner"});
  const TableKeys keys = TableKeys::prefixes(info).value();
  EXPECT_EQ(names(keys), "region owner ");
  const RowValue prefix{{Value("eu"), Value("me")}};
  EXPECT_EQ(keys.partition(prefix).value(), "eu");
  EXPECT_EQ(keys.bucket(prefix, 97).value(), RowRouter::make(info).value().bucket(kRow, 97).value());
  const Buffer whole = primary_key_encoder(info, info.schema.row_type()).value().encode(kRow).value();
  const Buffer begin = keys.encode(prefix).value();
  EXPECT_EQ(begin, Buffer(whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(begin.size())));
}

TEST(TableKeys, SaysWhyNot) {
  EXPECT_EQ(TableKeys::prefixes(table({}, {"region", "owner", "id"})).code(), ErrorCode::kInvalidTable);
  EXPECT_EQ(TableKeys::prefixes(table({}, {"owner"})).error().message,
            "table db.t does not support prefix lookup: the bucket key must be a prefix of the primary key "
            "[region, owner, id], found [owner]");
  model::TableInfo log;
  EXPECT_EQ(TableKeys::whole(log).code(), ErrorCode::kNonPrimaryKeyTable);
}

}  // namespace
}  // namespace strom::client
