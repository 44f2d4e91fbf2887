// Seeded properties of TableRebase, on tables whose roots and names look like parts of each other's paths.
#include "server/backup/rebase.h"

#include <random>

#include <gtest/gtest.h>

#include "model/assignment.h"
#include "model/kv_snapshot.h"
#include "model/kv_snapshot_node.h"
#include "model/lake_table_node.h"
#include "model/node_paths.h"
#include "model/remote_log.h"
#include "model/remote_log_paths.h"
#include "model/remote_paths.h"
#include "server/backup/restore.h"

namespace strom::server::backup {
namespace {

struct TablePlace {
  model::TablePath path;
  model::TableId id;
  int64_t first_partition = 0;
  std::string root;
  std::string lake_root;
};

struct StoredTable {
  Nodes nodes;
  Documents documents;
};

TablePlace some_place(std::mt19937& random) {
  const auto pick = [&](std::vector<std::string> values) { return values[random() % values.size()]; };
  const auto name = [&] { return pick({"log", "kv", "lake", "t", "t-1", "a-p1", "snapshots"}); };
  const auto root = [&] { return pick({"/a", "/a/log", "file:///b", "s3://c/kv/log/t-1", "s3://log"}); };
  return {{name(), name()},
          model::TableId(static_cast<int64_t>(random() % 12)),
          static_cast<int64_t>(random() % 12),
          root(),
          root()};
}

// Writes what a cluster stores for one bucket, with the product's own path functions.
void store_bucket(const TablePlace& place, const model::PhysicalTablePath& path,
                  const model::TableBucket& bucket, std::mt19937& random, StoredTable& table) {
  namespace paths = model::remote_paths;
  const model::Offset end(static_cast<int64_t>(1 + random() % 1000));
  table.nodes[model::node_paths::leader_and_isr(bucket)] = model::LeaderAndIsr{}.to_json();
  model::RemoteLogManifest manifest{.path = path, .bucket = bucket, .copied_end = end};
  manifest.segments.push_back({"s", model::Offset(0), end, model::Offset(0), end, model::Timestamp(1), 9});
  const std::string uri =
      fmt::format("{}/{}/metadata/m.manifest", place.root, paths::log_bucket_dir(path, bucket));
  table.documents[uri] = manifest.to_json();
  table.nodes[model::node_paths::remote_logs(bucket)] = model::RemoteLogNode{uri, end}.to_json();
  const std::string directory = fmt::format("{}/{}", place.root, paths::kv_dir(path, bucket));
  for (auto id = static_cast<int64_t>(random() % 3); id > 0; --id) {
    model::KvSnapshot snapshot;
    snapshot.bucket = bucket;
    snapshot.id = id;
    snapshot.log_offset = end;
    snapshot.location = fmt::format("{}/{}", directory, paths::snapshot_dir(id));
    snapshot.shared = {{directory + "/shared/x", 5, "000001.sst", 7}};
    snapshot.exclusive = {{snapshot.location + "/y", 6, "CURRENT", 8}};
    table.documents[snapshot.document()] = snapshot.to_checksummed_json();
    table.nodes[model::node_paths::snapshot(bucket, id)] =
        model::KvSnapshotNode{id, end, snapshot.document()}.to_json();
  }
}

// The content depends only on the seed, and the paths and IDs only on the place.
StoredTable store_table(const TablePlace& place, uint32_t seed) {
  namespace node_paths = model::node_paths;
  std::mt19937 random(seed);
  StoredTable table;
  const auto partitions = static_cast<int64_t>(random() % 3);
  model::TableRegistration registration{
      .table_id = place.id, .bucket_count = 2, .remote_data_dir = place.root};
  if (partitions > 0) registration.partition_keys = {"v"};
  table.nodes[node_paths::table(place.path)] = registration.to_json();
  table.nodes[node_paths::schema(place.path, model::SchemaId(1))] = "schema";
  const model::BucketAssignments buckets{{model::BucketId(0), {model::ServerId(1)}},
                                         {model::BucketId(1), {model::ServerId(2)}}};
  model::LakeOffsetsFile offsets{place.id, {}};
  for (int64_t i = 0; i < std::max<int64_t>(partitions, 1); ++i) {
    model::PhysicalTablePath path{place.path, std::nullopt};
    std::optional<model::PartitionId> partition;
    if (partitions > 0) {
      path.partition = fmt::format("x-p{}", i);
      partition = model::PartitionId(place.first_partition + i);
      table.nodes[node_paths::partition(place.path, *path.partition)] =
          model::PartitionRegistration{place.id, *partition, place.root}.to_json();
      table.nodes[node_paths::partition_assignment(*partition)] =
          model::PartitionAssignment{place.id, buckets}.to_json();
    } else {
      table.nodes[node_paths::table_assignment(place.id)] = model::TableAssignment{buckets}.to_json();
    }
    for (const auto& [id, replicas] : buckets) {
      store_bucket(place, path, {place.id, partition, id}, random, table);
      offsets.offsets[{place.id, partition, id}] = model::Offset(static_cast<int64_t>(random() % 100));
    }
  }
  const std::string file = fmt::format("{}/{}/metadata/o.offsets", place.lake_root,
                                       model::remote_paths::lake_table_dir(place.path, place.id));
  table.documents[file] = offsets.to_json().value();
  table.nodes[node_paths::lake_table(place.id)] = model::LakeTableNode{{{4, file, file}}}.to_json();
  return table;
}

TableRebase rebase_between(const StoredTable& table, const TablePlace& from, const TablePlace& to) {
  TableRebase::Target target{.path = to.path, .id = to.id, .root = to.root, .lake_root = to.lake_root};
  const Partitions partitions = partitions_in(table.nodes, from.path).value();
  for (const auto& [name, partition] : partitions) {
    const int64_t id = partition.partition_id.value - from.first_partition + to.first_partition;
    target.partitions[partition.partition_id] = {model::PartitionId(id), to.root};
  }
  return TableRebase::make(table.nodes, from.path, std::move(target)).value();
}

TEST(TableRebase, GivesWhatTheTableWouldHaveStoredInItsNewPlace) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const TablePlace from = some_place(random);
    const TablePlace to = seed % 10 == 0 ? from : some_place(random);
    const StoredTable old = store_table(from, seed);
    const StoredTable expected = store_table(to, seed);
    const TableRebase rebase = rebase_between(old, from, to);
    EXPECT_EQ(rebase.nodes(old.nodes).value(), expected.nodes);
    Documents documents;
    for (const auto& [uri, content] : old.documents) {
      ASSERT_TRUE(TableRebase::is_document(uri));
      documents[rebase.file(uri).value()] = rebase.document(uri, content).value();
      EXPECT_FALSE(rebase.document(uri, content.substr(0, random() % content.size())).ok());
    }
    EXPECT_EQ(documents, expected.documents);
  }
}

TEST(TableRebase, RefusesTheFilesOfOtherTablesAndPartitions) {
  const TablePlace place{{"d", "t"}, model::TableId(1), 5, "/a", "/a"};
  const TableRebase rebase = rebase_between(store_table(place, 0), place, place);
  EXPECT_EQ(rebase.file("log/d/t-1/0/s/0.log").value(), "/a/log/d/t-1/0/s/0.log");
  for (const char* other :
       {"/a/log/d/t-12/0/s/0.log", "/a/log/e/t-1/0/s/0.log", "/a/blog/d/t-1/0/s/0.log",
        "/a/kv/d/t-1/x-p99/0/shared/x", "/a/kv/d/t-1/0/../../../../../x", "/a/lake/d/t-1/..", ""}) {
    EXPECT_EQ(rebase.file(other).code(), ErrorCode::kCorruptRecord) << other;
  }
  const model::TableBucket dropped{place.id, model::PartitionId(99), model::BucketId(0)};
  EXPECT_TRUE(rebase.offsets({{dropped, model::Offset(1)}}).empty());
}

}  // namespace
}  // namespace strom::server::backup
