#include "server/transactions/hanging_transactions.h"

#include <algorithm>

#include "async/join.h"
#include "base/display_text.h"
#include "base/logging.h"
#include "rpc/typed.h"
#include "server/groups/coordinate.h"
#include "server/transactions/coordinate_transaction.h"
#include "server/transactions/participant_messages.h"

namespace strom::server {

using async::Deadline;
using async::Task;

namespace {

constexpr Millis kHangingSearchInterval = std::chrono::seconds(5);
constexpr async::Duration kHangingRequestTimeout = std::chrono::seconds(10);
// A fence is confirmed only after its markers, which a bucket with a cut-off transaction refuses.
constexpr Millis kCutOffFenceWait{100};

// What a coordinator says of an unfinished transaction.
struct ListedTransaction {
  std::string id;
  model::Timestamp started;
  model::TransactionNumber number;
  std::optional<int32_t> ongoing_epoch;
  kafka::Participants participants;
  std::optional<replica::DecidedCommit> commit = std::nullopt;
};
using ListedTransactions = std::map<int64_t, ListedTransaction>;  // by producer ID

Task<Result<proto::FindTransactionsResponse>> find_own_transactions(TransactionShard& shard,
                                                                    proto::FindTransactionsRequest request,
                                                                    Deadline deadline) {
  const CoordinatorLocation location = STROM_CO_TRY(shard.table.locate(model::BucketId(request.bucket_id())));
  auto is_wanted = [ids = std::set<int64_t>(request.producer_ids().begin(), request.producer_ids().end())](
                       const kafka::TransactionRow& row) {
    return kafka::is_unfinished(row.state) && ids.contains(row.marker.id);
  };
  const auto rows = STROM_CO_TRY(co_await select_transactions({shard.services, location.bucket, deadline},
                                                              Consistency::kConfirmed, std::move(is_wanted)));
  proto::FindTransactionsResponse response;
  for (const kafka::TransactionRow& row : rows) {
    proto::PbFoundTransaction& found = *response.add_transactions();
    found.set_transactional_id(row.id);
    found.set_producer_id(row.marker.id);
    found.set_start_ms(row.started.value);
    found.set_number(row.number.value);
    if (row.state == kafka::TransactionState::kOngoing) found.set_ongoing_epoch(row.marker.epoch);
    if (row.state == kafka::TransactionState::kPrepareCommit && row.previous) {
      found.set_committed_epoch(row.previous->epoch);
      found.set_has_own_epoch(row.previous != row.marker);
    }
    write_participants(row.participants, *found.mutable_participants());
  }
  co_return response;
}

Task<Result<proto::FenceTransactionResponse>> fence_own_transaction(TransactionShard& shard,
                                                                    proto::FenceTransactionRequest request,
                                                                    Deadline deadline) {
  if (!kafka::is_valid_transactional_id(request.transactional_id()))
    co_return make_error(ErrorCode::kInvalidConfig, "invalid transactional ID");
  const CoordinatorLocation location = STROM_CO_TRY(shard.locate(request.transactional_id()));
  const auto outcome =
      co_await abort_transaction({shard.services, location.bucket, deadline}, request.transactional_id(),
                                 model::Timestamp(request.start_ms()));
  if (!outcome.ok()) co_return Error{ErrorCode::kLeaderNotAvailable, outcome.error().message};
  proto::FenceTransactionResponse response;
  response.set_outcome(static_cast<int32_t>(*outcome));
  co_return response;
}

// Fails unless every coordinator responds.
Task<Result<ListedTransactions>> find_listed(TransactionShard& shard, std::set<int64_t> producer_ids,
                                             Deadline deadline) {
  ListedTransactions listed;
  if (!STROM_CO_TRY(co_await shard.table.exists())) co_return listed;
  if (deadline.stopped()) co_return Services::stopping();
  proto::FindTransactionsRequest request;
  for (const int64_t id : producer_ids) request.add_producer_ids(id);
  std::vector<Task<Result<proto::FindTransactionsResponse>>> requests;
  const int32_t bucket_count = STROM_CO_TRY(shard.table.get())->info->bucket_count;
  for (int32_t bucket = 0; bucket < bucket_count; ++bucket) {
    request.set_bucket_id(bucket);
    const CoordinatorLocation location = STROM_CO_TRY(shard.table.locate(model::BucketId(bucket)));
    requests.push_back(
        rpc::call<rpc::ApiKey::kFindTransactions>(shard.channel_to(location.server), request, deadline));
  }
  const auto responses = co_await async::when_all(shard.services.loop(), std::move(requests));
  for (const auto& response : responses) {
    if (!response.ok()) co_return response.error();
    for (const proto::PbFoundTransaction& found : response->transactions()) {
      listed[found.producer_id()] = {
          found.transactional_id(), model::Timestamp(found.start_ms()),
          model::TransactionNumber(found.number()),
          found.has_ongoing_epoch() ? std::optional(found.ongoing_epoch()) : std::nullopt,
          participants_of(found.participants())};
      if (!found.has_committed_epoch()) continue;
      const model::Producer writer{found.producer_id(), static_cast<int16_t>(found.committed_epoch())};
      listed[writer.id].commit = {writer, model::TransactionNumber(found.number()), found.has_own_epoch()};
    }
  }
  co_return listed;
}

// Returns null unless a marker for this producer will reach the bucket. A transaction of another epoch cannot
// write there, so it does not count until it is decided.
const ListedTransaction* listing_of(const ListedTransactions& listed, const model::TableBucket& bucket,
                                    model::Producer producer) {
  const auto found = listed.find(producer.id);
  if (found == listed.end() || !found->second.participants.buckets.contains(bucket)) return nullptr;
  return found->second.ongoing_epoch.value_or(producer.epoch) == producer.epoch ? &found->second : nullptr;
}

Task<Result<proto::FenceTransactionResponse>> fence_listed(TransactionShard& shard, ListedTransaction listing,
                                                           Deadline deadline) {
  if (deadline.stopped()) co_return Services::stopping();
  proto::FenceTransactionRequest request;
  request.set_transactional_id(listing.id);
  request.set_start_ms(listing.started.value);
  const CoordinatorLocation location = STROM_CO_TRY(shard.locate(listing.id));
  co_return co_await rpc::call<rpc::ApiKey::kFenceTransaction>(shard.channel_to(location.server), request,
                                                               deadline);
}

Task<Status> abort_unlisted(TransactionShard& shard, std::shared_ptr<replica::Replica> replica,
                            model::OpenTransaction open) {
  const async::Instant deadline = shard.services.loop().now() + kHangingRequestTimeout;
  if (!STROM_CO_TRY(co_await replica->transactions().abort(open, deadline))) co_return Status();
  shard.counters.hanging_aborts.add();
  log_warn(
      "transactions", "aborted a hanging transaction topic={} partition={} producer_id={} first_offset={}",
      replica->table().options.topic.name, replica->bucket().bucket, open.producer.id, open.first_offset);
  co_return Status();
}

Task<Status> search_buckets(TransactionShard& shard, model::Timestamp before) {
  const replica::ReplicaIndex& index = shard.services.tablet().replicas.index();
  if (!index.has(replica::ReplicaKind::kTopic)) co_return Status();
  std::vector<std::pair<std::shared_ptr<replica::Replica>, model::OpenTransaction>> suspects;
  std::set<int64_t> producer_ids;
  for (const std::shared_ptr<replica::Replica>& replica : index.of(replica::ReplicaKind::kTopic)) {
    if (!replica->is_leader()) continue;
    for (const model::OpenTransaction& open : replica->transactions().open()) {
      // A restore starts a new term, and a diskless log then has transactions that its coordinators have
      // lost.
      if (open.started > before && !open.is_overtaken && open.first_offset >= replica->leader_start())
        continue;
      suspects.emplace_back(replica, open);
      producer_ids.insert(open.producer.id);
    }
  }
  if (suspects.empty()) co_return Status();
  const ListedTransactions listed = STROM_CO_TRY(co_await find_listed(
      shard, std::move(producer_ids), shard.scope.deadline_after(kHangingRequestTimeout)));
  std::vector<Task<Status>> aborts;
  for (const auto& [replica, open] : suspects) {
    if (listing_of(listed, replica->bucket(), open.producer) == nullptr)
      aborts.push_back(abort_unlisted(shard, replica, open));
  }
  (void)co_await async::when_all(shard.services.loop(), std::move(aborts));
  co_return Status();
}

Task<Status> search_groups(TransactionShard& shard, model::TableBucket bucket, model::Timestamp before) {
  GroupCall call{shard.services, bucket, GroupConsistency::kImmediate,
                 shard.scope.deadline_after(kHangingRequestTimeout)};
  const auto list = [](kafka::GroupSet& groups, kafka::GroupTime) { return groups.pending().open(); };
  std::vector<kafka::OpenGroupTransaction> suspects = STROM_CO_TRY(co_await on_groups(call, list));
  std::erase_if(suspects, [before](const kafka::OpenGroupTransaction& open) { return open.began > before; });
  if (suspects.empty()) co_return Status();
  std::set<int64_t> producer_ids;
  for (const kafka::OpenGroupTransaction& open : suspects) producer_ids.insert(open.producer.id);
  const ListedTransactions listed =
      STROM_CO_TRY(co_await find_listed(shard, std::move(producer_ids), call.deadline));
  std::erase_if(suspects, [&listed](const kafka::OpenGroupTransaction& open) {
    const auto found = listed.find(open.producer.id);
    return found != listed.end() && found->second.number == open.number &&
           found->second.participants.groups.contains(open.group);
  });
  if (suspects.empty()) co_return Status();
  // A transaction that has ended meanwhile ignores the marker.
  auto abort = [suspects = std::move(suspects)](kafka::GroupSet& groups, kafka::GroupTime now) {
    std::vector<kafka::OpenGroupTransaction> aborted;
    for (const kafka::OpenGroupTransaction& open : suspects) {
      const size_t open_before = groups.pending().open_count(open.group);
      groups.end_transaction(open.group, {open.producer, open.number, false}, now);
      if (groups.pending().open_count(open.group) < open_before) aborted.push_back(open);
    }
    return aborted;
  };
  call.consistency = GroupConsistency::kConfirmed;
  const auto aborted = STROM_CO_TRY(co_await on_groups(call, std::move(abort)));
  for (const kafka::OpenGroupTransaction& open : aborted) {
    shard.counters.hanging_aborts.add();
    log_warn("transactions", "aborted a hanging transaction group={} producer_id={}",
             excerpt(open.group, 256), open.producer.id);
  }
  co_return Status();
}

}  // namespace

// A search that fails is repeated by the next pass.
Task<void> watch_hanging_transactions(TransactionShard& home) {
  const Services& services = home.services;
  const Millis interval = std::min(kHangingSearchInterval, home.hanging_after);
  while (co_await async::sleep_for(home.scope.loop(), interval, &home.scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    const model::Timestamp before = services.now() - home.hanging_after.count();
    const auto search = [before](TabletShard& shard) { return search_buckets(*shard.transactions, before); };
    for (size_t i = 0; i < services.tablet_shards(); ++i)
      (void)co_await services.tablet(i, search, Services::stopping);
    const std::vector<model::TableBucket> led = services.tablet().groups->led_buckets();
    for (const model::TableBucket& bucket : led) (void)co_await search_groups(home, bucket, before);
  }
}

Task<Status> abort_in_bucket(TransactionShard& shard, model::TableBucket bucket, model::Producer producer) {
  const std::shared_ptr<replica::Replica> replica =
      STROM_CO_TRY(shard.services.tablet().replicas.find(bucket));
  STROM_CO_TRY(co_await replica->catch_up());
  if (!replica->is_leader())
    co_return make_error(ErrorCode::kNotLeaderOrFollower, "this server does not lead the partition");
  if (const auto epoch = replica->log().writers().epoch_of(producer.id); epoch && *epoch > producer.epoch) {
    co_return kafka::error(kafka::Code::kInvalidProducerEpoch, "producer {} has epoch {}, not {}",
                           producer.id, *epoch, producer.epoch);
  }
  const std::vector<model::OpenTransaction> all = replica->transactions().open();
  const auto open = std::ranges::find(all, producer.id, [](const auto& each) { return each.producer.id; });
  if (open == all.end()) co_return Status();
  const Deadline deadline = shard.scope.deadline_after(kHangingRequestTimeout);
  const ListedTransactions listed =
      STROM_CO_TRY(co_await find_listed(shard, std::set<int64_t>{producer.id}, deadline));
  const ListedTransaction* listing = listing_of(listed, bucket, open->producer);
  if (listing == nullptr) co_return co_await abort_unlisted(shard, replica, *open);
  const auto response = STROM_CO_TRY(co_await fence_listed(shard, *listing, deadline));
  if (response.outcome() != static_cast<int32_t>(kafka::AbortOutcome::kCommitting)) co_return Status();
  co_return kafka::error(kafka::Code::kInvalidTxnState, "the transaction of '{}' has been committed",
                         excerpt(listing->id));
}

// A veto is not enough, since the previous leader may have voted for the commit.
Task<Result<std::vector<replica::DecidedCommit>>> settle_cut_off(TransactionShard& shard,
                                                                 model::TableBucket bucket,
                                                                 std::vector<model::Producer> producers) {
  std::set<int64_t> producer_ids;
  for (const model::Producer producer : producers) producer_ids.insert(producer.id);
  for (int pass = 0; pass < 2 && !shard.scope.stopping(); ++pass) {
    const ListedTransactions listed = STROM_CO_TRY(
        co_await find_listed(shard, producer_ids, shard.scope.deadline_after(kHangingRequestTimeout)));
    std::vector<replica::DecidedCommit> commits;
    std::vector<Task<Result<proto::FenceTransactionResponse>>> fences;
    for (const model::Producer producer : producers) {
      const ListedTransaction* listing = listing_of(listed, bucket, producer);
      if (listing == nullptr) continue;
      if (listing->commit) commits.push_back(*listing->commit);
      if (listing->ongoing_epoch)
        fences.push_back(fence_listed(shard, *listing, shard.scope.deadline_after(kCutOffFenceWait)));
    }
    if (fences.empty()) co_return commits;
    (void)co_await async::when_all(shard.services.loop(), std::move(fences));
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "a transaction coordinator has not confirmed an abort");
}

void serve_hanging_transactions(rpc::Dispatcher& dispatcher, TransactionShard& shard) {
  const auto bounded = [&shard](const rpc::RequestContext& context) {
    return context.deadline.earlier(shard.services.loop().now() + kHangingRequestTimeout);
  };
  rpc::serve<rpc::ApiKey::kFindTransactions>(
      dispatcher,
      [&shard, bounded](const rpc::RequestContext& context, proto::FindTransactionsRequest request) {
        return find_own_transactions(shard, std::move(request), bounded(context));
      });
  rpc::serve<rpc::ApiKey::kFenceTransaction>(
      dispatcher,
      [&shard, bounded](const rpc::RequestContext& context, proto::FenceTransactionRequest request) {
        return fence_own_transaction(shard, std::move(request), bounded(context));
      });
}

}  // namespace strom::server
