#include "server/transactions/markers.h"

#include "async/join.h"
#include "model/node_paths.h"
#include "rpc/typed.h"
#include "server/groups/coordinate.h"
#include "server/metadata/metadata_reader.h"
#include "server/transactions/participant_messages.h"

namespace strom::server {

using async::Deadline;
using async::Task;
using kafka::Participants;
using model::TransactionMarker;

namespace {

constexpr async::Duration kMarkerWriteTimeout = std::chrono::seconds(4);
constexpr async::Duration kMarkerRequestTimeout = std::chrono::seconds(5);
constexpr Millis kFirstVoteRetry{10};
constexpr Millis kLongestVoteRetry{500};
constexpr ErrorCode kCommitVeto = kafka::embed(kafka::Code::kProducerFenced);

struct MarkerOrder {
  TransactionMarker marker;
  // If it is set, the participants only vote on the marker's transaction, which has this age.
  std::optional<Millis> vote_age = std::nullopt;
};

Status as_vote(bool can_commit) {
  return can_commit ? Status() : Error{kCommitVeto, "a participant may have lost writes of the transaction"};
}

Task<Status> mark_own_bucket(TabletShard& shard, model::TableBucket bucket, MarkerOrder order,
                             async::Instant deadline) {
  const std::shared_ptr<replica::Replica> replica = STROM_CO_TRY(shard.replicas.find(bucket));
  // After a restore, the ID of a lost topic may belong to another table.
  if (!replica->table().is_topic()) co_return as_vote(!order.vote_age);
  if (!order.vote_age) co_return co_await replica->transactions().append_marker(order.marker, deadline);
  const Result<bool> vote =
      replica->transactions().recovery().can_commit(order.marker.producer, *order.vote_age);
  co_return vote.ok() ? as_vote(*vote) : vote.error();
}

Task<Status> vote_in_group(GroupCall call, std::string group, TransactionMarker marker, Millis age) {
  const auto is_suspect = [bucket = call.bucket, age](TabletShard& shard) -> Result<bool> {
    const std::shared_ptr<replica::Replica> replica = STROM_TRY(shard.replicas.find(bucket));
    if (replica->is_leader()) return replica->transactions().recovery().may_have_lost_within(age);
    return make_error(ErrorCode::kNotLeaderOrFollower, "this server does not coordinate the group; retry");
  };
  const Services& services = call.services;
  if (!STROM_CO_TRY(co_await services.tablet(services.owner(call.bucket), is_suspect, Services::stopping)))
    co_return Status();
  auto has_offsets = [group = std::move(group), marker](kafka::GroupSet& set, kafka::GroupTime) {
    return std::ranges::any_of(set.pending().open(), [&](const kafka::OpenGroupTransaction& open) {
      return open.group == group && open.producer == marker.producer && open.number == marker.number;
    });
  };
  const bool is_open = STROM_CO_TRY(co_await on_groups(call, std::move(has_offsets)));
  co_return as_vote(is_open);
}

Task<Status> mark_own_group(const Services& services, std::string group, MarkerOrder order,
                            Deadline deadline) {
  const GroupShard& groups = *services.tablet().groups;
  // AddOffsetsToTxn does not create the table, and without it no offsets are pending.
  if (!STROM_CO_TRY(co_await groups.table_exists())) co_return Status();
  const GroupLocation location = STROM_CO_TRY(groups.locate(group));
  if (order.vote_age) {
    const GroupCall call{services, location.bucket, GroupConsistency::kImmediate, deadline};
    co_return co_await vote_in_group(call, std::move(group), order.marker, *order.vote_age);
  }
  auto end = [group = std::move(group), marker = order.marker](kafka::GroupSet& set, kafka::GroupTime now) {
    set.end_transaction(group, marker, now);
    return true;
  };
  STROM_CO_TRY(co_await on_groups({services, location.bucket, GroupConsistency::kConfirmed, deadline},
                                  std::move(end)));
  co_return Status();
}

Task<MarkerFailures> mark_own_participants(const Services& services, MarkerOrder order,
                                           Participants participants, Deadline deadline) {
  deadline = deadline.earlier(services.loop().now() + kMarkerWriteTimeout);
  std::vector<Task<Status>> writes;
  writes.reserve(participants.size());
  for (const model::TableBucket& bucket : participants.buckets) {
    const auto mark = [bucket, order, until = deadline.at](TabletShard& shard) {
      return mark_own_bucket(shard, bucket, order, until);
    };
    writes.push_back(services.tablet(services.owner(bucket), mark, Services::stopping));
  }
  for (const std::string& group : participants.groups)
    writes.push_back(mark_own_group(services, group, order, deadline));
  const std::vector<Status> written = co_await async::when_all(services.loop(), std::move(writes));
  MarkerFailures failures;
  auto outcome = written.begin();
  const auto has_failed = [&] {
    const Status& status = *outcome++;
    if (!status.ok()) failures.reason = status.error().message;
    if (status.code() == kCommitVeto) failures.vetoes = true;
    return !status.ok();
  };
  for (const model::TableBucket& bucket : participants.buckets) {
    if (has_failed()) failures.participants.buckets.insert(bucket);
  }
  for (const std::string& group : participants.groups) {
    if (has_failed()) failures.participants.groups.insert(group);
  }
  co_return failures;
}

Task<MarkerFailures> mark_remote_participants(TransactionShard& shard, model::ServerId server,
                                              MarkerOrder order, Participants participants,
                                              Deadline deadline) {
  const TransactionMarker& marker = order.marker;
  proto::WriteMarkersRequest request;
  request.set_producer_id(marker.producer.id);
  request.set_producer_epoch(marker.producer.epoch);
  request.set_number(marker.number.value);
  request.set_commits(marker.commits);
  request.set_coordinator_epoch(marker.coordinator_epoch);
  proto::PbParticipants& marked = *request.mutable_participants();  // The field is required.
  write_participants(participants, order.vote_age ? *request.mutable_voters() : marked);
  if (order.vote_age) request.set_age_ms(static_cast<int32_t>(order.vote_age->count()));
  const Result<Slice> body =
      co_await shard.call_in_slot(server, rpc::ApiKey::kWriteMarkers, rpc::encode_body(request), deadline);
  if (!body.ok()) co_return MarkerFailures{std::move(participants), body.error().message};
  const auto response = rpc::decode_body<proto::WriteMarkersResponse>(*body);
  if (!response.ok()) co_return MarkerFailures{std::move(participants), response.error().message};
  co_return MarkerFailures{participants_of(response->failed()), response->reason(), response->vetoes()};
}

Task<Result<proto::WriteMarkersResponse>> take_markers(const Services& services,
                                                       proto::WriteMarkersRequest request,
                                                       Deadline deadline) {
  if (request.producer_id() < 0 || request.producer_id() > model::Producer::kMaxId ||
      request.producer_epoch() < 0 || request.producer_epoch() > INT16_MAX || request.number() < 0)
    co_return make_error(ErrorCode::kInvalidConfig, "a marker has an invalid producer or number");
  const TransactionMarker marker{{request.producer_id(), static_cast<int16_t>(request.producer_epoch())},
                                 model::TransactionNumber(request.number()),
                                 request.commits(),
                                 request.coordinator_epoch()};
  MarkerOrder order{marker};
  if (request.has_voters()) order.vote_age = Millis(request.age_ms());
  Participants own = participants_of(order.vote_age ? request.voters() : request.participants());
  const MarkerFailures failures = co_await mark_own_participants(services, order, std::move(own), deadline);
  proto::WriteMarkersResponse response;
  if (failures.vetoes) response.set_vetoes(true);
  write_participants(failures.participants, *response.mutable_failed());
  if (!failures.reason.empty()) response.set_reason(failures.reason);
  co_return response;
}

// An undoable drop keeps the table's assignment, and so does any drop until its replicas are deleted.
Task<Result<bool>> is_stored_bucket(Home& home, model::TableBucket bucket) {
  const auto node =
      STROM_CO_TRY(co_await home.metastore.get(model::node_paths::table_assignment(bucket.table)));
  if (!node) co_return false;
  const auto assignment = STROM_CO_TRY(model::TableAssignment::parse_json(as_text(node->data)));
  if (!assignment.buckets.contains(bucket.bucket)) co_return false;
  const std::vector<std::string> databases = STROM_CO_TRY(co_await list_databases(home.metastore));
  for (const std::string& database : databases) {
    const auto names = STROM_CO_TRY(co_await list_tables(home.metastore, home.loop, database));
    for (const std::string& name : names) {
      const auto table = STROM_CO_TRY(co_await read_table(home.metastore, {database, name}));
      if (table->table_id == bucket.table) co_return true;
    }
  }
  co_return false;
}

Task<MarkerFailures> reach_participants(TransactionShard& shard, MarkerOrder order, Participants participants,
                                        Deadline deadline) {
  const Services& services = shard.services;
  const MetadataCache& metadata = services.metadata();
  const model::ServerId self = services.facts().server;
  MarkerFailures failures;
  std::map<model::ServerId, Participants> by_server;
  for (const model::TableBucket& bucket : participants.buckets) {
    const BucketMetadata* found = metadata.find_bucket(bucket);
    if (found != nullptr && found->leader) {
      by_server[*found->leader].buckets.insert(bucket);
    } else {
      failures.participants.buckets.insert(bucket);
      failures.reason = fmt::format("bucket {} has no leader", bucket);
    }
  }
  for (const std::string& group : participants.groups) {
    const auto location = services.tablet().groups->locate(group);
    by_server[location.ok() ? location->server : self].groups.insert(group);
  }
  std::vector<Task<MarkerFailures>> requests;
  requests.reserve(by_server.size());
  for (auto& [server, theirs] : by_server) {
    requests.push_back(server == self
                           ? mark_own_participants(services, order, std::move(theirs), deadline)
                           : mark_remote_participants(shard, server, order, std::move(theirs), deadline));
  }
  for (MarkerFailures& part : co_await async::when_all(services.loop(), std::move(requests))) {
    if (part.participants.empty()) continue;
    failures.participants.add(part.participants);
    failures.reason = std::move(part.reason);
    failures.vetoes = failures.vetoes || part.vetoes;
  }
  co_return failures;
}

}  // namespace

Task<MarkerFailures> send_markers(TransactionShard& shard, TransactionMarker marker,
                                  Participants participants, async::StopSource& stop) {
  return reach_participants(shard, {marker}, std::move(participants),
                            Deadline::after(shard.services.loop(), kMarkerRequestTimeout, &stop));
}

Task<CommitVote> vote_on_commit(TransactionShard& shard, kafka::TransactionRow row, Deadline deadline) {
  STROM_CHECK(row.state == kafka::TransactionState::kOngoing, "TXN-6: a vote follows the decision");
  const Services& services = shard.services;
  deadline = deadline.earlier(services.loop().now() + kMarkerRequestTimeout);
  for (Millis pause = kFirstVoteRetry;; pause = std::min(2 * pause, kLongestVoteRetry)) {
    const Millis age(std::clamp<int64_t>(services.now() - row.started, 0, INT32_MAX));
    const MarkerOrder order{{row.marker, row.number}, age};
    // All vote again, since one may lose data while another is unavailable.
    MarkerFailures failures = co_await reach_participants(shard, order, row.participants, deadline);
    const size_t missing = failures.participants.size();
    if (missing == 0) co_return CommitVote::kCommit;
    co_await forget_dropped_buckets(services, failures.participants, pause == kLongestVoteRetry);
    if (failures.vetoes || failures.participants.size() < missing) co_return CommitVote::kAbort;
    if (services.loop().now() + pause >= deadline.at) co_return CommitVote::kUnknown;
    if (co_await async::sleep_for(services.loop(), pause, deadline.stop) != async::WaitResult::kTimeout)
      co_return CommitVote::kUnknown;
  }
}

Task<void> forget_dropped_buckets(const Services& services, Participants& participants, bool is_overdue) {
  std::map<model::TableId, model::TableBucket> first_unknown;
  for (const model::TableBucket& bucket : participants.buckets) {
    const bool is_suspect = is_overdue || services.metadata().find_dropped(bucket.table) != nullptr;
    if (is_suspect && !services.metadata().knows(bucket)) first_unknown.try_emplace(bucket.table, bucket);
  }
  for (const auto& entry : first_unknown) {
    const model::TableBucket first = entry.second;
    const auto exists = co_await services.home([first](Home& home) { return is_stored_bucket(home, first); });
    if (!exists.ok() || *exists) continue;
    // A table's buckets are numbered without gaps.
    std::erase_if(participants.buckets, [&first](const model::TableBucket& bucket) {
      return bucket.table == first.table && bucket.bucket >= first.bucket;
    });
  }
}

void serve_markers(rpc::Dispatcher& dispatcher, const Services& services) {
  rpc::serve<rpc::ApiKey::kWriteMarkers>(
      dispatcher, [&services](const rpc::RequestContext& context, proto::WriteMarkersRequest request) {
        return take_markers(services, std::move(request), context.deadline);
      });
}

}  // namespace strom::server
