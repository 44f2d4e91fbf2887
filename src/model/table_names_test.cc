#include "model/table_names.h"

#include <gtest/gtest.h>

#include "model/table_bucket.h"

namespace strom::model {
namespace {

std::string with_names_of_table_7(std::string message) {
  const PartitionNames partitions = [](PartitionId id) {
    return id == PartitionId(5) ? std::optional<std::string>("eu") : std::nullopt;
  };
  return with_table_name({ErrorCode::kStorage, std::move(message)}, TableId(7), {"db", "t"}, partitions)
      .message;
}

TEST(TableNames, ReplaceTheIdsThatBucketsPrint) {
  const TableBucket plain{TableId(7), std::nullopt, BucketId(12)};
  const TableBucket known{TableId(7), PartitionId(5), BucketId(2)};
  const TableBucket unknown{TableId(7), PartitionId(55), BucketId(2)};
  EXPECT_EQ(with_names_of_table_7(fmt::format("bucket {}: the log of bucket {}", plain, known)),
            "bucket 12 of db.t: the log of bucket 2 of db.t(p=eu)");
  EXPECT_EQ(with_names_of_table_7(fmt::format("bucket {}", unknown)), "bucket 2 of a partition of db.t");
  EXPECT_EQ(with_names_of_table_7(fmt::format("the table of bucket {} was", known)), "table db.t was");
  EXPECT_EQ(with_names_of_table_7(fmt::format("the partition of bucket {}", known)), "partition db.t(p=eu)");
  EXPECT_EQ(with_names_of_table_7("table ID 7 not found"), "table db.t not found");
}

TEST(TableNames, LeaveOtherTextAlone) {
  for (const char* text : {"", "bucket ", "bucket 7", "bucket 7 of db.t", "bucket 77/b1", "bucket 7/p5",
                           "bucket 7/b", "table ID 71", "bucket 7/b99999999999999999999", "/data/7/b1"})
    EXPECT_EQ(with_names_of_table_7(text), text);
}

}  // namespace
}  // namespace strom::model
