// The part of DroppedTables that brings a table back. Only a replica that opens its log can tell whether that
// is complete (INV-13), so the table is attached first, and dropped again if a bucket has lost rows.
#include <algorithm>

#include "base/logging.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/lake/lake.h"
#include "server/coordinator/attached_buckets.h"
#include "server/coordinator/dropped_tables.h"

namespace strom::server {

using async::Task;
using model::TableBucket;
using model::TableId;
using model::TablePath;

namespace {

Result<const coordinator::DroppedState*> choose_entry(const coordinator::State& state, const TablePath& path,
                                                      std::optional<TableId> id) {
  auto entries = coordinator::dropped_named(state, path);
  if (id) std::erase_if(entries, [&](const auto* one) { return one->entry.id != *id; });
  if (entries.empty()) return no_dropped_table(path, id);
  const auto chosen = std::ranges::find_if(entries, &coordinator::DroppedState::can_undrop);
  if (chosen != entries.end()) return *chosen;
  return make_error(ErrorCode::kTableNotExist, "dropped table {} cannot be undropped, because {}", path,
                    entries.front()->is_lost ? "a restore or an older release has removed its replicas"
                                             : "its data has expired or was purged");
}

}  // namespace

Task<Status> DroppedTables::attach(coordinator::UndropTable event, std::string client) {
  return lake_.catalog().submit_undrop(std::move(event), std::move(client));
}

Task<Result<UndropOutcome>> DroppedTables::undrop(TablePath path, std::optional<TableId> id, bool accept_loss,
                                                  std::string client) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const coordinator::State& state = coordinator_.state();
  if (const auto* table = state.find_table(path); table != nullptr && table->id() == id) {  // It is a retry.
    const AttachedBuckets buckets = survey_buckets(coordinator_, *table);
    co_return UndropOutcome{{.id = *id, .path = path, .dropped = model::kNoTimestamp}, buckets.leaderless()};
  }
  const coordinator::DroppedState& dropped = *STROM_CO_TRY(choose_entry(state, path, id));
  const UndropOutcome outcome{.entry = dropped.entry,
                              .created_database = !state.databases.contains(path.database),
                              .may_lack_rows = coordinator::undrop_risk(state, dropped).has_value()};
  const coordinator::UndropTable event{outcome.entry.id, accept_loss};
  STROM_CO_TRY(coordinator_.check(event));
  STROM_CO_TRY(co_await attach(event, client));
  if (outcome.may_lack_rows) salvage_.note_origin(event.table, coordinator::Salvage::Origin::kUndrop);
  // NOLINTNEXTLINE(cppcoreguidelines-avoid-capturing-lambda-coroutines): await_leaders() owns and awaits it.
  const auto drop_again = [&](TableBucket lost) -> Task<Error> {
    const model::DroppedTable& entry = outcome.entry;
    const coordinator::KeepDropped keep{
        .dropped = entry.dropped, .expires = entry.expires, .protected_until = entry.protected_until};
    const Status is_kept = co_await drop_and_keep(entry.id, keep, client);
    co_return make_error(ErrorCode::kIneligibleReplica,
                         "no replica has all acknowledged rows of bucket {0} of table {1}{2}; restore the "
                         "log's files, or run `strom table undrop {1} --id {3} --accept-loss`",
                         lost, entry.path, is_kept.ok() ? "" : ", which is back with that bucket offline",
                         entry.id);
  };
  co_return co_await await_leaders(outcome, accept_loss, drop_again);
}

Task<Result<UndropOutcome>> DroppedTables::await_leaders(UndropOutcome outcome, bool accept_loss,
                                                         RollBack roll_back) {
  const model::DroppedTable& entry = outcome.entry;
  const async::Instant limit = scope_.loop().now() + kAttachedLeadersWithin;
  std::set<TableBucket> elected;
  while (const coordinator::TableState* table = coordinator_.state().find_table(entry.id)) {
    AttachedBuckets buckets = survey_buckets(coordinator_, *table);
    if (!buckets.lost.empty() && !accept_loss) co_return co_await roll_back(buckets.lost.front());
    outcome.leaderless_buckets = buckets.leaderless();
    if ((buckets.opening == 0 && buckets.lost.empty()) || scope_.loop().now() >= limit || scope_.stopping() ||
        !coordinator_.leads())
      break;
    for (const TableBucket& bucket : buckets.lost) {
      outcome.may_lack_rows = true;
      if (!elected.contains(bucket) && (co_await salvage_.elect(bucket, model::kNoServer, true)).ok())
        elected.insert(bucket);
    }
    co_await async::sleep_for(scope_.loop(), kAttachedLeadersPoll, &scope_.stop_source());
  }
  if (outcome.may_lack_rows)
    log_warn("coordinator", "undropped a table with an accepted loss table={} table_id={}", entry.path,
             entry.id);
  co_return outcome;
}

}  // namespace strom::server
