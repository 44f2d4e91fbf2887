#include "server/groups/restored_offsets.h"

#include <charconv>
#include <set>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/logging.h"
#include "model/node_paths.h"
#include "server/groups/coordinate.h"

namespace strom::server {

using async::Task;
using coordinator::RestoredEnds;
using kafka::GroupRow;

namespace {

constexpr async::Duration kClampPause = std::chrono::milliseconds(200);
// A log without a leader holds up the groups for this long. Its offsets then return to its remote end.
constexpr async::Duration kClampPatience = std::chrono::minutes(1);
// This allows for the difference between the clocks of the old servers and of the restore.
constexpr Millis kRestoreClockMargin = std::chrono::minutes(10);

// An earlier release does not clamp, so it may have served the groups since the restore.
bool is_after_restore(const kafka::CommittedOffset& offset, model::Timestamp restored) {
  return offset.committed - kRestoreClockMargin.count() > restored;
}

// Calls `visit(bucket, offset)` for the row's committed or pending offsets from before the restore.
template <class Row, class Visit>
void visit_restored_offsets(Row& row, model::Timestamp restored, Visit visit) {
  if (row.bucket && row.offset && !is_after_restore(*row.offset, restored)) visit(*row.bucket, *row.offset);
  if (!row.transaction) return;
  for (auto& pending : row.transaction->offsets) {
    if (!is_after_restore(pending.value, restored)) visit(pending.bucket, pending.value);
  }
}

// Returns whether the row had members.
bool remove_restored_members(GroupRow& row, model::Timestamp now) {
  if (row.consumers && !row.consumers->members.empty()) {
    row.consumers = kafka::ConsumerMembership{
        .epoch = row.consumers->epoch, .assignment_epoch = row.consumers->epoch, .emptied = now};
    return true;
  }
  if (!row.membership || row.membership->members.empty()) return false;
  kafka::Membership empty;
  empty.generation = row.membership->generation;
  empty.protocol_type = row.membership->protocol_type;
  empty.emptied = now;
  row.membership = std::move(empty);
  return true;
}

class ClampingGroupStore final : public GroupStore {
 public:
  ClampingGroupStore(std::unique_ptr<GroupStore> store, GroupShard& shard, model::BucketId bucket)
      : store_(std::move(store)),
        shard_(shard),
        node_(fmt::format("{}/{}", model::node_paths::kRestoredGroups, bucket)) {}

  bool is_leader() const override { return store_->is_leader(); }
  bool is_replicated() const override { return store_->is_replicated(); }
  bool may_exist(const model::TableBucket& bucket) const override { return store_->may_exist(bucket); }
  Task<Status> write(std::span<const GroupRow> rows) override { return store_->write(rows); }

  Task<Status> load(std::function<void(GroupRow)> restore) override {
    const Services& services = shard_.services;
    const auto read = [node = node_](Home& home) { return home.metastore.get(node); };
    const auto marker = STROM_CO_TRY(co_await services.home(read));
    if (!marker) co_return co_await store_->load(std::move(restore));
    const std::string_view time = as_text(marker->data);
    model::Timestamp restored(INT64_MAX);
    std::from_chars(time.data(), time.data() + time.size(), restored.value);
    std::vector<GroupRow> rows;
    STROM_CO_TRY(co_await store_->load([&rows](GroupRow row) { rows.push_back(std::move(row)); }));
    const RestoredEnds ends = STROM_CO_TRY(co_await await_ends(rows, restored));
    const std::vector<GroupRow> changed = clamp_group_rows(rows, ends, restored, services.now());
    if (!changed.empty()) STROM_CO_TRY(co_await store_->write(changed));
    const auto remove = [node = node_](Home& home) {
      return home.metastore.commit({metastore::Operation::remove(node)});
    };
    STROM_CO_TRY(co_await services.home(remove));  // It is rejected only if the node is gone.
    for (GroupRow& row : rows) restore(std::move(row));
    co_return Status();
  }

 private:
  Task<Result<RestoredEnds>> await_ends(const std::vector<GroupRow>& rows, model::Timestamp restored) {
    std::map<model::TableBucket, model::Offset> highest;
    std::vector<model::TableBucket> open;
    const auto note = [&](const model::TableBucket& bucket, const kafka::CommittedOffset& value) {
      const auto [entry, added] = highest.try_emplace(bucket, value.offset);
      entry->second = std::max(entry->second, value.offset);
      if (added) open.push_back(bucket);
    };
    for (const GroupRow& row : rows) visit_restored_offsets(row, restored, note);
    async::EventLoop& loop = shard_.scope.loop();
    const async::Instant until = loop.now() + kClampPatience;
    RestoredEnds ends;
    while (!shard_.scope.stopping() && is_leader()) {
      const auto read = [buckets = std::exchange(open, {})](Home& home) {
        return coordinator::read_restored_ends(home.metastore, home.loop, buckets);
      };
      for (const auto& [bucket, end] : STROM_CO_TRY(co_await shard_.services.home(read))) {
        ends[bucket] = end;
        if (!end.is_final && highest.at(bucket) > end.offset) open.push_back(bucket);
      }
      if (open.empty() || loop.now() >= until) co_return ends;
      co_await async::sleep_for(loop, kClampPause, &shard_.scope.stop_source());
    }
    co_return make_error(ErrorCode::kNotLeaderOrFollower, "the group's coordinator has changed; retry");
  }

  const std::unique_ptr<GroupStore> store_;
  GroupShard& shard_;
  const std::string node_;
};

}  // namespace

std::vector<GroupRow> clamp_group_rows(std::vector<GroupRow>& rows, const RestoredEnds& ends,
                                       model::Timestamp restored, model::Timestamp now) {
  std::vector<GroupRow> changed;
  std::set<std::string> groups;
  for (GroupRow& row : rows) {
    bool is_clamped = false;
    visit_restored_offsets(
        row, restored, [&](const model::TableBucket& bucket, kafka::CommittedOffset& value) {
          // The ID of a bucket that was not restored may be issued again.
          const auto found = ends.find(bucket);
          const model::Offset end = found != ends.end() ? found->second.offset : model::Offset(0);
          if (value.offset <= end) return;
          if (found != ends.end()) {
            log_warn(
                "groups",
                "clamped a group's offset to the end of the restored log group={} bucket={} from={} to={}",
                printable(row.group), bucket, value.offset, end);
            groups.insert(row.group);
          }
          value.offset = end;
          value.leader_epoch = model::LeaderEpoch(-1);
          is_clamped = true;
        });
    if (is_clamped) changed.push_back(row);
  }
  for (GroupRow& row : rows) {
    if (groups.contains(row.group) && remove_restored_members(row, now)) changed.push_back(row);
  }
  // A write may take partial effect, and its repetition finds a group only by an offset that is still high.
  std::ranges::reverse(changed);
  return changed;
}

std::unique_ptr<GroupStore> with_clamped_offsets(std::unique_ptr<GroupStore> store, GroupShard& shard,
                                                 model::BucketId bucket) {
  return std::make_unique<ClampingGroupStore>(std::move(store), shard, bucket);
}

Task<void> clamp_restored_groups(GroupShard& shard) {
  while (co_await async::sleep_for(shard.scope.loop(), kClampPause, &shard.scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    const auto left = co_await shard.services.home(
        [](Home& home) { return home.metastore.children(std::string(model::node_paths::kRestoredGroups)); });
    if (!left.ok()) continue;
    if (left->empty()) break;
    for (const model::TableBucket& bucket : shard.led_buckets()) {
      if (!contains(*left, fmt::to_string(bucket.bucket.value))) continue;
      const GroupCall call{shard.services, bucket, GroupConsistency::kImmediate,
                           shard.scope.deadline_after(kClampPause)};
      (void)co_await on_groups(call, [](kafka::GroupSet&, kafka::GroupTime) { return true; });
    }
  }
}

}  // namespace strom::server
