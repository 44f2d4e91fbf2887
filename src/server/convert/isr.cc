#include "server/convert/isr.h"

#include "server/convert/names.h"

namespace strom::server {

using model::IsrAnswer;
using model::IsrChange;

namespace {

void write_state(const model::LeaderAndIsr& state, proto::PbAdjustIsrRespForBucket& message) {
  message.set_leader_id(state.leader.value);
  message.set_leader_epoch(state.leader_epoch.value);
  write(state.isr, *message.mutable_isr());
  message.set_bucket_epoch(state.bucket_epoch.value);
  message.set_coordinator_epoch(state.coordinator_epoch.value);
  write(state.standby_replicas, *message.mutable_standby_replicas());
  write(state.eligible, *message.mutable_eligible());
  if (state.loss_epoch.value >= 0) message.set_loss_epoch(state.loss_epoch.value);
}

model::LeaderAndIsr read_state(const proto::PbAdjustIsrRespForBucket& message) {
  model::LeaderAndIsr state;
  state.leader = model::ServerId(message.leader_id());
  state.leader_epoch = model::LeaderEpoch(message.leader_epoch());
  state.isr = server_ids(message.isr());
  state.bucket_epoch = model::BucketEpoch(message.bucket_epoch());
  state.coordinator_epoch = model::CoordinatorEpoch(message.coordinator_epoch());
  state.standby_replicas = server_ids(message.standby_replicas());
  state.eligible = server_ids(message.eligible());
  if (message.has_loss_epoch()) state.loss_epoch = model::LeaderEpoch(message.loss_epoch());
  return state;
}

IsrChange read_change(int64_t table, const proto::PbAdjustIsrReqForBucket& message) {
  IsrChange change{.bucket = table_bucket(model::TableId(table), message),
                   .leader_epoch = model::LeaderEpoch(message.leader_epoch()),
                   .bucket_epoch = model::BucketEpoch(message.bucket_epoch()),
                   .coordinator_epoch = model::CoordinatorEpoch(message.coordinator_epoch()),
                   .isr = {},
                   .standby_replicas = server_ids(message.standby_replicas())};
  for (int i = 0; i < message.new_isr_size(); ++i) {
    IsrChange::Member member{model::ServerId(message.new_isr(i))};
    if (i < message.incarnations_size()) member.incarnation = model::Incarnation(message.incarnations(i));
    change.isr.push_back(member);
  }
  return change;
}

}  // namespace

proto::AdjustIsrRequest adjust_isr_request(model::ServerId leader, const std::vector<IsrChange>& changes) {
  proto::AdjustIsrRequest request;
  request.set_serverid(leader.value);
  for (const IsrChange& change : changes) {
    auto& message = *rpc::table_entry(*request.mutable_tables_req(), change.bucket.table).add_buckets_req();
    rpc::set_bucket(message, change.bucket);
    message.set_leader_epoch(change.leader_epoch.value);
    message.set_bucket_epoch(change.bucket_epoch.value);
    message.set_coordinator_epoch(change.coordinator_epoch.value);
    for (const IsrChange::Member& member : change.isr) {
      message.add_new_isr(member.server.value);
      message.add_incarnations(member.incarnation.value);
    }
    write(change.standby_replicas, *message.mutable_standby_replicas());
  }
  return request;
}

std::vector<IsrChange> isr_changes(const proto::AdjustIsrRequest& request) {
  std::vector<IsrChange> changes;
  for (const auto& table : request.tables_req()) {
    for (const auto& bucket : table.buckets_req()) changes.push_back(read_change(table.table_id(), bucket));
  }
  return changes;
}

proto::AdjustIsrResponse adjust_isr_response(const std::vector<IsrAnswer>& answers) {
  proto::AdjustIsrResponse response;
  for (const IsrAnswer& answer : answers) {
    auto& message =
        *rpc::table_entry(*response.mutable_tables_resp(), answer.bucket.table).add_buckets_resp();
    rpc::set_bucket(message, answer.bucket);
    if (answer.error) {
      message.set_error_code(static_cast<int32_t>(answer.error->code));
      message.set_error_message(answer.error->message);
    }
    if (answer.state) write_state(*answer.state, message);
  }
  return response;
}

std::vector<IsrAnswer> isr_answers(const proto::AdjustIsrResponse& response) {
  std::vector<IsrAnswer> answers;
  for (const auto& table : response.tables_resp()) {
    for (const auto& bucket : table.buckets_resp()) {
      IsrAnswer answer{.bucket = table_bucket(model::TableId(table.table_id()), bucket)};
      if (bucket.has_error_code())
        answer.error = Error{static_cast<ErrorCode>(bucket.error_code()), bucket.error_message()};
      if (bucket.has_leader_id()) answer.state = read_state(bucket);
      answers.push_back(std::move(answer));
    }
  }
  return answers;
}

}  // namespace strom::server
