#include "model/garbage.h"

#include <gtest/gtest.h>

namespace strom::model {
namespace {

// Numbers of buckets: leases and producers have the same documents, with other names in them.
TEST(BucketNumbers, Documents) {
  const std::string lease =
      R"({"version":1,"expiration_time":9,"tables":[{"table_id":1,"lease_metadata_path":"/r/a.metadata"}]})";
  EXPECT_EQ(NumbersNode::parse_json(NumbersKind::kLease, lease)->to_json(NumbersKind::kLease), lease);
  const std::string producer =
      R"({"version":1,"expiration_time":9,"tables":[{"table_id":1,"offsets_path":"/r/a.offsets"}]})";
  EXPECT_EQ(NumbersNode::parse_json(NumbersKind::kProducer, producer)->to_json(NumbersKind::kProducer),
            producer);

  const TableId table(7);
  const auto bucket = [&](int32_t id) { return TableBucket{table, std::nullopt, BucketId(id)}; };
  const auto of_partition = [&](int64_t partition, int32_t id) {
    return TableBucket{table, PartitionId(partition), BucketId(id)};
  };
  const std::vector<std::pair<BucketNumbers, std::string>> documents = {
      {{{bucket(0), 100}, {bucket(2), 250}}, R"({"version":1,"table_id":7,"bucket_snapshots":[100,-1,250]})"},
      {{{of_partition(3, 1), 10}, {of_partition(4, 0), 20}},
       R"({"version":1,"table_id":7,"partition_snapshots":[{"partition_id":3,"bucket_snapshots":[-1,10]},)"
       R"({"partition_id":4,"bucket_snapshots":[20]}]})"},
      {{}, R"({"version":1,"table_id":7})"}};
  for (const auto& [numbers, json] : documents) {
    EXPECT_EQ(numbers_to_json(NumbersKind::kLease, table, numbers).value(), json);
    EXPECT_EQ(parse_numbers(NumbersKind::kLease, json).value(), numbers);
  }
  EXPECT_EQ(numbers_to_json(NumbersKind::kProducer, table, {{of_partition(3, 0), 1}}).value(),
            R"({"version":1,"table_id":7,"partition_offsets":[{"partition_id":3,"bucket_offsets":[1]}]})");
}

// What a client names must not make a document that is far larger than its request.
TEST(BucketNumbers, SparseOnesAreRefused) {
  const TableId table(7);
  const TableBucket high{table, std::nullopt, BucketId(INT32_MAX)};
  EXPECT_FALSE(numbers_to_json(NumbersKind::kProducer, table, {{high, 1}}).ok());
  BucketNumbers many;
  for (int64_t partition = 0; partition < 60; ++partition)
    many[{table, PartitionId(partition), BucketId(99'999)}] = 1;
  EXPECT_FALSE(numbers_to_json(NumbersKind::kProducer, table, many).ok());
  EXPECT_FALSE(
      numbers_to_json(NumbersKind::kProducer, table,
                      {{{table, std::nullopt, BucketId(0)}, 1}, {{table, PartitionId(1), BucketId(0)}, 1}})
          .ok());
  EXPECT_FALSE(
      numbers_to_json(NumbersKind::kProducer, table, {{{table, std::nullopt, BucketId(-1)}, 1}}).ok());
}

// Garbage of each kind has a name of its own and survives being written.
TEST(Garbage, Documents) {
  const TableBucket bucket{TableId(7), PartitionId(3), BucketId(1)};
  const std::vector<std::pair<std::string, Garbage>> all = {
      {"snapshot-7-p3-b1-12", SnapshotGarbage{bucket, 12, "/m"}},
      {"snapshot-7-b1-12", SnapshotGarbage{{TableId(7), std::nullopt, BucketId(1)}, 12, "/m"}},
      {"snapshot-7-p3-b1-13", SnapshotGarbage{bucket, 13, "/m", Timestamp(5)}},
      {"table-7", TableGarbage{TableId(7), std::nullopt, {"/d", "/e"}}},
      {"partition-3", TableGarbage{TableId(7), PartitionId(3), {"/d"}}},
      {"lease-a b", NumbersGarbage{NumbersKind::kLease, "a b"}},
      {"producer-x", NumbersGarbage{NumbersKind::kProducer, "x"}}};
  for (const auto& [name, garbage] : all) {
    EXPECT_EQ(garbage_name(garbage), name);
    EXPECT_EQ(parse_garbage(garbage_to_json(garbage)).value(), garbage);
  }
  EXPECT_FALSE(parse_garbage(R"({"version":1,"kind":"other"})").ok());
  EXPECT_FALSE(parse_garbage(R"({"version":1,"kind":"table","table_id":1})").ok());
}

}  // namespace
}  // namespace strom::model
