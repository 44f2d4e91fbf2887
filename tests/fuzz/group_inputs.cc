#include "tests/fuzz/group_inputs.h"

#include "format/kv_batch.h"
#include "kafka/frame.h"
#include "kafka/group/admin_messages.h"
#include "kafka/group/assignors.h"
#include "kafka/group/consumer_messages.h"
#include "kafka/group/consumer_protocol.h"
#include "kafka/group/group_rows.h"
#include "kafka/group/group_set.h"
#include "kafka/group/membership_messages.h"
#include "kafka/group/offset_messages.h"

namespace strom::fuzz {

namespace {

constexpr kafka::GroupLimits kFuzzedLimits{.min_session_timeout = Millis(1),
                                           .initial_rebalance_delay = Millis(0),
                                           .max_members = 4,
                                           .max_bytes = 8000};

template <class Request>
std::optional<Request> group_request_in(kafka::ApiKey key, int16_t version, ByteView bytes) {
  if (key != Request::kKey) return std::nullopt;
  auto request = kafka::decode<Request>(key, version, Slice::copy(bytes));
  return request.ok() ? std::optional(*std::move(request)) : std::nullopt;
}

Buffer copy_of_slice(const Slice& bytes) { return {bytes.view().begin(), bytes.view().end()}; }

// A topic has as many partitions as its name has bytes.
std::optional<kafka::SubscribedTopic> fuzzed_topic(const std::string& name) {
  if (name.empty() || name != std::string(name.size(), 't')) return std::nullopt;
  const auto size = static_cast<int32_t>(name.size());
  return kafka::SubscribedTopic{name, model::TableId(size), size};
}

void apply_consumer_heartbeat(kafka::GroupSet& groups, const kafka::ConsumerGroupHeartbeatRequest& request,
                              kafka::GroupTime now) {
  using namespace kafka;
  ConsumerHeartbeat beat{request.member, Generation(request.epoch), request.instance, request.rack};
  if (request.rebalance_timeout_ms >= 0) beat.rebalance_timeout = Millis(request.rebalance_timeout_ms);
  beat.assignor = parse_assignor(request.assignor.value_or(""));
  if (request.topics) {
    const std::set<std::string> names(request.topics->begin(), request.topics->end());
    beat.topics.emplace(names.begin(), names.end());
  }
  beat.pattern = request.topic_pattern;
  if (beat.pattern) beat.matches = PatternMatches{{*beat.pattern}, {*beat.pattern}};
  if (request.owned) {
    std::set<ConsumerPartition> owned;
    for (const auto& [id, partitions] : *request.owned) {
      for (const int32_t index : partitions) owned.insert({model::TableId(id.back()), index});
    }
    beat.owned.emplace(owned.begin(), owned.end());
  }
  if (!groups.renew_consumer("g", beat, now).is_settled) groups.consumer_heartbeat("g", std::move(beat), now);
}

// The epoch stands for the transaction's number, and a commit without topics for its marker.
void apply_transactional_commit(kafka::GroupSet& groups, const kafka::TxnOffsetCommitRequest& request,
                                kafka::GroupTime now) {
  const model::Producer producer{request.producer_id, 0};
  const model::TransactionNumber number(request.producer_epoch);
  if (request.topics.empty())
    return groups.end_transaction("g", {producer, number, request.generation < 0}, now);
  groups.commit_pending("g", {request.member, request.instance, kafka::Generation(request.generation)},
                        {request.transactional_id, producer, number, now.monotonic},
                        {{{}, {model::Offset(request.generation), {}, request.group}}}, now);
}

void apply_group_request(kafka::GroupSet& groups, kafka::ApiKey key, int16_t version, ByteView bytes,
                         kafka::GroupTime now) {
  using namespace kafka;
  if (const auto join = group_request_in<JoinGroupRequest>(key, version, bytes)) {
    MemberJoin request{{join->member, join->instance, "", "", Millis(join->session_timeout_ms),
                        Millis(join->rebalance_timeout_ms)},
                       join->protocol_type,
                       std::to_string(now.monotonic.count()),
                       version >= 4,
                       version >= 9};
    for (const auto& protocol : join->protocols)
      request.member.protocols.push_back({protocol.name, copy_of_slice(protocol.metadata)});
    groups.join("g", std::move(request), now, [](const JoinOutcome&) {});
  } else if (const auto sync = group_request_in<SyncGroupRequest>(key, version, bytes)) {
    MemberSync request{{sync->member, sync->instance, Generation(sync->generation)}};
    for (const auto& share : sync->assignments)
      request.assignments.emplace_back(share.member, copy_of_slice(share.bytes));
    groups.sync("g", std::move(request), now, [](const SyncOutcome&) {});
  } else if (const auto leave = group_request_in<LeaveGroupRequest>(key, version, bytes)) {
    for (const auto& member : leave->members) groups.leave("g", {member.id, member.instance}, now);
  } else if (const auto beat = group_request_in<HeartbeatRequest>(key, version, bytes)) {
    groups.heartbeat("g", {beat->member, beat->instance, Generation(beat->generation)}, now);
  } else if (const auto commit = group_request_in<OffsetCommitRequest>(key, version, bytes)) {
    groups.commit("g", {commit->member, commit->instance, Generation(commit->generation)},
                  {{{}, {model::Offset(commit->retention_ms), {}, commit->group}}}, now);
  } else if (const auto member = group_request_in<ConsumerGroupHeartbeatRequest>(key, version, bytes)) {
    apply_consumer_heartbeat(groups, *member, now);
  } else if (const auto pending = group_request_in<TxnOffsetCommitRequest>(key, version, bytes)) {
    apply_transactional_commit(groups, *pending, now);
  } else if (group_request_in<DeleteGroupsRequest>(key, version, bytes)) {
    groups.remove("g");
  }
  group_request_in<FindCoordinatorRequest>(key, version, bytes);
  group_request_in<OffsetFetchRequest>(key, version, bytes);
  group_request_in<OffsetDeleteRequest>(key, version, bytes);
  group_request_in<DescribeGroupsRequest>(key, version, bytes);
  group_request_in<ConsumerGroupDescribeRequest>(key, version, bytes);
  group_request_in<ListGroupsRequest>(key, version, bytes);
}

Buffer stored_group_row(const kafka::GroupRow& row) {
  const Buffer batch = kafka::encode_group_rows({&row, 1}, SIZE_MAX).at(0);
  const ByteView stored = format::KvBatchView::parse(batch).value().records().value().at(0).row;
  return {stored.begin(), stored.end()};
}

// A request is its key, version, delay and length in one byte each, and then the message.
template <class Request>
void append_group_request(Buffer& input, int16_t version, Request request) {
  kafka::Codec codec(Buffer(), version, kafka::api_of(Request::kKey).is_flexible(version));
  codec(request);
  append(input,
         seed({static_cast<size_t>(Request::kKey), static_cast<size_t>(version), 0, codec.output().size()},
              codec.output()));
}

}  // namespace

void group_requests(ByteView input) {
  kafka::GroupSet groups(kFuzzedLimits, fuzzed_topic);
  kafka::GroupTime now{Millis(0), model::Timestamp(1)};
  for (Choices choices(input); !choices.empty();) {
    const kafka::Api* api = kafka::find_api(choices.byte());
    const int16_t version = choices.byte();
    now.monotonic += Millis(1 + choices.byte());
    const ByteView message = choices.take(choices.byte());
    groups.tick(now);
    if (api != nullptr && api->covers(version)) apply_group_request(groups, api->key, version, message, now);
    for (const kafka::GroupRow& row : groups.take_changes()) {
      if (!row.has_value()) continue;
      STROM_CHECK(kafka::decode_group_row(stored_group_row(row)).value() == row,
                  "a row changes when it is stored");
    }
  }
}

std::vector<Buffer> group_request_seeds() {
  Buffer input;
  append_group_request(input, 3, kafka::JoinGroupRequest{"g", 200, 100, "", {}, "consumer", {{"range"}}});
  append_group_request(input, 5, kafka::SyncGroupRequest{"g", 1, "-1", {}, {}, {}, {{"-1"}}});
  append_group_request(input, 8, kafka::OffsetCommitRequest{"g", 1, "-1", {}, -1, {{"t", {{0, 5}}}}});
  append_group_request(input, 9, kafka::JoinGroupRequest{"g", 200, 100, "", "i", "consumer", {{"range"}}});
  append_group_request(input, 4, kafka::HeartbeatRequest{"g", 1, "-1"});
  append_group_request(input, 5, kafka::LeaveGroupRequest{"g", {{"-1"}}});
  append_group_request(input, 8, kafka::OffsetFetchRequest{{{"g"}}});
  append_group_request(input, 2, kafka::DeleteGroupsRequest{{"g"}});
  Buffer consumers;
  for (const char* member : {"a", "b"}) {
    kafka::ConsumerGroupHeartbeatRequest join{.group = "g", .member = member, .rebalance_timeout_ms = 100};
    join.topics.emplace(1, "ttt");
    join.owned.emplace();
    append_group_request(consumers, 1, join);
  }
  append_group_request(consumers, 1, kafka::ConsumerGroupHeartbeatRequest{"g", "a", 1});
  append_group_request(consumers, 1, kafka::ConsumerGroupHeartbeatRequest{"g", "b", -1});
  append_group_request(consumers, 5, kafka::TxnOffsetCommitRequest{"x", "g", 7, 1, -1, "", {}, {{"t"}}});
  append_group_request(consumers, 5, kafka::TxnOffsetCommitRequest{"x", "g", 7, 1});
  append_group_request(consumers, 1, kafka::ConsumerGroupDescribeRequest{{"g"}});
  return {input, consumers};
}

void group_rows(ByteView input) {
  (void)kafka::subscribed_topics(input);
  (void)kafka::assigned_topics(input);
  const auto row = kafka::decode_group_row(input);
  if (!row.ok()) return;
  kafka::GroupSet groups(kFuzzedLimits);
  groups.restore(*row, {});
  groups.tick({.monotonic = Millis(INT32_MAX)});
  STROM_CHECK(groups.next_deadline() == Millis::max(), "a silent member outlives its session");
}

std::vector<Buffer> group_row_seeds() {
  const kafka::GroupMember member{"m", "i", "client", "host", Millis(9), Millis(9), {{"range", {1}}}, {2}};
  const kafka::Membership stable{
      kafka::GroupState::kStable, kafka::Generation(1), "consumer", "range", "m", {member}};
  const kafka::ConsumerPartition partition{model::TableId(1), 0};
  const kafka::ConsumerMembership consumers{
      .members =
          {{.id = "m", .topics = {"t"}, .pattern = {"t.*"}, .held = {{partition}}, .target = {partition}}},
      .patterns = {{{"t.*"}, {"t"}}},
      .topics = {{"t", partition.table, 1}}};
  const kafka::GroupTransaction open{
      .transactional_id = "x", .is_open = true, .offsets = {{partition.bucket()}}};
  const kafka::CopyMark mark{
      .topic = "t", .is_moved = true, .moved_at = {{model::BucketId(0), model::Offset(5)}}};
  return {stored_group_row({.group = "g", .membership = stable}),
          stored_group_row({.group = "g", .marked = partition.table, .mark = mark}),
          stored_group_row({.group = "g", .is_of_consumers = true, .consumers = consumers}),
          stored_group_row({.group = "g", .producer = model::WriterId(7), .transaction = open}),
          stored_group_row({.group = "g", .bucket = model::TableBucket(), .offset = {{model::Offset(5)}}}),
          from_hex("0001000000010001740000000100000000")};
}

}  // namespace strom::fuzz
