#include "server/status/remote_loss.h"

#include <algorithm>
#include <iterator>

#include "server/convert/names.h"
#include "server/storage/log_tiering.h"

namespace strom::server {

namespace {

constexpr size_t kNamedLostBuckets = 20;
constexpr async::Duration kRestoreRetryTime = std::chrono::minutes(2);

struct BucketLossText {
  model::TablePath table;
  std::string message;
};

using DescribeReplica = std::optional<std::string> (*)(replica::Replica&);

std::optional<std::string> describe_only_copy(replica::Replica& replica) {
  if (!replica.has_only_copy()) return std::nullopt;
  return fmt::format(
      "{} bucket {} has rows that may exist only on its leader's disk, and refuses writes until they are "
      "uploaded",
      replica.path(), replica.bucket().bucket);
}

std::vector<BucketLossText> describe_on_shard(TabletShard& shard, DescribeReplica describe) {
  std::vector<BucketLossText> losses;
  for (const auto& [bucket, replica] : shard.replicas.replicas()) {
    if (auto message = describe(*replica)) losses.push_back({replica->path().path, *std::move(message)});
  }
  return losses;
}

// A failure is forgotten unless its bucket is offline, or is still retrying the download.
std::vector<BucketLossText> describe_failed_restores(TabletShard& shard, async::Instant now) {
  std::erase_if(shard.failed_restores, [&](const auto& entry) {
    const bool retries = shard.replicas.is_busy(entry.first) && now < entry.second.at + kRestoreRetryTime;
    return !retries && !shard.replicas.offline().contains(entry.first);
  });
  std::vector<BucketLossText> failures;
  failures.reserve(shard.failed_restores.size());
  for (const auto& [bucket, failure] : shard.failed_restores) {
    failures.push_back({failure.path.path, fmt::format("{} bucket {} cannot download its KV snapshot: {}",
                                                       failure.path, bucket.bucket, failure.reason)});
  }
  return failures;
}

template <class Describe>
async::Task<std::vector<BucketLossText>> describe_shards(const Services& services, Describe on_shard) {
  std::vector<BucketLossText> losses;
  for (size_t shard = 0; shard < services.tablet_shards(); ++shard) {
    std::ranges::move(co_await services.tablet(shard, on_shard, std::vector<BucketLossText>()),
                      std::back_inserter(losses));
  }
  co_return losses;
}

async::Task<std::vector<BucketLossText>> describe_replicas(const Services& services,
                                                           DescribeReplica describe) {
  return describe_shards(services,
                         [describe](TabletShard& shard) { return describe_on_shard(shard, describe); });
}

void add_bucket_losses(std::string_view code, const std::vector<BucketLossText>& losses,
                       model::ServerId server, proto::PbServerStatus& status,
                       std::string_view condition = "have lost files in remote storage") {
  for (size_t i = 0; i < std::min(losses.size(), kNamedLostBuckets + 1); ++i) {
    proto::PbHealthIssue& issue = *status.add_issues();
    issue.set_code(std::string(code));
    issue.set_severity("yellow");
    issue.set_server_id(server.value);
    if (i < kNamedLostBuckets) {
      issue.set_message(losses[i].message);
      issue.set_count(1);
      write(losses[i].table, *issue.mutable_table());
    } else {
      issue.set_message(fmt::format("{} more buckets of tablet server {} {}; see its log", losses.size() - i,
                                    server, condition));
      issue.set_count(static_cast<int64_t>(losses.size() - i));
    }
  }
}

}  // namespace

async::Task<void> add_remote_loss_issues(const Services& services, std::vector<KvSnapshots::Lost> snapshots,
                                         proto::PbServerStatus& status) {
  std::vector<BucketLossText> losses = co_await describe_replicas(services, describe_remote_loss);
  add_bucket_losses("remote_log_lost", losses, services.facts().server, status);
  losses.clear();
  for (const KvSnapshots::Lost& lost : snapshots) {
    losses.push_back(
        {lost.path.path, fmt::format("the latest KV snapshot of {} bucket {} cannot be read or replaced: {}",
                                     lost.path, lost.bucket.bucket, lost.reason)});
  }
  add_bucket_losses("kv_snapshot_lost", losses, services.facts().server, status);
  losses = co_await describe_shards(services, [now = services.loop().now()](TabletShard& shard) {
    return describe_failed_restores(shard, now);
  });
  add_bucket_losses("kv_snapshot_unreadable", losses, services.facts().server, status,
                    "cannot download their KV snapshots");
  losses = co_await describe_replicas(services, describe_only_copy);
  add_bucket_losses("wal_only_copy", losses, services.facts().server, status,
                    "have rows that may exist only on its disk");
  losses = co_await describe_replicas(services, describe_compaction_failure);
  add_bucket_losses("compaction_failing", losses, services.facts().server, status, "are not being compacted");
}

}  // namespace strom::server
