#include "tests/sim/group_member.h"

#include "base/endian.h"
#include "kafka/group/consumer_messages.h"
#include "kafka/group/membership_messages.h"
#include "kafka/group/offset_messages.h"
#include "tests/sim/kafka_line.h"

namespace strom::sim {

using async::Task;
using kafka::Code;
using namespace std::chrono_literals;

namespace {

constexpr const char* kSimulatedGroup = "readers";
constexpr int32_t kSimulatedSessionMs = 20'000;
constexpr int32_t kSimulatedRebalanceMs = 6'000;

Status group_status(Code code) {
  return code == Code::kNone ? Status() : kafka::error(code, "error {}", static_cast<int>(code));
}

}  // namespace

GroupMember::GroupMember(async::SimWorld& world, History& history, SimCluster& cluster, OffsetLedger& ledger,
                         int index, Protocol protocol)
    : world_(world),
      history_(history),
      cluster_(cluster),
      ledger_(ledger),
      runtime_(world.add_machine(fmt::format("member-{}", index)).boot()),
      scope_(runtime_->loop(0)),
      instance_(index % 2 == 1 ? std::optional(machine()) : std::nullopt),
      protocol_(protocol) {}

void GroupMember::start() {
  scope_.loop().post([this] { scope_.spawn(run()); });
}

void GroupMember::stop() { sim::run(world_, scope_.loop(), scope_.stop()); }

Task<Result<Slice>> GroupMember::exchange(std::string server, Slice request) {
  const async::Address address{std::move(server), 9092};
  const auto connection =
      STROM_CO_TRY(co_await runtime_->network().connect(scope_.loop(), address, scope_.deadline_after(1s)));
  auto response = co_await exchange_kafka_frames(*connection, std::move(request), scope_.deadline_after(8s));
  connection->close();
  co_return response;
}

// The version is chosen at random among those that have instance IDs and errors for the whole group.
template <class Response, class Request>
Task<Result<Response>> GroupMember::call(std::string server, Request request) {
  const uint64_t age = protocol_ == Protocol::kClassic ? world_.random(0, 1) : 0;
  const auto version = static_cast<int16_t>(kafka::api_of(Request::kKey).max_version - age);
  const kafka::RequestHeader header{Request::kKey, version, 1, machine()};
  const Slice frame =
      STROM_CO_TRY(co_await exchange(std::move(server), kafka::encode_request(header, std::move(request))));
  co_return kafka::decode<Response>(header.key, version, kafka::response_message(header, frame).value())
      .value();
}

std::string GroupMember::any_server() {
  return fmt::format("server-{}", world_.random(0, static_cast<uint64_t>(cluster_.size()) - 1));
}

Task<void> GroupMember::run() {
  while (co_await async::sleep_until(scope_.loop(), scope_.deadline_after(Millis(world_.random(20, 300)))) ==
         async::WaitResult::kTimeout) {
    const Status outcome = co_await step();
    const bool was_refused = outcome.code() >= kafka::embed(Code::kUnknownServerError);
    const Code code = was_refused || outcome.ok() ? kafka::code_of(outcome.code()) : Code::kNotCoordinator;
    history_.trace(fmt::format("{} {}", machine(), static_cast<int>(code)));
    switch (code) {
      case Code::kNone:
      case Code::kMemberIdRequired:
      case Code::kStaleMemberEpoch:
        break;
      // A static member is fenced by its own first request, if that arrives late.
      case Code::kFencedInstanceId:
      case Code::kUnknownMemberId:
        id_.clear();
        [[fallthrough]];
      case Code::kIllegalGeneration:
      case Code::kFencedMemberEpoch:
      case Code::kRebalanceInProgress:
        generation_ = -1;
        break;
      case Code::kNotCoordinator:
      case Code::kCoordinatorNotAvailable:
      case Code::kCoordinatorLoadInProgress:
      case Code::kUnknownTopicOrPartition:
        coordinator_.clear();
        break;
      default:
        history_.violated("{} got the unexpected error {}", machine(), static_cast<int>(code));
    }
  }
}

Task<Status> GroupMember::step() {
  if (coordinator_.empty()) STROM_CO_TRY(co_await find_coordinator());
  if (protocol_ == Protocol::kConsumer) STROM_CO_TRY(co_await send_consumer_heartbeat());
  if (generation_ < 0) STROM_CO_TRY(co_await join());
  // Any server may believe that it coordinates the group.
  if (world_.chance(0.2)) (void)co_await check_offsets(any_server());
  STROM_CO_TRY(co_await check_offsets(coordinator_));
  STROM_CO_TRY(co_await commit());
  if (protocol_ == Protocol::kConsumer) co_return Status();
  const kafka::HeartbeatRequest heartbeat{kSimulatedGroup, generation_, id_, instance_};
  co_return group_status(
      STROM_CO_TRY(co_await call<kafka::HeartbeatResponse>(coordinator_, heartbeat)).error);
}

Task<Status> GroupMember::find_coordinator() {
  const kafka::FindCoordinatorRequest request{.keys = {kSimulatedGroup}};
  const auto response = STROM_CO_TRY(co_await call<kafka::FindCoordinatorResponse>(any_server(), request));
  coordinator_ = response.coordinators.at(0).host;
  co_return group_status(response.coordinators.at(0).error);
}

// An assignment is a list of partitions, one byte each.
Task<Status> GroupMember::join() {
  const kafka::JoinGroupRequest request{kSimulatedGroup, kSimulatedSessionMs, kSimulatedRebalanceMs, id_,
                                        instance_,       "simulated",         {{"spread"}}};
  const auto joined = STROM_CO_TRY(co_await call<kafka::JoinGroupResponse>(coordinator_, request));
  if (joined.error == Code::kNone || joined.error == Code::kMemberIdRequired) id_ = joined.member;
  STROM_CO_TRY(group_status(joined.error));
  kafka::SyncGroupRequest sync{kSimulatedGroup, joined.generation, id_, instance_};
  for (size_t i = 0; i < joined.members.size(); ++i) {
    Buffer share;
    for (size_t partition = i; partition < kGroupPartitions; partition += joined.members.size())
      share.push_back(static_cast<uint8_t>(partition));
    sync.assignments.push_back({joined.members[i].id, Slice::own(std::move(share))});
  }
  const auto synced = STROM_CO_TRY(co_await call<kafka::SyncGroupResponse>(coordinator_, sync));
  STROM_CO_TRY(group_status(synced.error));
  generation_ = joined.generation;
  own({synced.assignment.view().begin(), synced.assignment.view().end()});
  co_return Status();
}

// Every heartbeat has all fields, as after an error.
Task<Status> GroupMember::send_consumer_heartbeat() {
  id_ = machine();
  kafka::ConsumerGroupHeartbeatRequest request{kSimulatedGroup, id_, std::max(generation_, 0), instance_};
  request.rebalance_timeout_ms = kSimulatedSessionMs;
  request.topics.emplace(1, kGroupTopic);
  request.owned.emplace();
  if (generation_ > 0) request.owned->push_back({topic_id_, {partitions_.begin(), partitions_.end()}});
  const auto response =
      STROM_CO_TRY(co_await call<kafka::ConsumerGroupHeartbeatResponse>(coordinator_, request));
  STROM_CO_TRY(group_status(response.error));
  generation_ = response.epoch;
  Buffer assigned;
  for (const auto& [id, partitions] : response.assignment.value().topics) {
    topic_id_ = id;
    for (const int32_t partition : partitions) assigned.push_back(static_cast<uint8_t>(partition));
  }
  own(std::move(assigned));
  co_return Status();
}

void GroupMember::own(Buffer partitions) {
  partitions_ = std::move(partitions);
  for (const uint8_t partition : partitions_) {
    const std::string& owner = ledger_.owners.try_emplace({generation_, partition}, machine()).first->second;
    if (owner != machine())
      history_.violated("{} and {} own partition {} in generation {}", owner, machine(), partition,
                        generation_);
  }
}

Task<Status> GroupMember::check_offsets(std::string server) {
  const auto before = ledger_.acknowledged;
  const kafka::OffsetFetchRequest request{.groups = {{kSimulatedGroup}}};
  const auto response = STROM_CO_TRY(co_await call<kafka::OffsetFetchResponse>(server, request));
  STROM_CO_TRY(group_status(response.groups.at(0).error));
  std::map<int32_t, int64_t> fetched;
  for (const auto& topic : response.groups[0].topics) {
    for (const auto& partition : topic.partitions) fetched[partition.index] = partition.offset;
  }
  for (const auto& [partition, commit] : before) {
    const auto late = ledger_.in_transit.find(fetched[partition]);
    if (fetched[partition] >= commit.offset) continue;
    if (late != ledger_.in_transit.end() && late->second >= commit.generation) continue;
    if (late != ledger_.in_transit.end() && protocol_ == Protocol::kConsumer &&
        ledger_.owners.at({late->second, partition}) == ledger_.owners.at({commit.generation, partition})) {
      continue;
    }
    history_.violated("{} returned offset {} of partition {}, but {} was acknowledged", server,
                      fetched[partition], partition, commit.offset);
  }
  co_return Status();
}

Task<Status> GroupMember::commit() {
  if (partitions_.empty()) co_return Status();
  const OffsetLedger::Commit commit{++ledger_.last_offset, generation_};
  kafka::OffsetCommitRequest request{kSimulatedGroup, generation_, id_, instance_, -1, {{kGroupTopic}}};
  for (const uint8_t partition : partitions_)
    request.topics[0].partitions.push_back({partition, commit.offset});
  ledger_.in_transit[commit.offset] = commit.generation;
  const auto response = STROM_CO_TRY(co_await call<kafka::OffsetCommitResponse>(coordinator_, request));
  ledger_.in_transit.erase(commit.offset);
  for (const auto& partition : response.topics.at(0).partitions) {
    STROM_CO_TRY(group_status(partition.error));
    OffsetLedger::Commit& newest = ledger_.acknowledged[partition.index];
    if (commit.offset > newest.offset) newest = commit;
  }
  committed_generation_ = commit.generation;
  co_return Status();
}

}  // namespace strom::sim
