#include "server/transactions/transaction_shard.h"

#include "coordinator/registrations.h"
#include "kafka/transaction/transaction_rows.h"
#include "model/node_paths.h"
#include "model/transaction_table.h"
#include "rpc/proto/transactions.pb.h"
#include "rpc/typed.h"
#include "server/groups/group_shard.h"
#include "server/transactions/transaction_coordinator.h"

namespace strom::server {

using async::Task;

namespace {

constexpr size_t kSlotsPerPeer = 128;
constexpr async::Duration kLeaderWatchInterval = std::chrono::milliseconds(500);
constexpr async::Duration kSupportCheckInterval = std::chrono::seconds(5);

TransactionCounters transaction_counters(const MetricScope& metrics) {
  return {metrics.counter("transactionCommitsTotal",
                          "Number of Kafka transactions that this server's coordinators have committed."),
          metrics.counter("transactionAbortsTotal",
                          "Number of Kafka transactions that this server's coordinators have aborted, for "
                          "any reason."),
          metrics.counter("transactionTimeoutsTotal",
                          "Number of Kafka transactions that have timed out at this server's coordinators."),
          metrics.counter("hangingTransactionAbortsTotal",
                          "Number of open Kafka transactions that this server has aborted in a partition or "
                          "group because no coordinator listed them.")};
}

Task<Result<bool>> all_servers_support_transactions(Home& home) {
  constexpr std::string_view kFeature = model::feature::kKafkaTransactions;
  const auto servers = STROM_CO_TRY(co_await coordinator::read_registrations(home.metastore));
  for (const auto& [server, listed] : servers.features) {
    if (!listed.lists(kFeature)) co_return false;
  }
  const auto ids =
      STROM_CO_TRY(co_await home.metastore.children(std::string(model::node_paths::kCoordinatorIds)));
  for (const std::string& id : ids) {
    const auto node = STROM_CO_TRY(co_await home.metastore.get(model::node_paths::coordinator_id(id)));
    if (node && !STROM_CO_TRY(model::FeatureList::parse_json(as_text(node->data))).lists(kFeature))
      co_return false;
  }
  co_return true;
}

}  // namespace

TransactionShard::TransactionShard(Services& services, const Options& options, const MetricScope& metrics)
    : services(services),
      scope(services.loop()),
      table(services, {.path = model::transaction_table_path(),
                       .logger = "transactions",
                       .contents = "transactions",
                       .create = [this](async::Deadline deadline) { return create_table(deadline); }}),
      counters(transaction_counters(metrics)),
      max_timeout(options.get(option::kTransactionMaxTimeout)),
      hanging_after(options.get(option::kTransactionHangingAfter)),
      is_supported(services.facts().standalone),
      new_table_buckets_(options.get(option::kTransactionBuckets)),
      id_retention_(options.get(option::kTransactionIdRetention)) {}

TransactionShard::~TransactionShard() = default;

Result<CoordinatorLocation> TransactionShard::locate(std::string_view id) const {
  const MetadataCache::Table* found = STROM_TRY(table.get());
  return table.locate(kafka::bucket_of_transaction(id, found->info->bucket_count));
}

rpc::Channel& TransactionShard::channel_to(model::ServerId server) {
  return services.tablet().groups->channel_to(server);
}

Task<Result<Slice>> TransactionShard::call_in_slot(model::ServerId server, rpc::ApiKey key,
                                                   rpc::Payload request, async::Deadline deadline) {
  Slots& slots = slots_.try_emplace(std::pair(server, key), services.loop()).first->second;
  while (slots.taken >= kSlotsPerPeer) {
    if (co_await slots.freed.wait(deadline) != async::WaitResult::kReady) {
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting to send a request to server {}",
                           server);
    }
  }
  ++slots.taken;
  Result<Slice> response = co_await channel_to(server).call(key, 0, std::move(request), deadline);
  --slots.taken;
  slots.freed.notify_one();
  co_return response;
}

Task<Status> TransactionShard::create_table(async::Deadline deadline) {
  proto::CreateTransactionTableRequest request;
  request.set_bucket_count(new_table_buckets_);
  request.set_id_retention_ms(id_retention_.count());
  rpc::Channel& channel = services.tablet().groups->channel_to_coordinator();
  STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kCreateTransactionTable>(channel, request, deadline));
  co_return Status();
}

Result<TransactionCoordinator*> TransactionShard::coordinator_of(const model::TableBucket& bucket) {
  if (scope.stopping()) return Services::stopping();
  const auto running = coordinators_.find(bucket);
  if (running != coordinators_.end() && !running->second->is_finished()) return running->second.get();
  std::erase_if(coordinators_, [](const auto& entry) { return entry.second->is_finished(); });
  const std::shared_ptr<replica::Replica> replica = STROM_TRY(services.tablet().replicas.find(bucket));
  if (!replica->is_leader())
    return make_error(ErrorCode::kNotLeaderOrFollower,
                      "this server does not coordinate the transaction; retry");
  auto& coordinator = coordinators_[bucket];
  coordinator = std::make_unique<TransactionCoordinator>(*this, replica);
  scope.spawn(coordinator->run());
  return coordinator.get();
}

void TransactionShard::submit(const model::TableBucket& bucket, TransactionRequest request) {
  const Result<TransactionCoordinator*> coordinator = coordinator_of(bucket);
  if (!coordinator.ok()) return request.release(coordinator.error());
  (*coordinator)->submit(std::move(request));
}

Task<void> TransactionShard::watch_leaders() {
  while (co_await async::sleep_for(scope.loop(), kLeaderWatchInterval, &scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    const std::vector<model::TableBucket> led = table.led_buckets();
    for (const model::TableBucket& bucket : led) {
      const auto start = [bucket](TabletShard& shard) {
        return shard.transactions->coordinator_of(bucket).ok();
      };
      (void)co_await services.tablet(services.owner(bucket), start, false);
    }
  }
}

Task<void> TransactionShard::watch_support() {
  // The first pause lets the server finish making its other shards.
  for (async::Duration pause = std::chrono::milliseconds(1); !is_supported; pause = kSupportCheckInterval) {
    if (co_await async::sleep_for(scope.loop(), pause, &scope.stop_source()) != async::WaitResult::kTimeout)
      break;
    const Result<bool> supported = co_await services.home(all_servers_support_transactions);
    if (!supported.ok() || !*supported) continue;
    for (size_t i = 0; i < services.tablet_shards(); ++i) {
      const auto announce = [](TabletShard& shard) {
        return shard.transactions->is_supported.exchange(true);
      };
      (void)co_await services.tablet(i, announce, false);
    }
  }
}

}  // namespace strom::server
