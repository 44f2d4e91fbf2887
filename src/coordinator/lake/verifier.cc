#include "coordinator/lake/verifier.h"

#include <algorithm>
#include <vector>

#include "async/join.h"
#include "base/logging.h"
#include "coordinator/lake/rules.h"

namespace strom::coordinator {

using async::Task;
using model::LakeLineage;

namespace {

constexpr size_t kVerifierLanes = 4;
constexpr int32_t kMaxLooks = 10;
constexpr async::Duration kVerifierTick = std::chrono::milliseconds(250);
// A Strom worker's rounds come sooner than this margin, so its tables cost no further requests.
constexpr async::Duration kRoutineCheckMargin = std::chrono::seconds(20);
constexpr async::Duration kFirstRecheck = std::chrono::seconds(1);
constexpr async::Duration kLatestRecheck = std::chrono::seconds(30);

// Strom does not read Lance.
bool can_be_verified(const TableState& table) {
  return model::TableOptions::parse(table.registration.properties)->lake_format != model::LakeFormat::kLance;
}

}  // namespace

LakeVerifier::LakeVerifier(Coordinator& coordinator, LakeRegistry& registry, const TieringSchedule& schedule,
                           LakePort* port, async::TaskScope& scope)
    : coordinator_(coordinator),
      registry_(registry),
      schedule_(schedule),
      port_(port),
      scope_(scope),
      passed_(scope.loop()) {
  for (size_t i = 0; i < kVerifierLanes; ++i) lanes_.emplace_back(scope.loop());
}

async::Instant LakeVerifier::next_routine_check(TableId table) const {
  const auto found = schedule_.tables().find(table);
  const auto freshness =
      found != schedule_.tables().end() ? found->second.spec.freshness : async::Duration(0);
  return scope_.loop().now() + freshness + kRoutineCheckMargin;
}

Task<void> LakeVerifier::run() {
  while (!scope_.stopping()) {
    std::erase_if(checks_, [this](const auto& entry) { return !schedule_.tables().contains(entry.first); });
    std::vector<TableId> due;
    for (const auto& [id, tiering] : schedule_.tables()) {
      const auto [entry, added] = checks_.try_emplace(id);
      // The catalog has just checked a table that was created or enabled in this term.
      if (added && passed_once_) {
        entry->second.has_seen_lake = true;
        entry->second.due = next_routine_check(id);
      }
      if (entry->second.due <= scope_.loop().now()) due.push_back(id);
    }
    (void)co_await async::for_each(scope_.loop(), std::move(due), kVerifierLanes,
                                   [this](TableId id) { return verify(id, Depth::kMetadata); });
    passed_once_ = true;
    passed_.notify_all();
    co_await async::sleep_for(scope_.loop(), kVerifierTick, &scope_.stop_source());
  }
}

Task<void> LakeVerifier::await_first_pass(async::Deadline deadline) {
  if (!passed_once_) (void)co_await passed_.wait(deadline);
}

Task<Status> LakeVerifier::verify(TableId table, Depth depth) {
  const uint64_t request = ++requests_;
  const auto turn = co_await lanes_[static_cast<size_t>(table.value) % kVerifierLanes].next();
  if (scope_.stopping())
    co_return make_error(ErrorCode::kNotCoordinatorLeader, "the coordinator is shutting down; retry");
  if (const TableState* found = coordinator_.state().find_table(table);
      found != nullptr && awaits_lake_name(*found))
    co_return make_error(ErrorCode::kRequestTimeOut, "the lake table of {} is being switched; retry",
                         found->path);
  const Check previous = checks_[table];
  if (previous.began >= request && previous.depth >= depth) co_return previous.outcome;
  // A doubt is dispelled only by a look as deep as the one that raised it.
  if (previous.doubt) depth = std::max(depth, previous.depth);
  const uint64_t began = requests_;
  const Result<Finding> finding = co_await look(table, depth, kMaxLooks);
  if (finding.code() == ErrorCode::kNotCoordinatorLeader) co_return finding.error();
  if (finding.ok()) co_await settle_hold(table, *finding, !previous.has_seen_lake);
  checks_[table].began = began;
  checks_[table].depth = depth;
  conclude(table, finding);
  co_return checks_[table].outcome;
}

Task<Result<LakeVerifier::Finding>> LakeVerifier::look(TableId table, Depth depth, int32_t attempts) {
  const model::LakeRecord before = STROM_CO_TRY(co_await registry_.record(table));
  const TableState& found = *coordinator_.state().find_table(table);
  const model::SchemaId schema = found.schema_id;
  const Options& options = coordinator_.settings().options;
  if (port_ == nullptr || !options.get(option::kLakeVerify) || !can_be_verified(found)) co_return Finding();
  const std::optional<model::LakeSighting> seen = STROM_CO_TRY(
      co_await port_->inspect(table_info(found), depth == Depth::kFiles,
                              lake_config(coordinator_.state(), coordinator_.settings()).child_options(),
                              scope_.deadline_after(options.get(option::kLakeCatalogTimeout))));
  if (!seen) co_return Finding();
  const model::LakeRecord after = STROM_CO_TRY(co_await registry_.record(table));
  // The lake may have followed an ALTER TABLE that this look did not know of.
  if (!seen->damage.empty() && coordinator_.state().find_table(table)->schema_id != schema && attempts > 1)
    co_return co_await look(table, depth, attempts - 1);
  const LakeLineage lineage = model::judge_lineage(before, after, *seen);
  co_return Finding{lineage, model::check_lineage(lineage, after, *seen)};
}

// A restore always starts a coordinator. Later, a lake that is ahead means that a copy of the cluster writes
// to it, which must not take the original's table down.
Task<void> LakeVerifier::settle_hold(TableId table, const Finding& finding, bool is_first) {
  const auto tiering = schedule_.tables().find(table);
  if (tiering == schedule_.tables().end() || tiering->second.paused_until > scope_.loop().now()) co_return;
  // If one of these fails, the next verification of this or the next term tries again.
  (void)co_await registry_.mark_foreign(table, finding.lineage == LakeLineage::kForeign);
  if (is_first && finding.lineage == LakeLineage::kAhead) (void)co_await registry_.hold_writes(table, true);
  // A leader may have started without the offsets, relying on the hold.
  if (model::is_sound(finding.lineage) && (co_await registry_.tiered(table)).ok())
    (void)co_await registry_.hold_writes(table, false);
}

void LakeVerifier::conclude(TableId table, const Result<Finding>& finding) {
  Check& check = checks_[table];
  check.outcome = finding.ok() ? finding->outcome
                               : make_error(ErrorCode::kUnknownServerError, "cannot read the lake table: {}",
                                            finding.error().message);
  check.has_seen_lake = check.has_seen_lake || finding.ok();
  const auto path = coordinator_.state().paths.find(table);
  if (path == coordinator_.state().paths.end()) return;
  if (check.outcome.ok()) {
    if (check.doubt) log_info("coordinator", "lake verified, resuming retention table={}", path->second);
    check.doubt.reset();
    check.failures = 0;
    check.due = next_routine_check(table);
    return;
  }
  const std::string& reason = check.outcome.error().message;
  if (!check.doubt || check.doubt->reason != reason) {
    log_warn("coordinator", "lake not verified, suspending retention table={} reason={}", path->second,
             reason);
    check.doubt = {reason, finding.ok() && finding->lineage > LakeLineage::kUnproven};
  }
  constexpr int32_t kMaxDoublings = 10;
  check.due = scope_.loop().now() +
              std::min(kFirstRecheck * (1 << std::min(check.failures++, kMaxDoublings)), kLatestRecheck);
}

// A round that contradicts the last verification brings the next one forward.
void LakeVerifier::note_round(TableId table, bool succeeded) {
  const auto found = checks_.find(table);
  if (found == checks_.end() || !found->second.has_seen_lake) return;
  Check& check = found->second;
  if (succeeded && !check.doubt) check.due = next_routine_check(table);
  if (!succeeded && !check.doubt) check.due = scope_.loop().now();
  if (succeeded && check.doubt) check.due = std::min(check.due, scope_.loop().now() + kFirstRecheck);
}

const LakeDoubt* LakeVerifier::doubt(TableId table) const {
  const auto found = checks_.find(table);
  return found != checks_.end() && found->second.doubt ? &*found->second.doubt : nullptr;
}

}  // namespace strom::coordinator
