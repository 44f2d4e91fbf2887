// Partitions that come and go by the clock, and what dropped tables leave behind: a whole server on a
// simulated machine, whose time the tests move.
#include <gmock/gmock.h>

#include "server/apis_testing.h"

namespace strom::server {
namespace {

using namespace std::chrono_literals;
using rpc::ApiKey;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class Partitions : public ApisTest {
 protected:
  // Between two steps of the time the client says nothing.
  Partitions() : ApisTest({{"netty.connection.max-idle-time", "9999 d"}, {"max.partition.num", "12"}}) {}

  static model::Properties automatic(model::Properties more = {}) {
    model::Properties properties{{"table.auto-partition.enabled", "true"},
                                 {"table.auto-partition.time-unit", "DAY"},
                                 {"table.auto-partition.time-zone", "UTC"}};
    for (const auto& [key, value] : more) properties.set(key, value);
    return properties;
  }
  // The server has done all that it was asked for.
  void settle() { world().run_for(1s); }
  void create(const std::string& name, std::vector<std::string> keys, model::Properties properties) {
    send<ApiKey::kCreateTable>(table(name, std::move(keys), std::move(properties)));
    settle();
  }
  void drop(const std::string& name) {
    auto request = of_table<proto::DropTableRequest>(name);
    request.set_ignore_if_not_exists(false);
    send<ApiKey::kDropTable>(request);
    settle();
  }
  std::vector<std::string> partitions(const std::string& name) {
    std::vector<std::string> names;
    for (const auto& info :
         send<ApiKey::kListPartitionInfos>(of_table<proto::ListPartitionInfosRequest>(name))
             .partitions_info()) {
      std::string values;
      for (const auto& one : info.partition_spec().partition_key_values())
        values += (values.empty() ? "" : "$") + one.value();
      names.push_back(values);
    }
    return names;
  }
  // All nodes and files that there are.
  std::vector<std::string> everything() {
    std::vector<std::string> found;
    add_nodes("/", found);
    add_files(test_->directory() + "/strom", found);
    return found;
  }
  // The time that is left until `hour` o'clock UTC.
  async::Duration until(int hour) {
    constexpr int64_t kDay = 86'400'000;
    const int64_t left = (hour * 3'600'000 - now().value % kDay + kDay) % kDay;
    return std::chrono::milliseconds(left);
  }

 private:
  void add_nodes(const std::string& path, std::vector<std::string>& found) {
    const auto* entry = store_->tree().find(path);
    // A server's inventory has a fixed number of pages, which stay when they are empty.
    if (entry != nullptr && as_text(entry->node.data) == R"({"version":1,"logs":[]})") return;
    found.push_back(path);
    if (entry == nullptr) return;
    for (const std::string& child : std::set<std::string>(entry->children))
      add_nodes(path == "/" ? path + child : path + "/" + child, found);
  }
  void add_files(const std::string& path, std::vector<std::string>& found) {
    const auto entries = test_->runtime().disk().list(path);
    for (const auto& entry : entries.value()) {
      found.push_back(path + "/" + entry.name);
      if (entry.is_directory) add_files(found.back(), found);
    }
  }
};

// D-104: tables with partitions, without, and with partitions that clients made: after a hundred rounds the
// nodes and files are those of the start, and no server knows of a bucket.
TEST_F(Partitions, D104DroppedTablesLeaveNothing) {
  auto round = [this] {
    create("empty", {"day"}, {});
    create("auto", {"day"}, automatic({{"table.auto-partition.num-precreate", "2"}}));
    EXPECT_EQ(partitions("auto").size(), 2u);
    create("dynamic", {"day"}, {});
    send<ApiKey::kCreatePartition>(partition("dynamic", "x"));
    create("plain", {}, {});
    for (const char* name : {"empty", "auto", "dynamic", "plain"}) drop(name);
  };
  auto checkpoints = [this] {
    world().run_for(2min);
    std::string text;
    for (const char* name : {"recovery-point-offset-checkpoint", "high-watermark-checkpoint"}) {
      const auto content = test_->runtime().disk().read_file(test_->directory() + "/strom/" + name);
      text += to_string(ByteView(content.value()));
    }
    return text;
  };
  round();  // makes the nodes and files that stay
  const std::string checkpoints_before = checkpoints();
  const auto before = everything();
  for (int i = 0; i < 100; ++i) round();
  EXPECT_EQ(everything(), before);
  EXPECT_EQ(checkpoints(), checkpoints_before);
  EXPECT_EQ(server_->services().tablet().replicas.counts(), replica::ReplicaCounts());
  EXPECT_EQ(server_->services().tablet().metadata.find(model::TablePath{"db", "auto"}), nullptr);
  EXPECT_TRUE(server_->coordinator().state().deletions.empty());
}

// D-105: a table without partition keys can't have partitions by time; the refusal leaves nothing behind.
TEST_F(Partitions, D105AutoPartitionsNeedAPartitionKey) {
  const auto before = everything();
  EXPECT_EQ(ask<ApiKey::kCreateTable>(table("t", {}, automatic())).code(), ErrorCode::kInvalidConfig);
  settle();
  EXPECT_EQ(everything(), before);
}

// D-106: what a client creates by hand must have the table's format and be within retention.
TEST_F(Partitions, D106PartitionsByHand) {
  create("t", {"day"}, automatic({{"table.auto-partition.num-precreate", "0"}}));
  auto code = [this](const std::string& table, const std::string& day) {
    return ask<ApiKey::kCreatePartition>(partition(table, day)).code();
  };
  EXPECT_EQ(code("t", "2024-03-25"), ErrorCode::kPartitionSpecInvalid);
  EXPECT_EQ(code("t", "20200101"), ErrorCode::kPartitionSpecInvalid);
  EXPECT_EQ(code("t", "20240325"), ErrorCode::kNone);
  create("dashes", {"day"},
         automatic({{"table.auto-partition.num-precreate", "0"},
                    {"table.auto-partition.time-format", "yyyy-MM-dd"}}));
  EXPECT_EQ(code("dashes", "2024-03-25"), ErrorCode::kNone);
  EXPECT_EQ(code("dashes", "20240325"), ErrorCode::kPartitionSpecInvalid);
}

// D-107: a partition past retention goes at the first check after midnight of the table's zone, and the one
// for the day after tomorrow comes then. The check is every ten minutes.
TEST_F(Partitions, D107MidnightOfTheZone) {
  // It is 22:13 of 2023-11-14 in UTC, and 06:13 of the next day in Shanghai, whose midnight is 16:00 UTC.
  create("t", {"day"},
         automatic({{"table.auto-partition.time-zone", "Asia/Shanghai"},
                    {"table.auto-partition.num-precreate", "2"},
                    {"table.auto-partition.num-retention", "7"}}));
  send<ApiKey::kCreatePartition>(partition("t", "20231108"));
  EXPECT_THAT(partitions("t"), ElementsAre("20231108", "20231115", "20231116"));
  world().run_for(until(16) - 1s);
  EXPECT_THAT(partitions("t"), ElementsAre("20231108", "20231115", "20231116"));
  world().run_for(10min + 2s);
  EXPECT_THAT(partitions("t"), ElementsAre("20231115", "20231116", "20231117"));
}

// Hours come and go likewise. Of several keys only the time counts, and nothing is made ahead.
TEST_F(Partitions, HoursAndSeveralKeys) {
  create("hours", {"day"},
         automatic({{"table.auto-partition.time-unit", "HOUR"},
                    {"table.auto-partition.num-precreate", "1"},
                    {"table.auto-partition.num-retention", "2"}}));
  create("keys", {"id", "day"},
         automatic({{"table.auto-partition.key", "day"}, {"table.auto-partition.num-retention", "0"}}));
  proto::CreatePartitionRequest of_two = partition("keys", "");
  write(model::PartitionSpec{{{"id", "7"}, {"day", "20231114"}}}, *of_two.mutable_partition_spec());
  send<ApiKey::kCreatePartition>(of_two);
  EXPECT_THAT(partitions("hours"), ElementsAre("2023111422"));
  EXPECT_THAT(partitions("keys"), ElementsAre("7$20231114"));
  world().run_for(until(3) + 11min);
  EXPECT_THAT(partitions("hours"), ElementsAre("2023111501", "2023111502", "2023111503"));
  EXPECT_THAT(partitions("keys"), ElementsAre());
}

// At max.partition.num nothing more is made, by hand or by the clock; what the clock drops makes room first.
TEST_F(Partitions, AreLimited) {
  create(
      "t", {"day"},
      automatic({{"table.auto-partition.num-precreate", "12"}, {"table.auto-partition.num-retention", "0"}}));
  EXPECT_EQ(partitions("t").size(), 12u);
  EXPECT_EQ(ask<ApiKey::kCreatePartition>(partition("t", "20240101")).code(), ErrorCode::kPartitionMaxNum);
  world().run_for(until(0) + 11min);
  const auto next = partitions("t");
  EXPECT_EQ(next.size(), 12u);
  EXPECT_THAT(next, Not(Contains("20231114")));
  EXPECT_THAT(next, Contains("20231126"));
}

// D-108: the counts of tables and partitions are those of the metadata, also after a partitioned table is
// gone.
TEST_F(Partitions, D108CountsOfTables) {
  auto metrics = [this] {
    world().run_for(6s);
    return metrics_.render();
  };
  for (const char* name : {"a", "b"}) create(name, {}, {});
  create("p", {"day"}, automatic());
  EXPECT_THAT(metrics(), HasSubstr("fluss_coordinator_tableCount{server_id=\"0\"} 3"));
  EXPECT_THAT(metrics(), HasSubstr("fluss_coordinator_partitionCount{server_id=\"0\"} 2"));
  EXPECT_THAT(metrics(), HasSubstr("fluss_coordinator_bucketCount{server_id=\"0\"} 12"));
  drop("p");
  const std::string after = metrics();
  EXPECT_THAT(after, HasSubstr("fluss_coordinator_tableCount{server_id=\"0\"} 2"));
  EXPECT_THAT(after, HasSubstr("fluss_coordinator_partitionCount{server_id=\"0\"} 0"));
  EXPECT_THAT(after, HasSubstr("fluss_coordinator_bucketCount{server_id=\"0\"} 6"));
  EXPECT_THAT(after, HasSubstr("fluss_coordinator_replicasToDeleteCount{server_id=\"0\"} 0"));
}

// D-109: names that readers use for columns of their own can't be those of a table's.
TEST_F(Partitions, D109ReservedColumnNames) {
  for (const char* name : {"__offset", "__timestamp", "__bucket"}) {
    auto request = table("t");
    std::string json = request.table_json();
    json.replace(json.find("\"day\""), 5, fmt::format("\"{}\"", name));
    request.set_table_json(json);
    EXPECT_EQ(ask<ApiKey::kCreateTable>(request).code(), ErrorCode::kInvalidTable) << name;
  }
}

}  // namespace
}  // namespace strom::server
