#include "server/refill/refills.h"

#include "coordinator/replace/rebuild.h"
#include "coordinator/replace/refill.h"

namespace strom::server {

using async::Task;
using coordinator::AdvanceRefill;
using coordinator::TableState;
using model::Refill;

namespace {

constexpr async::Duration kRefillAbandonedAfter = std::chrono::seconds(5);
constexpr async::Duration kRefillLeaseForgottenAfter = std::chrono::minutes(10);
constexpr async::Duration kRefillWatchPause = std::chrono::milliseconds(500);
constexpr Millis kSuccessorReadFor = std::chrono::minutes(10);  // by queries that began during the refill

}  // namespace

Refills::Refills(const Services& home, coordinator::Coordinator& coordinator, coordinator::Lake& lake,
                 Keepers keepers, ServerChannels channels)
    : home_(home),
      coordinator_(coordinator),
      state_(coordinator.state()),
      lake_(lake),
      dropped_(keepers.dropped),
      replacements_(keepers.replacements),
      scope_(home.loop()),
      site_{coordinator, std::move(channels), scope_} {}

void Refills::start() {
  first_own_id_ = state_.next_replacement_id;
  scope_.spawn(keep_watching());
}

Refills::Lease& Refills::lease_of(const model::TablePath& table, model::ReplacementId id) {
  return leases_.try_emplace({table, id}, Lease{scope_.loop().now()}).first->second;
}

bool Refills::has_lapsed(const Lease& lease, async::Duration limit) const {
  return lease.has_left || scope_.loop().now() >= lease.heard + limit;
}

void Refills::ensure_job(const TableState& table) {
  const Refill& refill = table.registration.refill;
  if (!refill.is_active() || refill.step == Refill::Step::kLost || jobs_.contains(table.id())) return;
  const auto job =
      std::make_shared<RefillJob>(RefillJob::Surroundings{home_, site_, lake_, replacements_}, table);
  jobs_[table.id()] = job;
  scope_.spawn(run_job(job, table.path, table.id()));
}

Task<void> Refills::run_job(std::shared_ptr<RefillJob> job, model::TablePath path, model::TableId table) {
  co_await job->run();
  jobs_.erase(table);
  lease_of(path, job->id()).failure = job->failure();
  const TableState* found = state_.find_table(table);
  if (found != nullptr && coordinator_.leads() && !scope_.stopping()) ensure_job(*found);
}

bool Refills::is_needed(const TableState& successor) {
  const model::ReplacementId id(model::successor_number(successor.path.table).value());
  const auto copies_it = [&](const TableState& table) {
    return table.registration.refill.copies_from(successor.id());
  };
  const TableState* table = state_.find_table(model::public_path(successor.path));
  if (table != nullptr && copies_it(*table)) return true;
  for (const auto& [number, dropped] : state_.dropped) {
    if (dropped.can_undrop() && copies_it(dropped.table)) return true;
  }
  if (table == nullptr) return false;
  if (const auto found = state_.replacements.find(id); found != state_.replacements.end()) {
    const model::Replacement& record = found->second.record;
    return record.table == table->id() && record.filled != model::kNoTimestamp &&
           home_.now() < record.filled + kSuccessorReadFor.count();
  }
  return !is_decided({.table = table->id(), .id = id}) &&
         !has_lapsed(lease_of(table->path, id), kRefillLease);
}

std::vector<coordinator::Event> Refills::due_events(bool& has_work) {
  std::vector<coordinator::Event> due;
  for (const auto& [path, table] : state_.tables) {
    const Refill& refill = table.registration.refill;
    if (model::successor_number(path.table) && !coordinator::is_rebuild_successor(table)) {
      has_work = true;
      if (!is_needed(table))
        due.emplace_back(coordinator::DropTable{
            .path = path, .ignore_if_missing = true, .id = table.id(), .is_successor = true});
    }
    // Records may have ended while the table was dropped, or in a restore. No record has the ID 0.
    if ((refill.held_since || refill.held_ttl || refill.held_snapshot) &&
        coordinator::with_holds(state_, table.id(), refill) != refill)
      due.emplace_back(coordinator::ReleaseReplacements{table.id(), model::ReplacementId(0)});
    if (refill.count == 0) continue;
    ensure_job(table);
    const bool holds_up_others = refill.copies() || refill.is_restoring_lake();
    has_work = has_work || holds_up_others;
    if (holds_up_others && !refill.is_abandoned &&
        has_lapsed(lease_of(path, refill.id), kRefillAbandonedAfter))
      due.emplace_back(AdvanceRefill{table.id(), refill.id, AdvanceRefill::Kind::kAbandon});
  }
  return due;
}

Task<void> Refills::keep_watching() {
  while (!scope_.stopping()) {
    if (!(co_await coordinator_.until_leads()).ok()) co_return;  // A name has no table during a switch.
    bool has_work = false;
    std::vector<coordinator::Event> due = due_events(has_work);
    has_work = has_work || !due.empty();
    // The next pass repeats an event that fails.
    for (coordinator::Event& event : due) (void)co_await coordinator_.submit(std::move(event));
    std::erase_if(leases_, [&](const auto& entry) {
      return scope_.loop().now() >= entry.second.heard + kRefillLeaseForgottenAfter;
    });
    if (!has_work) co_await coordinator_.changed().wait(scope_.until_stopped());
    co_await async::sleep_for(scope_.loop(), kRefillWatchPause, &scope_.stop_source());
  }
}

}  // namespace strom::server
