// StatusService: answers the status APIs on every server. The active coordinator combines its own state with
// what the tablet servers report; other servers forward to it. A server that does not respond in time is
// reported, and never fails a request. Lives on: the home shard. Messages: rpc/proto/status.proto.
#pragma once

#include "rpc/in_process_channel.h"
#include "rpc/typed.h"
#include "server/cluster/peers.h"
#include "server/schemas/apis.h"
#include "server/status/client_connections.h"
#include "server/status/health_metrics.h"
#include "server/status/local_status.h"

namespace strom::server {

class StatusService {
 public:
  // All outlive it. `services` and `dispatcher` are the home shard's.
  StatusService(const Services& services, Home& home, const rpc::Dispatcher& dispatcher, bool is_coordinator);

  // For each shard, before its first request.
  void serve(rpc::Dispatcher& dispatcher, Services& services);
  // These two must be called before the first request.
  void set_connection_hosts(ConnectionHosts hosts) { hosts_ = std::move(hosts); }
  void set_registry(std::shared_ptr<const schemas::Registry> registry) { registry_ = std::move(registry); }
  // Checks health periodically until request_stop(), without requests to remote storage. The active
  // coordinator reports for the cluster. Another server reports its own view while no coordinator responds.
  async::Task<void> export_health(HealthMetrics metrics);
  // Ends all waits for other servers.
  void request_stop() { stop_.request_stop(); }
  // After the last request.
  async::Task<void> close() { return peers_.close(); }

  async::Task<Result<proto::GetClusterStatusResponse>> answer(proto::GetClusterStatusRequest request);
  async::Task<Result<proto::GetServerStatusResponse>> answer(proto::GetServerStatusRequest request,
                                                             std::string caller);
  async::Task<Result<proto::GetTableStatusResponse>> answer(proto::GetTableStatusRequest request);
  async::Task<Result<proto::GetBucketStatusResponse>> answer(proto::GetBucketStatusRequest request);

 private:
  template <rpc::ApiKey Key>
  using Request = typename rpc::ApiMessages<Key>::Request;
  template <rpc::ApiKey Key>
  using Reply = async::Task<Result<typename rpc::ApiMessages<Key>::Response>>;
  using ReplicaRequests = std::map<model::ServerId, proto::GetReplicaStatusRequest>;

  const coordinator::Coordinator* active_coordinator() const;
  std::vector<model::Endpoint> endpoints_of(model::ServerId server) const;
  async::Task<Result<std::vector<model::Endpoint>>> locate_coordinator();
  template <rpc::ApiKey Key>
  Reply<Key> call(rpc::Channel& channel, Request<Key> request, async::Duration timeout);
  template <rpc::ApiKey Key>
  Reply<Key> ask_server(model::ServerId server, Request<Key> request);
  template <rpc::ApiKey Key>
  Reply<Key> forward(Request<Key> request);
  // The responses of the servers that gave one; the others are added to `unreachable`.
  async::Task<std::vector<proto::GetReplicaStatusResponse>> ask_replicas(
      ReplicaRequests requests, google::protobuf::RepeatedField<int32_t>& unreachable);

  async::Task<void> check_health(HealthMetrics& metrics);
  async::Task<void> complete_health(proto::GetClusterStatusResponse& response);
  async::Task<proto::GetClusterStatusResponse> coordinator_view(bool may_read_lake);
  async::Task<proto::GetClusterStatusResponse> view_without_coordinator(Error reason) const;
  async::Task<void> add_server_statuses(proto::GetClusterStatusResponse& response);

  const Services& services_;
  Home& home_;
  LocalStatus local_;
  ConnectionHosts hosts_{{}, {}};
  std::shared_ptr<const schemas::Registry> registry_;
  rpc::InProcessChannel own_;
  std::vector<model::Endpoint> coordinator_;  // where the last forwarded request went
  Peers peers_;
  async::StopSource stop_;
};

}  // namespace strom::server
