// RpcControlClient: carries the coordinator's orders to tablet servers as requests, to its own process as to
// any other. Lives on: the coordinator's loop. Upstream counterpart: coordinator/CoordinatorChannelManager.
#pragma once

#include <functional>
#include <vector>

#include "coordinator/ports.h"
#include "rpc/channel.h"

namespace strom::server {

class RpcControlClient final : public coordinator::ControlClient {
 public:
  // The way to a server; null when there is none now. A channel outlives the calls that were begun on it.
  using Channels = std::function<rpc::Channel*(model::ServerId)>;

  // `coordinator`: where clients reach the coordinator, told to all servers. Metadata and leader
  // updates larger than `max_request_bytes` are sent as several requests.
  RpcControlClient(Channels channels, std::vector<model::Endpoint> coordinator, size_t max_request_bytes)
      : channels_(std::move(channels)),
        coordinator_(std::move(coordinator)),
        max_request_bytes_(max_request_bytes) {}

  async::Task<Result<std::vector<std::pair<model::TableBucket, Error>>>> notify_leaders(
      coordinator::Receiver to, model::CoordinatorEpoch epoch,
      std::vector<coordinator::BucketLeadership> buckets, async::Deadline deadline) override;
  async::Task<Status> update_metadata(coordinator::Receiver to, model::CoordinatorEpoch epoch,
                                      std::map<model::ServerId, model::TabletServerRegistration> live_servers,
                                      coordinator::MetadataUpdate update, async::Deadline deadline) override;
  async::Task<Result<std::vector<model::TableBucket>>> stop_replicas(
      coordinator::Receiver to, model::CoordinatorEpoch epoch, std::vector<coordinator::ReplicaStop> replicas,
      async::Deadline deadline) override;
  async::Task<Result<coordinator::LogEnds>> log_ends(coordinator::Receiver to,
                                                     std::vector<model::TableBucket> buckets,
                                                     async::Deadline deadline) override;
  async::Task<Result<int64_t>> ask_log(model::ServerId server, model::TableBucket bucket,
                                       coordinator::LogQuestion question, model::Offset argument,
                                       async::Deadline deadline) override;
  async::Task<Status> notify_snapshot(coordinator::Receiver to, model::CoordinatorEpoch epoch,
                                      model::TableBucket bucket, model::Offset min_retained,
                                      async::Deadline deadline) override;
  // In report_replicas.cc.
  async::Task<Result<coordinator::ReplicaReports>> report_replicas(coordinator::Receiver to,
                                                                   std::vector<model::TableBucket> buckets,
                                                                   async::Deadline deadline) override;
  async::Task<Result<std::optional<coordinator::Findings>>> poll_findings(coordinator::Receiver to,
                                                                          model::CoordinatorEpoch epoch,
                                                                          coordinator::StallPoll poll,
                                                                          async::Deadline deadline) override;
  // In lake/notify_lake_table_offset.cc.
  async::Task<Result<std::vector<model::TableBucket>>> notify_lake(coordinator::Receiver to,
                                                                   model::CoordinatorEpoch epoch,
                                                                   coordinator::LakeNotice notice,
                                                                   async::Deadline deadline) override;

 private:
  Result<rpc::Channel*> channel(model::ServerId server) const;
  bool fits(size_t message_bytes) const;

  Channels channels_;
  std::vector<model::Endpoint> coordinator_;
  size_t max_request_bytes_;
};

}  // namespace strom::server
