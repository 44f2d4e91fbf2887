#include "server/refill/successor_checks.h"

#include <algorithm>

#include "coordinator/wal/rules.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/proto/status.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;

namespace {

constexpr int64_t kSmallCopyBytes = int64_t{16} << 20;
constexpr async::Duration kRoomRequestTimeout = std::chrono::seconds(2);
constexpr async::Duration kRefillUploadPatience = std::chrono::seconds(10);
constexpr int kRefillUploadsPerRequest = 5000;

}  // namespace

Task<bool> has_room_for_copy(const Services& home, const RefillSite& site, model::TableId table) {
  coordinator::KeepDropped size;
  DropPreparation measurement(home, site.coordinator, site.channels, table, site.scope);
  co_await measurement.measure(size);
  if (size.local_bytes < kSmallCopyBytes) co_return true;
  std::vector<model::ServerId> servers;
  for (const auto& [id, registration] : site.coordinator.state().servers) servers.push_back(id);
  double room = 0;
  for (const model::ServerId server : servers) {
    const auto response = co_await rpc::call<rpc::ApiKey::kGetServerStatus>(
        site.channels(server), proto::GetServerStatusRequest(),
        site.scope.deadline_after(kRoomRequestTimeout));
    if (!response.ok() || response->status().directories().empty()) co_return true;
    for (const proto::PbDataDirectory& disk : response->status().directories()) {
      if (!disk.has_free_bytes()) co_return true;
      room += std::max(0.0, static_cast<double>(disk.free_bytes()) -
                                (static_cast<double>(disk.total_bytes()) * (1 - disk.write_limit_ratio())));
    }
  }
  co_return room >= static_cast<double>(size.local_bytes);
}

BackupUploads::BackupUploads(const Services& home, const coordinator::TableState& table,
                             const std::vector<model::TableBucket>& buckets) {
  if (home.facts().backup_dir.empty() || coordinator::is_diskless(table)) return;
  for (const model::TableBucket& bucket : buckets) targets_[bucket] = std::nullopt;
}

Task<bool> BackupUploads::poll(const RefillSite& site) {
  const coordinator::State& state = site.coordinator.state();
  std::erase_if(targets_, [&](const auto& entry) { return !state.find_bucket(entry.first); });
  std::map<model::ServerId, proto::BackupFlushRequest> requests;
  std::string error;
  for (const auto& [bucket, target] : targets_) {
    const model::ServerId leader = state.find_bucket(bucket)->bucket->leadership.leader;
    if (!state.is_reachable(leader)) error = fmt::format("bucket {} has no leader", bucket);
    if (!state.is_reachable(leader) || requests[leader].buckets_size() >= kRefillUploadsPerRequest) continue;
    proto::PbBackupBucket& asked = *requests[leader].add_buckets();
    write(bucket, *asked.mutable_bucket());
    if (target) asked.set_target(target->value);
  }
  for (const auto& [server, request] : requests) {
    const auto response = co_await rpc::call<rpc::ApiKey::kBackupFlush>(
        site.channels(server), request, site.scope.deadline_after(kRefillUploadPatience));
    if (!response.ok()) error = response.error().message;
    for (int i = 0; response.ok() && i < response->buckets_size(); ++i) {
      const proto::PbBackupBucket& one = response->buckets(i);
      if (one.has_error()) error = one.error();
      if (one.has_target()) targets_[table_bucket(one.bucket())] = model::Offset(one.target());
      if (one.uploaded()) targets_.erase(table_bucket(one.bucket()));
    }
  }
  const async::Instant now = site.scope.loop().now();
  if (error_.empty()) failing_since_ = now;
  error_ = targets_.empty() ? "" : std::move(error);
  co_return targets_.empty() || (!error_.empty() && now >= failing_since_ + kRefillUploadPatience);
}

}  // namespace strom::server
