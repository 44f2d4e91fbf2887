#include "server/status/replica_readiness.h"

#include <algorithm>
#include <array>

#include "server/convert/names.h"

namespace strom::server {

using async::Task;

namespace {

constexpr async::Duration kRemoteProbeTimeout = std::chrono::seconds(2);

Task<proto::PbReplicaReadiness> open_replica_readiness(std::shared_ptr<replica::Replica> replica) {
  constexpr std::array kStores = {"remote", "local", "warm"};
  proto::PbReplicaReadiness message;
  write(replica->bucket(), *message.mutable_bucket());
  message.set_role(replica->is_leader() ? "leader" : "follower");
  message.set_leader_epoch(replica->leader_epoch().value);
  message.set_log_end_offset(replica->log().end_offset().value);
  if (replica->trusts_watermark()) message.set_high_watermark(replica->high_watermark().value);
  const replica::StoreReadiness store = co_await replica->store_readiness();
  message.set_store(kStores[static_cast<size_t>(store)]);
  co_return message;
}

Task<Result<proto::PbServerReadiness>> shard_readiness(TabletShard& shard,
                                                       std::vector<model::TableBucket> buckets) {
  const replica::ReplicaSet& replicas = shard.replicas;
  proto::PbServerReadiness readiness;
  for (const model::TableBucket& bucket : buckets) {
    if (const auto open = replicas.replicas().find(bucket); open != replicas.replicas().end()) {
      proto::PbReplicaReadiness message = co_await open_replica_readiness(open->second);
      *readiness.add_replicas() = std::move(message);
    } else if (replicas.offline().contains(bucket)) {
      proto::PbReplicaReadiness& message = *readiness.add_replicas();
      write(bucket, *message.mutable_bucket());
      message.set_role("offline");
      if (const auto epoch = replicas.refused_epoch(bucket)) message.set_leader_epoch(epoch->value);
      if (const auto end = replicas.sealed_end(bucket)) message.set_sealed_end_offset(end->value);
    }
  }
  co_return readiness;
}

// The file need not exist: any answer shows that the store is available.
Task<bool> remote_storage_answers(const Services& services) {
  fs::FileSystem& remote = *services.facts().remote;
  const auto read = co_await remote.read(services.loop(), remote.root() + "/kv/.probe",
                                         async::Deadline::after(services.loop(), kRemoteProbeTimeout));
  co_return read.code() != ErrorCode::kRequestTimeOut;
}

}  // namespace

Task<Result<proto::PbServerReadiness>> report_readiness(
    const Services& services, std::map<size_t, std::vector<model::TableBucket>> buckets) {
  proto::PbServerReadiness readiness;
  for (auto& [shard, of_shard] : buckets) {
    auto read = [of_shard = std::move(of_shard)](TabletShard& tablet) {
      return shard_readiness(tablet, of_shard);
    };
    readiness.MergeFrom(STROM_CO_TRY(co_await services.tablet(shard, std::move(read), Services::stopping)));
  }
  const auto is_cold = [](const proto::PbReplicaReadiness& one) {
    return one.has_store() && one.store() != "warm";
  };
  bool available = true;
  if (std::ranges::any_of(readiness.replicas(), is_cold))
    available = co_await remote_storage_answers(services);
  const bool connected = STROM_CO_TRY(
      co_await services.home([](Home& home) { return Result<bool>(home.metastore.connected()); }));
  readiness.set_keeps_standbys(services.tablet().replicas.keeps_standbys());
  readiness.set_server_id(services.facts().server.value);
  readiness.set_incarnation(services.facts().life.incarnation.value);
  readiness.set_remote_available(available);
  readiness.set_metastore_connected(connected);
  co_return readiness;
}

}  // namespace strom::server
