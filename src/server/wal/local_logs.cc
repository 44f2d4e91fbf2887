#include "server/wal/local_logs.h"

#include <algorithm>

#include "async/join.h"
#include "replica/wal_durability.h"

namespace strom::server {

using async::Task;
using remote::wal::Chunk;
using remote::wal::kObjectBytes;

namespace {

constexpr size_t kConcurrentWalRolls = 16;
// It is charged for each chunk besides its batches, which keeps an object below the limit of entries.
constexpr size_t kChunkOverhead = kObjectBytes / remote::wal::kMaxEntries + 1;

using ReplicaRef = std::shared_ptr<replica::Replica>;

struct Collected {
  std::vector<Chunk> chunks = {};
  size_t budget = 0;      // what is left of it
  size_t left_bytes = 0;  // that did not fit
};

// Returns null unless this server leads the bucket as a diskless one.
ReplicaRef diskless_leader(TabletShard& shard, const model::TableBucket& bucket) {
  const auto found = shard.replicas.replicas().find(bucket);
  return found != shard.replicas.replicas().end() && found->second->wal_term() != nullptr ? found->second
                                                                                          : nullptr;
}

// The bucket that has waited longest goes first.
Task<Collected> collect_on_shard(TabletShard& shard, std::string stream, size_t budget) {
  std::vector<ReplicaRef> waiting;
  for (const ReplicaRef& replica : shard.replicas.index().of(replica::ReplicaKind::kDiskless)) {
    const replica::WalDurability* wal = replica->wal();
    if (wal != nullptr && wal->has_batches() && wal->term()->span.stream == stream)
      waiting.push_back(replica);
  }
  std::ranges::sort(waiting, {}, [](const ReplicaRef& replica) {
    return std::pair(replica->wal_term()->waiting_since, replica->bucket());
  });
  Collected collected{.budget = budget};
  for (const ReplicaRef& replica : waiting) {
    const model::Offset end = replica->log().end_offset();
    while (collected.budget > kChunkOverhead) {
      auto chunk = co_await replica->wal()->read(collected.budget);
      if (!chunk.ok() && replica->is_leader()) shard.replicas.end_term(replica->bucket(), chunk.error());
      if (!chunk.ok() || !*chunk) break;
      collected.budget -= std::min(collected.budget, (*chunk)->batches.size() + kChunkOverhead);
      collected.chunks.push_back(**std::move(chunk));
      if (collected.chunks.back().entry.end >= end) break;
    }
    if (collected.budget <= kChunkOverhead && replica->wal()->has_batches())
      collected.left_bytes +=
          replica->wal_term()->copy_from ? kObjectBytes : replica->wal_term()->unsent_bytes;
  }
  co_return collected;
}

bool commit_on_shard(TabletShard& shard, const std::vector<remote::wal::Entry>& committed,
                     const remote::wal::Seal& sealed) {
  for (const remote::wal::Entry& entry : committed) {
    if (const ReplicaRef replica = diskless_leader(shard, entry.term.bucket)) replica->wal()->commit(entry);
  }
  for (const auto& [bucket, epoch] : sealed.epochs) {
    const ReplicaRef replica = diskless_leader(shard, bucket);
    if (replica != nullptr && replica->leader_epoch() <= epoch)
      shard.replicas.end_term(bucket, {ErrorCode::kFencedLeaderEpoch, "its successor has sealed it"});
  }
  return true;
}

// A log that fails to roll takes its directory offline, and the bucket then fails over.
Task<Status> roll_on_shard(TabletShard& shard, remote::wal::Term term, model::Offset end) {
  const ReplicaRef replica = diskless_leader(shard, term.bucket);
  if (replica == nullptr || replica->log().segments().back().base_offset >= end) co_return Status();
  co_return co_await replica->log().roll();
}

bool end_terms_on_shard(TabletShard& shard, const std::set<std::string>& streams) {
  for (const ReplicaRef& replica : shard.replicas.index().of(replica::ReplicaKind::kDiskless)) {
    if (replica->wal_term() != nullptr && streams.contains(replica->wal_term()->span.stream))
      shard.replicas.end_term(replica->bucket(), {ErrorCode::kStorage, "its write-ahead stream has ended"});
  }
  return true;
}

}  // namespace

bool LocalLogs::announce(size_t bytes) {
  const size_t before = waiting_.fetch_add(bytes);
  return before == 0 || (before < kObjectBytes && before + bytes >= kObjectBytes);
}

Task<std::vector<Chunk>> LocalLogs::collect(std::string stream) {
  waiting_ = 0;
  std::vector<Chunk> chunks;
  size_t budget = kObjectBytes;
  ++first_shard_;
  for (size_t i = 0; i < home_.tablet_shards(); ++i) {
    Collected collected = co_await home_.tablet(
        (first_shard_ + i) % home_.tablet_shards(),
        [stream, budget](TabletShard& shard) { return collect_on_shard(shard, stream, budget); },
        Collected());
    std::ranges::move(collected.chunks, std::back_inserter(chunks));
    budget = collected.budget;
    waiting_ += collected.left_bytes;
  }
  co_return chunks;
}

Task<void> LocalLogs::commit(std::vector<remote::wal::Entry> committed, remote::wal::Seal sealed) {
  std::vector<std::vector<remote::wal::Entry>> by_shard(home_.tablet_shards());
  for (const remote::wal::Entry& entry : committed) by_shard[home_.owner(entry.term.bucket)].push_back(entry);
  std::vector<Task<bool>> calls;
  for (size_t i = 0; i < by_shard.size(); ++i) {
    if (by_shard[i].empty() && sealed.epochs.empty()) continue;
    const auto on_shard = [entries = std::move(by_shard[i]), sealed](TabletShard& shard) {
      return commit_on_shard(shard, entries, sealed);
    };
    calls.push_back(home_.tablet(i, on_shard, false));
  }
  co_await async::when_all(home_.loop(), std::move(calls));
}

Task<remote::wal::Backlog::Ends> LocalLogs::rewind(remote::wal::Backlog::Ends from) {
  remote::wal::Backlog::Ends rewound;
  for (const auto& start : from) {
    const auto on_shard = [term = start.first, offset = start.second](TabletShard& shard) {
      const ReplicaRef replica = diskless_leader(shard, term.bucket);
      return replica != nullptr && replica->wal_term()->span.epoch == term.epoch &&
             replica->wal()->rewind(offset);
    };
    if (co_await home_.tablet(home_.owner(start.first.bucket), on_shard, false)) rewound.insert(start);
  }
  co_return rewound;
}

Task<void> LocalLogs::roll(remote::wal::Backlog::Ends ends) {
  using End = std::pair<remote::wal::Term, model::Offset>;
  const auto on_owner = [this](End end) {
    return home_.tablet(
        home_.owner(end.first.bucket),
        [end](TabletShard& shard) { return roll_on_shard(shard, end.first, end.second); },
        Services::stopping);
  };
  co_await async::for_each(home_.loop(), std::vector<End>(ends.begin(), ends.end()), kConcurrentWalRolls,
                           on_owner);
}

Task<void> LocalLogs::end_terms(std::set<std::string> streams) {
  for (size_t i = 0; i < home_.tablet_shards(); ++i)
    co_await home_.tablet(
        i, [streams](TabletShard& shard) { return end_terms_on_shard(shard, streams); }, false);
}

Task<bool> LocalLogs::has_only_copy() const {
  const auto on_shard = [](TabletShard& shard) {
    return std::ranges::any_of(shard.replicas.index().of(replica::ReplicaKind::kDiskless),
                               [](const ReplicaRef& one) { return one->has_only_copy(); });
  };
  for (size_t i = 0; i < home_.tablet_shards(); ++i) {
    if (co_await home_.tablet(i, on_shard, false)) co_return true;
  }
  co_return false;
}

}  // namespace strom::server
