// The coordinator's side of a GET_REPLICA_STATUS with `readiness`.
#include <algorithm>

#include "rpc/proto/status.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/coordinator/control_client.h"

namespace strom::server {

namespace {

// Each may cost the server a read of a small file.
constexpr size_t kReportsPerRequest = 2000;

coordinator::ReplicaReport replica_report(const proto::PbServerReadiness& server,
                                          const proto::PbReplicaReadiness& replica) {
  using coordinator::StoreReadiness;
  using Role = coordinator::ReplicaReport::Role;
  coordinator::ReplicaReport report{.role = Role::kOffline,
                                    .log_end = model::Offset(replica.log_end_offset()),
                                    .keeps_standbys = server.keeps_standbys(),
                                    .remote_available = server.remote_available()};
  if (replica.role() == "leader") report.role = Role::kLeader;
  if (replica.role() == "follower") report.role = Role::kFollower;
  if (replica.has_leader_epoch()) report.epoch = model::LeaderEpoch(replica.leader_epoch());
  if (replica.has_high_watermark()) report.committed = model::Offset(replica.high_watermark());
  if (replica.has_sealed_end_offset()) report.sealed_end = model::Offset(replica.sealed_end_offset());
  if (replica.store() == "local") report.store = StoreReadiness::kLocal;
  if (replica.store() == "warm") report.store = StoreReadiness::kWarm;
  return report;
}

Status check_responder(const coordinator::Receiver& to, const proto::GetReplicaStatusResponse& response) {
  const proto::PbServerReadiness& readiness = response.readiness();
  // After a stale DNS answer, another process may have responded.
  if (response.has_readiness() && to.incarnation != model::kNoIncarnation &&
      (readiness.server_id() != to.server.value || readiness.incarnation() != to.incarnation.value)) {
    return make_error(ErrorCode::kNetwork,
                      "expected incarnation {} of server {}, but reached {} of server {}", to.incarnation,
                      to.server, readiness.incarnation(), readiness.server_id());
  }
  return {};
}

coordinator::ProbeResult reported_probe(const proto::PbProbe& probe) {
  // The limit is far above any timeout, and keeps sums of durations from overflowing.
  const auto duration = [](int64_t ms) {
    return std::chrono::milliseconds(std::clamp<int64_t>(ms, 0, INT32_MAX));
  };
  if (probe.has_failing_ms()) return {.failing = duration(probe.failing_ms()), .detail = probe.detail()};
  if (probe.has_passing_ms()) return {.passing = duration(probe.passing_ms())};
  return {};
}

std::optional<coordinator::Findings> reported_findings(const proto::PbServerReadiness& readiness) {
  if (!readiness.has_findings()) return std::nullopt;
  const proto::PbFindings& message = readiness.findings();
  coordinator::Findings findings{.disk = reported_probe(message.disk()),
                                 .space = reported_probe(message.space()),
                                 .wal = reported_probe(message.wal()),
                                 .store = reported_probe(message.store())};
  for (const proto::PbProbe& peer : message.peers())
    findings.peers[model::ServerId(peer.peer())] = reported_probe(peer);
  return findings;
}

}  // namespace

async::Task<Result<coordinator::ReplicaReports>> RpcControlClient::report_replicas(
    coordinator::Receiver to, std::vector<model::TableBucket> buckets, async::Deadline deadline) {
  rpc::Channel* server = STROM_CO_TRY(channel(to.server));
  coordinator::ReplicaReports reports;
  for (size_t first = 0; first == 0 || first < buckets.size(); first += kReportsPerRequest) {
    proto::GetReplicaStatusRequest request;
    request.set_readiness(true);
    for (size_t i = first; i < std::min(buckets.size(), first + kReportsPerRequest); ++i)
      write(buckets[i], *request.add_buckets());
    const auto response = STROM_CO_TRY(
        co_await rpc::call<rpc::ApiKey::kGetReplicaStatus>(*server, std::move(request), deadline));
    const proto::PbServerReadiness& readiness = response.readiness();
    STROM_CO_TRY(check_responder(to, response));
    for (const proto::PbReplicaStatus& unreported : response.replicas())
      reports[table_bucket(unreported.bucket())] = {};
    for (const proto::PbReplicaReadiness& replica : readiness.replicas())
      reports[table_bucket(replica.bucket())] = replica_report(readiness, replica);
  }
  co_return reports;
}

async::Task<Result<std::optional<coordinator::Findings>>> RpcControlClient::poll_findings(
    coordinator::Receiver to, model::CoordinatorEpoch epoch, coordinator::StallPoll poll,
    async::Deadline deadline) {
  rpc::Channel* server = STROM_CO_TRY(channel(to.server));
  proto::GetReplicaStatusRequest request;
  request.set_readiness(true);
  proto::PbStallPoll& message = *request.mutable_poll();
  message.set_timeout_ms(std::chrono::duration_cast<std::chrono::milliseconds>(poll.timeout).count());
  message.set_coordinator_epoch(epoch.value);
  message.set_probe_store(poll.probe_store);
  for (const model::ServerId peer : poll.probe_peers) message.add_probe_peers(peer.value);
  for (const coordinator::StallCause cause : poll.verdict)
    message.add_verdict(std::string(stall_cause_name(cause)));
  const auto response =
      STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kGetReplicaStatus>(*server, std::move(request), deadline));
  STROM_CO_TRY(check_responder(to, response));
  co_return reported_findings(response.readiness());
}

}  // namespace strom::server
