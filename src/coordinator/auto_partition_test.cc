#include "coordinator/auto_partition.h"

#include <gtest/gtest.h>

namespace strom::coordinator {
namespace {

// 2024-03-01T10:00:00Z
constexpr Timestamp kNow(1709287200000);
constexpr int32_t kMaxPartitions = 1000;

TableState day_table(std::vector<std::string> keys, model::Properties more,
                     std::vector<std::string> partitions) {
  model::SchemaBuilder schema;
  schema.column("v", model::DataType::integer());
  for (const std::string& key : keys) schema.column(key, model::DataType::string());
  TableState table{{"d", "t"}, {}, model::SchemaId(1), schema.build().value(), {}, {}};
  table.registration.table_id = TableId(1);
  table.registration.partition_keys = keys;
  table.registration.properties = {{"table.replication.factor", "1"},
                                   {"table.auto-partition.enabled", "true"},
                                   {"table.auto-partition.time-unit", "DAY"},
                                   {"table.auto-partition.time-zone", "UTC"}};
  for (const auto& [key, value] : more) table.registration.properties.set(key, value);
  for (const std::string& name : partitions) table.partitions[name].name = name;
  return table;
}

std::vector<std::string> described(const std::vector<Event>& events) {
  std::vector<std::string> texts;
  for (const Event& event : events) {
    if (auto* create = std::get_if<CreatePartition>(&event))
      texts.push_back("create " + create->spec.to_string());
    if (auto* drop = std::get_if<DropPartition>(&event)) texts.push_back("drop " + drop->spec.to_string());
  }
  return texts;
}

using Texts = std::vector<std::string>;

// Today and the days after it are made ahead, those that exist are left alone.
TEST(AutoPartition, MakesPartitionsAhead) {
  auto table = day_table({"dt"}, {{"table.auto-partition.num-precreate", "3"}}, {"20240302"});
  EXPECT_EQ(described(auto_partition_events(table, kNow, kMaxPartitions)),
            (Texts{"create {dt=20240301}", "create {dt=20240303}"}));
}

TEST(AutoPartition, LeavesTheTargetOfAMirrorAlone) {
  auto table = day_table({"dt"}, {{"table.mirror", "move/0123456789abcdef"}}, {"20200101"});
  EXPECT_EQ(described(auto_partition_events(table, kNow, kMaxPartitions)), Texts());
}

// Days before the oldest that retention keeps are dropped, at the first look after midnight of the table's
// zone (D-107).
TEST(AutoPartition, DropsWhatIsPastRetention) {
  model::Properties options{{"table.auto-partition.num-precreate", "0"},
                            {"table.auto-partition.num-retention", "2"}};
  auto table =
      day_table({"dt"}, options, {"20240226", "20240227", "20240228", "20240229", "20240301", "20240401"});
  EXPECT_EQ(described(auto_partition_events(table, kNow, kMaxPartitions)),
            (Texts{"drop {dt=20240226}", "drop {dt=20240227}"}));
  const Timestamp midnight(1709337600000);  // 2024-03-02T00:00:00Z
  EXPECT_EQ(described(auto_partition_events(table, midnight, kMaxPartitions)),
            (Texts{"drop {dt=20240226}", "drop {dt=20240227}", "drop {dt=20240228}"}));
  EXPECT_EQ(auto_partition_events(table, midnight - 1, kMaxPartitions).size(), 2u);
}

// Each unit counts retention and what is made ahead in itself.
TEST(AutoPartition, AllUnits) {
  auto due = [](const std::string& unit, std::vector<std::string> partitions) {
    auto table = day_table({"dt"},
                           {{"table.auto-partition.time-unit", unit},
                            {"table.auto-partition.num-precreate", "2"},
                            {"table.auto-partition.num-retention", "1"}},
                           std::move(partitions));
    return described(auto_partition_events(table, kNow, kMaxPartitions));
  };
  EXPECT_EQ(due("HOUR", {"2024030108", "2024030109", "2024030110"}),
            (Texts{"drop {dt=2024030108}", "create {dt=2024030111}"}));
  EXPECT_EQ(due("MONTH", {"202401", "202402", "202403"}), (Texts{"drop {dt=202401}", "create {dt=202404}"}));
  EXPECT_EQ(due("QUARTER", {"20233", "20234", "20241"}), (Texts{"drop {dt=20233}", "create {dt=20242}"}));
  EXPECT_EQ(due("YEAR", {"2022", "2023", "2024"}), (Texts{"drop {dt=2022}", "create {dt=2025}"}));
}

// A negative retention keeps all; a table that is not auto-partitioned is never touched.
TEST(AutoPartition, LeavesAloneWhatItShould) {
  model::Properties keep{{"table.auto-partition.num-precreate", "0"},
                         {"table.auto-partition.num-retention", "-1"}};
  EXPECT_TRUE(auto_partition_events(day_table({"dt"}, keep, {"20000101"}), kNow, kMaxPartitions).empty());
  model::Properties off{{"table.auto-partition.enabled", "false"}};
  EXPECT_TRUE(auto_partition_events(day_table({"dt"}, off, {"20000101"}), kNow, kMaxPartitions).empty());
}

// With several keys only the time decides what goes, whatever the other values; nothing is made ahead.
TEST(AutoPartition, SeveralKeysAreDroppedByTime) {
  model::Properties options{{"table.auto-partition.key", "dt"},
                            {"table.auto-partition.num-precreate", "2"},
                            {"table.auto-partition.num-retention", "1"}};
  auto table = day_table({"region", "dt"}, options, {"us$20240228", "eu$20240228", "us$20240229"});
  EXPECT_EQ(described(auto_partition_events(table, kNow, kMaxPartitions)),
            (Texts{"drop {region=eu, dt=20240228}", "drop {region=us, dt=20240228}"}));
}

TEST(AutoPartition, StoredPrecreateCountIsCappedAtThePartitionLimit) {
  auto table = day_table({"dt"}, {{"table.auto-partition.num-precreate", "2147483647"}}, {});
  EXPECT_EQ(described(auto_partition_events(table, kNow, 2)),
            (Texts{"create {dt=20240301}", "create {dt=20240302}"}));
}

}  // namespace
}  // namespace strom::coordinator
