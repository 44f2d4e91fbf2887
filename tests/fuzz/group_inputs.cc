#include "tests/fuzz/group_inputs.h"

#include "format/kv_batch.h"
#include "kafka/frame.h"
#include "kafka/group/admin_messages.h"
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
  } else if (group_request_in<DeleteGroupsRequest>(key, version, bytes)) {
    groups.remove("g");
  }
  group_request_in<FindCoordinatorRequest>(key, version, bytes);
  group_request_in<OffsetFetchRequest>(key, version, bytes);
  group_request_in<OffsetDeleteRequest>(key, version, bytes);
  group_request_in<DescribeGroupsRequest>(key, version, bytes);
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
  kafka::GroupSet groups(kFuzzedLimits);
  kafka::GroupTime now{Millis(0), model::Timestamp(1)};
  for (Choices choices(input); !choices.empty();) {
    const kafka::Api* api = kafka::find_api(choices.byte());
    const int16_t version = choices.byte();
    now.monotonic += Millis(1 + choices.byte());
    const ByteView message = choices.take(choices.byte());
    groups.tick(now);
    if (api != nullptr && api->covers(version)) apply_group_request(groups, api->key, version, message, now);
    for (const kafka::GroupRow& row : groups.take_changes()) {
      if (!row.offset && !row.membership) continue;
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
  return {input};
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
  return {stored_group_row({.group = "g", .membership = stable}),
          stored_group_row({.group = "g", .bucket = model::TableBucket(), .offset = {{model::Offset(5)}}}),
          from_hex("0001000000010001740000000100000000")};
}

}  // namespace strom::fuzz
