// ConsumerGroupHeartbeat: joins, stays in and leaves a group of the consumer protocol. It also needs DESCRIBE
// on each subscribed topic. Only a heartbeat that may change what its member owns waits for a write.
#include "base/display_text.h"
#include "base/uuid.h"
#include "kafka/group/assignors.h"
#include "kafka/group/consumer_messages.h"
#include "model/topic.h"
#include "server/kafka/group_calls.h"
#include "server/kafka/requests.h"
#include "server/kafka/topic_pattern.h"

namespace strom::server {

using async::Task;
using kafka::Code;
using kafka::ConsumerGroupHeartbeatRequest;
using kafka::ConsumerGroupHeartbeatResponse;

namespace {

// Returns what is wrong with the request, or null.
const char* consumer_heartbeat_flaw(const ConsumerGroupHeartbeatRequest& request, int16_t version) {
  const kafka::Generation epoch(request.epoch);
  const bool joins = epoch == kafka::kJoiningEpoch;
  const bool needs_member_id = joins && version == 0 && request.member.empty();
  if (request.group.empty()) return "the group ID is empty";
  if (!needs_member_id && !kafka::is_valid_group_name(request.member))
    return "expected a member ID of 1 to 255 bytes of UTF-8";
  if (request.instance && !kafka::is_valid_group_name(*request.instance))
    return "expected an instance ID of 1 to 255 bytes of UTF-8";
  if (request.rack && request.rack->empty()) return "the rack is empty";
  if (epoch < kafka::kAwayEpoch) return "the member epoch is below -2";
  if (epoch == kafka::kAwayEpoch && !request.instance) return "only a static member leaves with epoch -2";
  if (joins && request.rebalance_timeout_ms < 0) return "a join needs a rebalance timeout";
  if (joins && (!request.owned || !request.owned->empty())) return "a join needs an empty list of partitions";
  if (joins && !request.topics && !request.topic_pattern) return "a join needs topics or a pattern";
  return nullptr;
}

Status check_consumer_heartbeat(const KafkaCall& call, const ConsumerGroupHeartbeatRequest& request) {
  STROM_TRY(call.authorize_group(request.group));
  if (request.topics && call.access().authorizes()) {
    for (const std::string& name : *request.topics) {
      Result<Topic> topic = call.topic(name, auth::Operation::kDescribe);
      if (topic.code() == kafka::embed(Code::kTopicAuthorizationFailed)) return std::move(topic).error();
    }
  }
  if (const char* flaw = consumer_heartbeat_flaw(request, call.header.version))
    return kafka::error(Code::kInvalidRequest, "invalid heartbeat: {}", flaw);
  if (request.assignor && !kafka::parse_assignor(*request.assignor)) {
    return kafka::error(Code::kUnsupportedAssignor,
                        "group.remote.assignor '{}' is not supported; valid values: uniform, range",
                        excerpt(*request.assignor));
  }
  return {};
}

template <class T>
std::vector<T> sorted_distinct_values(std::vector<T> values) {
  std::ranges::sort(values);
  values.erase(std::unique(values.begin(), values.end()), values.end());
  return values;
}

kafka::ConsumerHeartbeat consumer_heartbeat_of(const KafkaCall& call, ConsumerGroupHeartbeatRequest request) {
  kafka::ConsumerHeartbeat beat{.member_id = std::move(request.member),
                                .epoch = kafka::Generation(request.epoch),
                                .instance_id = std::move(request.instance),
                                .rack = std::move(request.rack),
                                .client_id = call.header.client_id,
                                .client_host = auth::host_of(call.context.connection->peer)};
  if (beat.member_id.empty()) {
    async::Runtime& runtime = call.services().runtime();
    const uint64_t random = runtime.random();
    beat.member_id = make_uuid(random, runtime.random());
  }
  if (beat.epoch < kafka::kJoiningEpoch) return beat;
  if (request.rebalance_timeout_ms >= 0) beat.rebalance_timeout = Millis(request.rebalance_timeout_ms);
  if (request.assignor) beat.assignor = kafka::parse_assignor(*request.assignor);
  if (request.topics) beat.topics = sorted_distinct_values(*std::move(request.topics));
  beat.pattern = std::move(request.topic_pattern);
  if (call.access().authorizes()) {
    beat.viewer = fmt::format("{} {}", call.session().host, call.session().principal());
    beat.may_see = [&access = call.access(), session = call.session()](const std::string& name) {
      const std::optional<model::TablePath> path = model::table_named_like(name);
      return path && access.allows(session, auth::Operation::kDescribe, auth::Resource::table(*path));
    };
  }
  if (!request.owned) return beat;
  kafka::ConsumerPartitions owned;
  for (const auto& [id, partitions] : *request.owned) {
    const std::optional<model::TableId> table = call.shard.topics.table_of(id);
    if (!table) continue;
    for (const int32_t index : partitions) owned.push_back({*table, index});
  }
  beat.owned = sorted_distinct_values(std::move(owned));
  return beat;
}

Task<Status> add_pattern_matches(const KafkaCall& call, kafka::ConsumerHeartbeat& beat, std::string pattern) {
  std::vector<std::string> topics = STROM_CO_TRY(co_await match_topic_pattern(call, pattern));
  beat.matches = kafka::PatternMatches{{std::move(pattern), beat.viewer}, std::move(topics)};
  co_return Status();
}

// Returns whether the member has nothing to learn.
Task<Result<bool>> renew_consumer_session(const KafkaCall& call, GroupCall target, const std::string& group,
                                          kafka::ConsumerHeartbeat& beat) {
  target.consistency = GroupConsistency::kImmediate;
  while (true) {
    auto renew = [group, beat](kafka::GroupSet& groups, kafka::GroupTime now) {
      return groups.renew_consumer(group, beat, now);
    };
    kafka::ConsumerRenewal renewal = STROM_CO_TRY(co_await on_groups(target, std::move(renew)));
    if (!renewal.pattern) co_return renewal.is_settled;
    STROM_CO_TRY(co_await add_pattern_matches(call, beat, *std::move(renewal.pattern)));
  }
}

Task<Result<kafka::ConsumerOutcome>> serve_consumer_heartbeat(const KafkaCall& call, const std::string& group,
                                                              kafka::ConsumerHeartbeat beat) {
  const GroupCall target = STROM_CO_TRY(group_call(call, group, GroupConsistency::kConfirmed));
  if (beat.pattern && !beat.pattern->empty())
    STROM_CO_TRY(co_await add_pattern_matches(call, beat, *beat.pattern));
  if (beat.epoch == kafka::kJoiningEpoch) {
    const Status enabled =
        co_await call.services().tablet().groups->enable_consumer_protocol(target.deadline);
    if (enabled.code() == ErrorCode::kUnsupportedVersion) {
      co_return kafka::error(Code::kUnsupportedVersion, "{}; until then, set group.protocol=classic",
                             enabled.error().message);
    }
    STROM_CO_TRY(enabled);
  } else if (beat.epoch > kafka::kJoiningEpoch) {
    const bool is_settled = STROM_CO_TRY(co_await renew_consumer_session(call, target, group, beat));
    if (is_settled) co_return kafka::ConsumerOutcome{.epoch = beat.epoch};
  }
  auto serve = [group, beat = std::move(beat)](kafka::GroupSet& groups, kafka::GroupTime now) mutable {
    return groups.consumer_heartbeat(group, std::move(beat), now);
  };
  co_return co_await on_groups(target, std::move(serve));
}

Task<Result<ConsumerGroupHeartbeatResponse>> handle_consumer_group_heartbeat(
    KafkaCall call, ConsumerGroupHeartbeatRequest request) {
  const auto failure = [](Code code, std::string message) {
    return ConsumerGroupHeartbeatResponse{.error = code, .message = std::move(message)};
  };
  if (const Status valid = check_consumer_heartbeat(call, request); !valid.ok())
    co_return failure(group_code(valid.error()), valid.error().message);
  const std::string group = request.group;
  kafka::ConsumerHeartbeat beat = consumer_heartbeat_of(call, std::move(request));
  ConsumerGroupHeartbeatResponse response{.member = beat.member_id};
  const auto outcome = co_await serve_consumer_heartbeat(call, group, std::move(beat));
  if (!outcome.ok()) co_return failure(group_code(outcome.error()), outcome.error().message);
  if (outcome->error != Code::kNone) co_return failure(outcome->error, outcome->message);
  response.epoch = outcome->epoch.value;
  if (outcome->epoch < kafka::kJoiningEpoch) co_return response;
  const Millis interval = call.services().tablet().groups->limits().consumer_heartbeat_interval;
  response.interval_ms = static_cast<int32_t>(interval.count());
  if (!outcome->assignment) co_return response;
  response.assignment.emplace();
  for (auto& [table, partitions] : kafka::partitions_by_table(*outcome->assignment))
    response.assignment->topics.push_back({call.shard.topics.id_of(table), std::move(partitions)});
  co_return response;
}

}  // namespace

void serve_kafka_consumer_group_heartbeat(KafkaShard& shard) {
  shard.services.tablet().groups->topics =
      [&catalog = shard.topics](const std::string& name) -> std::optional<kafka::SubscribedTopic> {
    const Result<Topic> topic = catalog.resolve(name);
    if (!topic.ok()) return std::nullopt;
    return kafka::SubscribedTopic{name, topic->table->table_id, topic->table->bucket_count,
                                  topic->is_table()};
  };
  shard.dispatcher.on<ConsumerGroupHeartbeatRequest>(handle_consumer_group_heartbeat);
}

}  // namespace strom::server
