#include "model/node_table.h"

#include <gtest/gtest.h>

#include "model/dropped_table.h"
#include "model/node_paths.h"
#include "model/stored_view.h"

namespace strom::model {
namespace {

TEST(NodeTable, ListsEveryPathAndNothingBelowIt) {
  const TablePath table{"db", "t"};
  const TableBucket bucket{TableId(1), PartitionId(2), BucketId(3)};
  for (const std::string& path :
       {node_paths::schema(table, SchemaId(1)), node_paths::partition(table, "p"), node_paths::view(table),
        node_paths::auto_increment_counter(table, 0), node_paths::coordinator_id("c"),
        node_paths::tablet_server(ServerId(1)), node_paths::lake_table(TableId(1)),
        node_paths::leader_and_isr(bucket), node_paths::snapshot(bucket, 4),
        node_paths::snapshot_id_counter(bucket), node_paths::remote_logs(bucket), node_paths::garbage("g"),
        node_paths::acl("TABLE", "db.t"), node_paths::producer("p"), node_paths::kv_snapshot_lease("l"),
        node_paths::dropped_table(TableId(1)) + "/schemas/1"}) {
    EXPECT_TRUE(is_listed_node(path)) << path;
    EXPECT_TRUE(is_listed_node(path.substr(0, path.rfind('/')))) << path;
    EXPECT_FALSE(is_listed_node(path + "/new")) << path;
  }
  for (const std::string& parent :
       {std::string(), std::string("/strom"), std::string("/strom/ingest"), node_paths::database("db"),
        node_paths::table(table), node_paths::table_assignment(TableId(1)), node_paths::bucket(bucket)})
    EXPECT_FALSE(is_listed_node(parent + "/new")) << parent;
}

// A restore treats a subtree as one, and a drop moves one level of nodes.
TEST(NodeTable, HasOnlyFatesThatCanBeCarriedOut) {
  for (const NodeKind& kind : node_kinds()) {
    EXPECT_TRUE(kind.drop != InDrop::kMoved || kind.levels == 1) << kind.path;
    for (const NodeKind& outer : node_kinds()) {
      EXPECT_TRUE(&outer == &kind || outer.path != kind.path) << kind.path;
      if (!kind.path.starts_with(std::string(outer.path) + "/")) continue;
      EXPECT_EQ(kind.restore, outer.restore) << kind.path;
      EXPECT_TRUE(outer.drop == InDrop::kUnrelated || kind.drop != InDrop::kUnrelated) << kind.path;
    }
  }
}

}  // namespace
}  // namespace strom::model
