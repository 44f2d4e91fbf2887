// What an operator asks and changes of the whole cluster: options, health, numbers of rows. Requests to a
// whole server on a simulated machine.
#include <gmock/gmock.h>

#include "log/log_testing.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/replication.pb.h"
#include "rpc/proto/scan.pb.h"
#include "server/apis_testing.h"
#include "server/convert/isr.h"

namespace strom::server {
namespace {

using rpc::ApiKey;
using ::testing::HasSubstr;

constexpr const char* kMinInSync = "log.replica.min-in-sync-replicas-number";

class Cluster : public ApisTest {
 protected:
  Cluster() : ApisTest({{"max.bucket.num", "64"}, {"security.sasl.credentials", "root:secret"}}) {}

  using Alter = proto::AlterClusterConfigsRequest;
  static Alter alteration(const std::string& key, const std::string& value, int32_t operation = 0) {
    Alter request;
    *request.add_alter_configs() = option(key, value, operation);
    return request;
  }
  // "VALUE SOURCE"; empty when the option is not described.
  std::string described(const std::string& key) {
    for (const auto& config : send<ApiKey::kDescribeClusterConfigs>({}).configs()) {
      if (config.config_key() == key) return config.config_value() + " " + config.config_source();
    }
    return "";
  }
  model::TableId make_table() {
    send<ApiKey::kCreateTable>(table("t"));
    return model::TableId(send<ApiKey::kGetTableInfo>(of_table<proto::GetTableInfoRequest>("t")).table_id());
  }
  ErrorCode produce(model::TableId table, int32_t bucket = 0) {
    rpc::ProduceLogRequest request{.acks = -1, .table = table, .timeout = std::chrono::seconds(1)};
    request.buckets.push_back(
        {.bucket = model::BucketId(bucket), .records = log::testing::batch({.records = 2})});
    const auto response = ask_as<rpc::ProduceLogResponse>(ApiKey::kProduceLog, request);
    if (!response.ok()) return response.code();
    const auto& error = response->buckets.at(0).error;
    return error ? error->code : ErrorCode::kNone;
  }
};

// An altered option acts at once, counts more than the configuration, and survives a restart; deleted, it is
// what it was.
TEST_F(Cluster, OptionsAreAltered) {
  const model::TableId table = make_table();
  EXPECT_EQ(produce(table), ErrorCode::kNone);
  send<ApiKey::kAlterClusterConfigs>(alteration(kMinInSync, "2"));
  EXPECT_EQ(produce(table), ErrorCode::kNotEnoughReplicas);
  EXPECT_EQ(described(kMinInSync), "2 DYNAMIC_SERVER_CONFIG");
  restart();
  EXPECT_EQ(described(kMinInSync), "2 DYNAMIC_SERVER_CONFIG");
  EXPECT_EQ(produce(table), ErrorCode::kNotEnoughReplicas);
  send<ApiKey::kAlterClusterConfigs>(alteration(kMinInSync, "", 1));
  EXPECT_EQ(produce(table), ErrorCode::kNone);
  EXPECT_EQ(described(kMinInSync), "");
}

// The server's own configuration is told as it was given, but for passwords.
TEST_F(Cluster, OptionsAreDescribed) {
  EXPECT_EQ(described("max.bucket.num"), "64 INITIAL_SERVER_CONFIG");
  EXPECT_EQ(described("security.sasl.credentials"), "****** INITIAL_SERVER_CONFIG");
  EXPECT_EQ(described("max.partition.num"), "");
}

// D-112: a value or key that can't be used has an error of its own kind, with the reason; nothing is changed.
TEST_F(Cluster, D112BadOptionsSayWhy) {
  auto error = [this](const Alter& request) {
    const auto answer = ask<ApiKey::kAlterClusterConfigs>(request);
    EXPECT_EQ(answer.code(), ErrorCode::kConfig);
    return answer.ok() ? std::string() : answer.error().message;
  };
  EXPECT_THAT(error(alteration("server.data-disk.write-limit-ratio", "1.1")),
              HasSubstr("a number from 0 to 1"));
  EXPECT_THAT(error(alteration("server.data-disk.write-limit-ratio", "0.5")),
              HasSubstr("write-recover-ratio"));
  EXPECT_THAT(error(alteration(kMinInSync, "0")), HasSubstr("at least 1"));
  EXPECT_THAT(error(alteration("max.bucket.num", "65")), HasSubstr("restart"));
  EXPECT_THAT(error(alteration(kMinInSync, "1", 2)), HasSubstr("append and subtract"));
  EXPECT_THAT(error(alteration(kMinInSync, "1", 3)), HasSubstr("append and subtract"));
  EXPECT_THAT(error(alteration(kMinInSync, "1", 9)), HasSubstr("operation 9"));
  send<ApiKey::kAlterClusterConfigs>({});
  EXPECT_EQ(described(kMinInSync), "");
}

// Green when every bucket is led and every replica in sync.
TEST_F(Cluster, HealthIsTold) {
  EXPECT_EQ(send<ApiKey::kGetClusterHealth>({}).status(), 0);
  make_table();
  const auto health = send<ApiKey::kGetClusterHealth>({});
  EXPECT_EQ(health.num_replicas(), 3);
  EXPECT_EQ(health.in_sync_replicas(), 3);
  EXPECT_EQ(health.num_leader_replicas(), 3);
  EXPECT_EQ(health.active_leader_replicas(), 3);
  EXPECT_EQ(health.status(), 0);
}

// A leader that asks for other in-sync replicas learns for each bucket what they are now.
TEST_F(Cluster, InSyncReplicasAreAdjusted) {
  const model::ServerId server(0);
  const model::Incarnation incarnation = server_->services().facts().life.incarnation;
  const model::IsrChange change{.bucket = {make_table(), std::nullopt, model::BucketId(1)},
                                .coordinator_epoch = model::CoordinatorEpoch(0),
                                .isr = {{server, incarnation}}};
  model::IsrChange unknown = change;
  unknown.bucket.table = model::TableId(99);
  const auto answers = isr_answers(send<ApiKey::kAdjustIsr>(adjust_isr_request(server, {change, unknown})));
  ASSERT_EQ(answers.size(), 2u);
  EXPECT_FALSE(answers[0].error.has_value());
  ASSERT_TRUE(answers[0].state.has_value());
  EXPECT_EQ(answers[0].state->isr, std::vector{server});
  EXPECT_EQ(answers[0].state->bucket_epoch, model::BucketEpoch(1));
  ASSERT_TRUE(answers[1].error.has_value());
  EXPECT_EQ(answers[1].error->code, ErrorCode::kUnknownTableOrBucket);
}

// A tablet server that the operator wants to take away gets no new replicas.
TEST_F(Cluster, ServersAreTagged) {
  proto::AddServerTagRequest add;
  add.add_server_ids(0);
  add.set_server_tag(7);
  EXPECT_EQ(ask<ApiKey::kAddServerTag>(add).code(), ErrorCode::kUnknownServerError);
  add.set_server_tag(0);
  send<ApiKey::kAddServerTag>(add);
  EXPECT_EQ(ask<ApiKey::kCreateTable>(table("t")).code(), ErrorCode::kInvalidReplicationFactor);
  proto::RemoveServerTagRequest remove;
  remove.add_server_ids(0);
  remove.set_server_tag(1);
  EXPECT_EQ(ask<ApiKey::kRemoveServerTag>(remove).code(), ErrorCode::kSeverTagNotExist);
  remove.set_server_tag(0);
  send<ApiKey::kRemoveServerTag>(remove);
  make_table();
  proto::AddServerTagByRackRequest rack;
  rack.add_racks("nowhere");
  rack.set_server_tag(0);
  EXPECT_EQ(ask<ApiKey::kAddServerTagByRack>(rack).code(), ErrorCode::kServerNotExist);
}

// With one server there is nothing to move: a rebalance is done at once.
TEST_F(Cluster, RebalancesAreListed) {
  make_table();
  EXPECT_FALSE(send<ApiKey::kListRebalanceProgress>({}).has_rebalance_id());
  proto::RebalanceRequest request;
  request.add_goals(0);
  request.add_goals(1);
  const std::string id = send<ApiKey::kRebalance>(request).rebalance_id();
  proto::ListRebalanceProgressRequest list;
  list.set_rebalance_id(id);
  const auto progress = send<ApiKey::kListRebalanceProgress>(list);
  EXPECT_EQ(progress.rebalance_id(), id);
  EXPECT_EQ(progress.rebalance_status(), 3);
  EXPECT_EQ(progress.table_progress_size(), 0);
  send<ApiKey::kCancelRebalance>({});
  list.set_rebalance_id("another");
  EXPECT_EQ(ask<ApiKey::kListRebalanceProgress>(list).code(), ErrorCode::kNoRebalanceInProgress);
}

// The rows of each bucket that was asked for, in that order; a bucket that is none has an error of its own.
TEST_F(Cluster, RowsAreCounted) {
  const model::TableId table = make_table();
  for (int32_t bucket : {0, 2, 2}) EXPECT_EQ(produce(table, bucket), ErrorCode::kNone);
  proto::GetTableStatsRequest request;
  request.set_table_id(table.value);
  for (int32_t bucket : {2, 7, 1, 0}) request.add_buckets_req()->set_bucket_id(bucket);
  const auto response = send<ApiKey::kGetTableStats>(request);
  ASSERT_EQ(response.buckets_resp_size(), 4);
  EXPECT_EQ(response.buckets_resp(0).row_count(), 4);
  EXPECT_EQ(response.buckets_resp(1).error_code(), static_cast<int32_t>(ErrorCode::kUnknownTableOrBucket));
  EXPECT_FALSE(response.buckets_resp(1).has_row_count());
  EXPECT_EQ(response.buckets_resp(2).row_count(), 0);
  EXPECT_EQ(response.buckets_resp(3).row_count(), 2);
  EXPECT_EQ(response.buckets_resp(3).bucket_id(), 0);
}

}  // namespace
}  // namespace strom::server
