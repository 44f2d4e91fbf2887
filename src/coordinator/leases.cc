#include "coordinator/leases.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/admission.h"

namespace strom::coordinator {

using async::Task;
using model::BucketNumbers;
using model::NumbersKind;

namespace {

// How often a change is tried whose snapshots go meanwhile.
constexpr int kTries = 5;

// The id becomes the name of a node and of a directory.
Status check_id(const std::string& id) {
  const bool is_name =
      !id.empty() && id.size() <= 200 && id != "." && id != ".." &&
      std::ranges::none_of(id, [](char c) { return c == '/' || (c >= 0 && c < ' ') || c == 127; });
  if (is_name) return {};
  return make_error(ErrorCode::kUnknownServerError,
                    "invalid lease ID '{}': expected a valid file name of 1 to 200 bytes", id);
}

bool exists(const State& state, const TableBucket& bucket, int64_t snapshot) {
  const auto place = state.find_bucket(bucket);
  return place &&
         std::ranges::any_of(place->bucket->snapshots, [&](auto& one) { return one.id == snapshot; });
}

}  // namespace

// The lease as it is, or a new one. What could not be read before is read again; a file that is lost, and
// what went with its table, is forgotten.
Task<Result<Leases::Current>> Leases::current(std::string id) {
  auto found = coordinator_.state().leases.find(id);
  if (found == coordinator_.state().leases.end()) co_return Current();
  Current now{found->second, {}};
  LeaseState& lease = now.lease;
  for (TableId table : std::exchange(lease.unread, {})) {
    auto numbers = co_await files_.read(NumbersKind::kLease, lease.node.files.at(table));
    if (!numbers.ok() && numbers.code() != ErrorCode::kUnknownServerError) co_return numbers.error();
    if (numbers.ok()) {
      lease.snapshots.merge(*numbers);
    } else {
      now.changed.insert(table);
    }
  }
  std::erase_if(lease.snapshots, [&](const auto& entry) {
    const bool gone = !exists(coordinator_.state(), entry.first, entry.second);
    if (gone) now.changed.insert(entry.first.table);
    return gone;
  });
  co_return now;
}

// Writes the files of the tables that changed, then the node.
Task<Status> Leases::save(std::string id, LeaseState lease, std::set<TableId> changed) {
  BucketNumbers numbers;
  for (const auto& entry : lease.snapshots) {
    if (changed.contains(entry.first.table)) numbers.insert(entry);
  }
  for (TableId table : changed) lease.node.files.erase(table);
  auto written = co_await files_.write(NumbersKind::kLease, id, std::move(numbers));
  Status saved = written.ok() ? Status() : Status(written.error());
  if (saved.ok()) {
    lease.node.files.merge(*written);
    saved = co_await coordinator_.submit(SaveLease{id, std::move(lease)});
  }
  if (saved.ok()) co_return saved;
  // Only this coordinator knows of the files, if it leads: a commit of unknown outcome has ended that.
  if (const auto permit = co_await coordinator_.permit_release(); permit.ok())
    (void)co_await files_.delete_unused(*permit, coordinator_.state(), NumbersKind::kLease, id);
  co_return saved;
}

Task<Result<BucketNumbers>> Leases::acquire(std::string id, async::Duration duration,
                                            BucketNumbers snapshots) {
  STROM_CO_TRY(check_id(id));
  if (!has_only_znode_characters(id) && !coordinator_.state().leases.contains(id)) {
    // Without the ID: some clients can't decode a message that is not UTF-8.
    co_return make_error(ErrorCode::kUnknownServerError,
                         "invalid lease ID: expected UTF-8 without control characters, private-use "
                         "characters or characters from U+FFF0 up");
  }
  const auto turn = co_await files_.take_turn(NumbersKind::kLease, id);
  Status saved;
  for (int i = 0; i < kTries; ++i) {
    STROM_CO_TRY(coordinator_.check_leads());
    auto [lease, changed] = STROM_CO_TRY(co_await current(id));
    BucketNumbers missing;
    for (const auto& [bucket, snapshot] : snapshots) {
      if (!exists(coordinator_.state(), bucket, snapshot)) {
        missing[bucket] = snapshot;
      } else if (int64_t& leased = lease.snapshots.try_emplace(bucket, -1).first->second;
                 leased != snapshot) {
        leased = snapshot;
        changed.insert(bucket.table);
      }
    }
    lease.node.expires = expiration(Timestamp(runtime_.clock().wall_ms()), duration);
    saved = co_await save(id, std::move(lease), std::move(changed));
    if (saved.ok()) ended_();  // another snapshot of the same bucket may have been let go
    if (saved.ok()) co_return missing;
    if (saved.code() != ErrorCode::kKvSnapshotNotExist) break;
  }
  co_return saved.error();
}

Task<Status> Leases::release(std::string id, std::vector<TableBucket> buckets) {
  STROM_CO_TRY(check_id(id));
  const auto turn = co_await files_.take_turn(NumbersKind::kLease, id);
  STROM_CO_TRY(coordinator_.check_leads());
  auto [lease, changed] = STROM_CO_TRY(co_await current(id));
  for (const TableBucket& bucket : buckets) {
    if (lease.snapshots.erase(bucket) > 0) changed.insert(bucket.table);
  }
  Status saved;
  if (lease.snapshots.empty()) {
    saved = co_await coordinator_.submit(DropLease{id});
  } else if (!changed.empty()) {
    saved = co_await save(id, std::move(lease), std::move(changed));
  }
  ended_();
  co_return saved;
}

Task<Status> Leases::drop(std::string id) {
  STROM_CO_TRY(check_id(id));
  const auto turn = co_await files_.take_turn(NumbersKind::kLease, id);
  Status dropped = co_await coordinator_.submit(DropLease{id});
  ended_();
  co_return dropped;
}

Task<void> Leases::drop_expired() {
  const Timestamp now(runtime_.clock().wall_ms());
  std::vector<std::string> expired;
  for (const auto& [id, lease] : coordinator_.state().leases) {
    if (lease.node.expires <= now) expired.push_back(id);
  }
  for (const std::string& id : expired) {
    log_info("coordinator", "snapshot lease expired lease={}", id);
    const auto turn = co_await files_.take_turn(NumbersKind::kLease, id);
    const Status dropped = co_await coordinator_.submit(DropLease{id, true});
    if (!dropped.ok()) co_return;
  }
  if (!expired.empty()) ended_();
}

}  // namespace strom::coordinator
