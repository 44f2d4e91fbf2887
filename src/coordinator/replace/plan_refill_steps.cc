// A refill after its decision.
#include <algorithm>

#include "coordinator/replace/plan.h"
#include "coordinator/replace/rebuild.h"
#include "coordinator/replace/refill.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using metastore::Operation;
using model::Refill;

namespace {

constexpr size_t kMaxCutBytes = 768 << 10;  // ZooKeeper takes a megabyte.

// One step. A restore may have left the refill without its record.
class RefillStep {
 public:
  RefillStep(const State& state, const TableState& table, const AdvanceRefill& event, Timestamp now)
      : state_(state), table_(table), event_(event), now_(now), refill_(table.registration.refill) {
    if (const auto found = state.replacements.find(event.id); found != state.replacements.end())
      own_ = found->second;
  }

  Result<Plan> plan() && {
    using enum AdvanceRefill::Kind;
    using Step = Refill::Step;
    const AdvanceRefill::Kind kind = event_.kind;
    const bool copies = refill_.copies();
    if (kind == kCut && refill_.step == Step::kDecided) {
      STROM_TRY(cut());
    } else if ((kind == kFill && refill_.step == Step::kCopying) ||
               (kind == kAccept && refill_.step == Step::kLost)) {
      fill();
    } else if (kind == kFinish && refill_.step == Step::kFilled) {
      finish();
    } else if (kind == kLose && copies) {
      store(at_step(table_, refill_, Step::kLost, now_));
    } else if ((kind == kAbandon || kind == kAttend) && (copies || refill_.is_restoring_lake()) &&
               refill_.is_abandoned != (kind == kAbandon)) {
      model::TableRegistration next = table_.registration;
      next.refill.is_abandoned = kind == kAbandon;
      store(std::move(next));
    }
    return std::move(plan_);
  }

 private:
  void store(model::TableRegistration next) {
    if (own_) put_replacement(state_, *std::move(own_), plan_);
    store_refill(state_, table_, std::move(next), plan_);
  }

  Status raise_start_offsets(model::Properties& properties) const {
    model::StartOffsets starts = table_info(table_).options.topic.start_offsets;
    for (const auto& [name, bucket] : event_.cut.buckets) {
      // INV-4: after an unclean election, the offset may be that of a record which is yet to be written.
      if (table_.buckets.at(name.bucket).leadership.leader_epoch != event_.leaders.at(name))
        return make_error(ErrorCode::kFencedLeaderEpoch, "bucket {} has a new leader", name);
      if (bucket.end.value > 0) starts[name.bucket] = std::max(starts[name.bucket], bucket.end);
    }
    if (!starts.empty()) properties.set(model::kStartOffsetsKey, model::format_start_offsets(starts));
    return {};
  }

  void keep_cut() {
    model::Replacement& record = own_->record;
    record.lake = refill_.lake;
    record.rows = event_.rows;
    const std::string document = event_.cut.to_json();
    if (document.size() > kMaxCutBytes) record.obstacle = "it has replaced too many buckets";
    if (!record.obstacle.empty()) return;
    record.losses = losses_in(state_, event_.cut);
    record.held_since = event_.held_since;
    own_->cut = event_.cut;
    plan_.writes.push_back(
        Operation::put(model::node_paths::replacement_cut(record.id), to_buffer(document)));
    plan_.in_parts = true;
    plan_.preparations = 1;
  }

  Status cut() {
    refill_.lake = event_.lake;
    model::TableRegistration next = at_step(table_, refill_, Refill::Step::kCopying, now_);
    if (!table_.schema.has_primary_key() && !table_.is_partitioned())
      STROM_TRY(raise_start_offsets(next.properties));
    if (own_) keep_cut();
    store(std::move(next));
    return {};
  }

  void fill() {
    refill_.is_abandoned = false;
    // Whatever the buckets have, the lake's old rows must not return beside them.
    if (event_.kind == AdvanceRefill::Kind::kAccept && refill_.lake != Refill::LakeStep::kNone)
      refill_.lake = Refill::LakeStep::kRewrite;
    const bool has_lake = refill_.lake != Refill::LakeStep::kNone;
    model::TableRegistration next =
        at_step(table_, refill_, has_lake ? Refill::Step::kFilled : Refill::Step::kDone, now_);
    if (own_) {
      model::Replacement& record = own_->record;
      record.filled = next.refill.time;
      record.expires = record.obstacle.empty() ? record.filled + (record.expires - record.time) : now_;
      if (event_.rows >= 0) record.rows = event_.rows;
    }
    store(std::move(next));
  }

  void finish() {
    if (own_ && (!table_.lake || table_.lake->refilled < refill_.count))
      own_->record.lake_conflict = "the lake was disabled before its commit";
    if (own_ && own_->cut && !own_->cut->snapshot && table_.lake && table_.lake->lake_only_since > 0)
      own_->record.lake_conflict = "the lake had rows from before its first tiering round";
    // The worker has not trusted the changelog, so an undo must not either.
    if (own_ && refill_.lake == Refill::LakeStep::kChanges && table_.lake &&
        table_.lake->removed_rows(-refill_.count))
      own_->record.lake = Refill::LakeStep::kRewrite;
    if (own_ && own_->record.rows >= 0 && !table_.schema.has_primary_key() && table_.lake)
      own_->record.rows += table_.lake->removed_rows(-refill_.count).value_or(0);
    store(at_step(table_, refill_, Refill::Step::kDone, now_));
  }

  const State& state_;
  const TableState& table_;
  const AdvanceRefill& event_;
  const Timestamp now_;
  Refill refill_;
  std::optional<ReplacementState> own_;
  Plan plan_;
};

}  // namespace

Result<Plan> plan_advance_refill(const State& state, const AdvanceRefill& event, Timestamp now) {
  const TableState* table = state.find_table(event.table);
  if (table == nullptr || table->registration.refill.id != event.id) return Plan();
  return RefillStep(state, *table, event, now).plan();
}

model::TableRegistration at_step(const TableState& table, Refill refill, Refill::Step step, Timestamp now) {
  model::TableRegistration next = table.registration;
  refill.step = step;
  refill.time = std::max(now, next.refill.time + 1);
  if (refill.scope.swaps_partitions && step == Refill::Step::kDecided) refill.swapped = refill.time;
  // A refill that cancels an unfilled one continues its period.
  constexpr Timestamp kOpen(INT64_MAX);
  const bool is_open = !refill.periods.empty() && refill.periods.back().second == kOpen;
  if (step == Refill::Step::kDecided && !is_open) refill.periods.emplace_back(refill.time, kOpen);
  if (is_open && (step == Refill::Step::kFilled || step == Refill::Step::kDone))
    refill.periods.back().second = refill.time;
  if (refill.periods.size() > model::kMaxRefillPeriods) refill.periods.erase(refill.periods.begin());
  // A restore takes the description of a table that was modified last.
  next.modified = std::max(refill.time, next.modified);
  next.refill = std::move(refill);
  return next;
}

Refill with_holds(const State& state, TableId table, Refill refill, const Plan& plan) {
  std::map<ReplacementId, const ReplacementState*> records;
  for (const auto& [id, replacement] : state.replacements) {
    if (replacement.record.table == table) records[id] = &replacement;
  }
  for (const Change& change : plan.changes) {
    if (const auto* put = std::get_if<PutReplacement>(&change);
        put != nullptr && put->replacement.record.table == table)
      records[put->replacement.record.id] = &put->replacement;
    if (const auto* erased = std::get_if<EraseReplacement>(&change)) records.erase(erased->id);
  }
  refill.held_since.reset();
  refill.held_ttl.reset();
  const TableState* found = state.find_table(table);
  const bool was_rebuilt =
      std::exchange(refill.is_rebuilt, found != nullptr && rebuild_successor(state, found->path) != nullptr);
  if (!was_rebuilt || !refill.is_rebuilt) refill.held_snapshot.reset();
  if (refill.is_rebuilt && !refill.held_snapshot && found->lake && found->lake->latest() != nullptr)
    refill.held_snapshot = found->lake->latest()->id;
  int64_t earliest = INT64_MAX;
  for (const auto& [id, replacement] : records) {
    const model::Replacement& record = replacement->record;
    if (record.held_ttl && refill.held_ttl != Millis(0) &&
        (record.held_ttl == Millis(0) || record.held_ttl > refill.held_ttl))
      refill.held_ttl = record.held_ttl;
    refill.hides_expired = refill.hides_expired || record.held_ttl;
    if (record.held_since)
      refill.held_since = std::min(*record.held_since, refill.held_since.value_or(*record.held_since));
    if (!replacement->cut || !replacement->cut->snapshot || record.count > earliest) continue;
    earliest = record.count;
    refill.held_snapshot = replacement->cut->snapshot;
  }
  return refill;
}

void store_refill(const State& state, const TableState& table, model::TableRegistration next, Plan& plan) {
  next.refill = with_holds(state, table.id(), std::move(next.refill), plan);
  if (next == table.registration) return;
  TableState altered = table;
  altered.registration = std::move(next);
  plan.writes.push_back(
      Operation::set(model::node_paths::table(table.path), to_buffer(altered.registration.to_json())));
  tell_table(state, altered, plan);
  plan.changes.emplace_back(PutTable{std::move(altered)});
}

bool is_in_use(const State& state, const model::Replacement& record) {
  const TableState* table = state.find_table(record.table);
  if (const auto dropped = state.dropped.find(record.table);
      dropped != state.dropped.end() && dropped->second.can_undrop())
    table = &dropped->second.table;
  if (table == nullptr) return false;
  const Refill& refill = table->registration.refill;
  return refill.is_active() && (refill.id == record.id || refill.undoes == record.id);
}

int64_t losses_in(const State& state, const model::RefillCut& cut) {
  int64_t sum = 0;
  for (const auto& [name, bucket] : cut.buckets) {
    if (const auto place = state.find_bucket(name)) sum += place->bucket->leadership.loss_epoch.value + 1;
  }
  return sum;
}

void each_bucket_in(const TableState& table, const model::RefillScope& scope,
                    const std::function<void(const TableBucket&, const BucketPlace&)>& visit) {
  for (const auto& [id, bucket] : table.buckets)
    visit({table.id(), std::nullopt, id}, {&table, nullptr, &bucket});
  for (const auto& [name, partition] : table.partitions) {
    if (!scope.covers(table.registration.partition_keys, name)) continue;
    for (const auto& [id, bucket] : partition.buckets)
      visit({table.id(), partition.registration.partition_id, id}, {&table, &partition, &bucket});
  }
}

}  // namespace strom::coordinator
