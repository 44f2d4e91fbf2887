#include "server/coordinator/replacements.h"

#include <algorithm>
#include <ranges>

#include "coordinator/auto_partition.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/registrations.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/refill.h"
#include "coordinator/replace/switch.h"
#include "server/convert/names.h"

namespace strom::server {

using async::Task;
using coordinator::ReplacementState;
using model::ReplacementId;
using model::TablePath;

namespace {

constexpr Millis kLongestReleasePause = std::chrono::seconds(10);  // The wall clock may jump.
constexpr Millis kReleaseRetryPause = std::chrono::seconds(1);
constexpr size_t kRememberedRefills = 256;

void add_kept_partition(const coordinator::PartitionState& partition, proto::PbReplacement& message) {
  proto::PbKeptPartition& kept = *message.add_partitions();
  kept.set_name(partition.name);
  kept.set_id(partition.registration.partition_id.value);
}

// Returns whether the replaced table may have rows of a partition that it does not list.
bool may_have_other_rows(const coordinator::DroppedState& kept, const coordinator::TableState& table) {
  return kept.entry.has_lake || kept.table.registration.partition_keys != table.registration.partition_keys;
}

// An older tablet server follows only the table's TTL. One that is down must not cost the undo.
Task<Result<bool>> all_hold_retention(metastore::Metastore& store) {
  const coordinator::Registrations servers = STROM_CO_TRY(co_await coordinator::read_registrations(store));
  co_return std::ranges::all_of(
      servers.features, [](const auto& server) { return server.second.lists(model::feature::kRefills); });
}

}  // namespace

Replacements::Replacements(const Services& home, DroppedTables::Surroundings around, DroppedTables& dropped)
    : home_(home),
      coordinator_(around.coordinator),
      salvage_(around.salvage),
      lake_(around.lake),
      dropped_(dropped),
      channels_(std::move(around.channels)),
      scope_(home.loop()) {}

bool Replacements::wants_undo(Mode mode) const {
  return mode == Mode::kKeep ||
         (mode == Mode::kUnspecified && coordinator_.settings().options.get(option::kDropKeepAll));
}

coordinator::KeepReplaced Replacements::begin_keeping(std::optional<ReplacementId> id) {
  next_id_ = std::max(next_id_, coordinator_.state().next_replacement_id);
  const model::Timestamp now = home_.now();
  return {id ? *id : ReplacementId(next_id_++),
          {.dropped = now, .expires = now + drop_keep_time(coordinator_.settings().options).count()}};
}

DropPreparation Replacements::prepare(model::TableId table, std::set<model::PartitionId> partitions) {
  return {home_, coordinator_, channels_, table, scope_, std::move(partitions)};
}

proto::PbReplacement Replacements::describe(const ReplacementState& replacement) const {
  const model::Replacement& record = replacement.record;
  proto::PbReplacement message;
  write(record.path, *message.mutable_table_path());
  message.set_table_id(record.table.value);
  message.set_id(record.id.value);
  message.set_kind(std::string(to_string(record.kind)));
  message.set_time_ms(record.time.value);
  message.set_deadline_ms(record.expires.value);
  if (record.undoes) message.set_undoes(record.undoes->value);
  if (record.rows >= 0) message.set_rows(record.rows);
  if (record.local_bytes >= 0) message.set_local_bytes(record.local_bytes);
  for (const auto& [name, partition] : replacement.partitions) add_kept_partition(partition, message);
  for (const std::string& name : record.added) message.add_added_partitions(name);
  // As after a TRUNCATE, the kept rows are in the table's own logs.
  if (record.held_ttl) message.set_swaps_partitions(false);
  if (record.is_refill()) {
    for (const auto& [key, value] : record.scope.partitions.entries) {
      proto::PbKeyValue& entry = *message.add_scope();
      entry.set_key(key);
      entry.set_value(value);
    }
    message.set_swaps_partitions(record.scope.swaps_partitions);
    message.set_is_running(coordinator::is_in_use(coordinator_.state(), record));
    if (record.filled != model::kNoTimestamp) message.set_filled_ms(record.filled.value);
  }
  const std::string obstacle = coordinator::why_no_undo(coordinator_.state(), replacement, home_.now());
  if (obstacle.empty()) {
    message.set_incomplete(coordinator::undo_risk(coordinator_.state(), replacement).has_value());
  } else {
    message.set_obstacle(obstacle);
  }
  return message;
}

proto::PbReplacement Replacements::describe(const coordinator::DroppedState& replaced) const {
  const model::DroppedTable& entry = replaced.entry;
  const model::DroppedTable::Replaced& record = entry.replaced.value();
  proto::PbReplacement message;
  write(entry.path, *message.mutable_table_path());
  message.set_table_id(record.successor.value);
  message.set_id(record.id.value);
  message.set_kind(std::string(model::kSwitchKind));
  message.set_time_ms(entry.dropped.value);
  message.set_deadline_ms(entry.deadline().value);
  if (record.undoes) message.set_undoes(record.undoes->value);
  if (record.rows >= 0) message.set_rows(record.rows);
  if (entry.local_bytes >= 0) message.set_local_bytes(entry.local_bytes);
  if (entry.deadline() <= entry.dropped) {
    message.set_obstacle("strom.drop.keep-time is 0");
  } else if (!replaced.can_undrop()) {
    message.set_obstacle(replaced.is_lost ? "a restore has removed the earlier table's replicas"
                                          : "the earlier table's data has been deleted");
  } else {
    message.set_incomplete(coordinator::undrop_risk(coordinator_.state(), replaced).has_value());
  }
  return message;
}

Replacements::Removed Replacements::find_switch(const TablePath& path, ReplacementId id) const {
  for (const coordinator::DroppedState* dropped : coordinator::dropped_named(coordinator_.state(), path)) {
    if (dropped->entry.replaced && dropped->entry.replaced->id == id) return describe(*dropped);
  }
  return std::nullopt;
}

Task<void> Replacements::measure_log(model::TableId table, coordinator::KeepReplaced& keep) {
  const coordinator::TableState* found = coordinator_.state().find_table(table);
  if (found == nullptr || found->is_partitioned() || found->schema.has_primary_key()) co_return;
  DropPreparation preparation = prepare(table, {});
  co_await preparation.measure(keep.how);
}

Replacements::Removed Replacements::find(ReplacementId id) const {
  const auto& records = coordinator_.state().replacements;
  if (const auto found = records.find(id); found != records.end()) return describe(found->second);
  return ended_refills_.contains(id) ? Removed(ended_refills_.at(id)) : std::nullopt;
}

Task<Result<std::string>> Replacements::cut_of(TablePath path, ReplacementId id) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const auto found = coordinator_.state().replacements.find(id);
  if (found == coordinator_.state().replacements.end() || found->second.record.path != path ||
      !found->second.cut)
    co_return coordinator::no_replacement(path, id);
  co_return found->second.cut->to_json();
}

proto::PbReplacement Replacements::describe_removal(const coordinator::TableState& table,
                                                    model::Replacement::Kind kind,
                                                    const std::vector<std::string>& names) const {
  proto::PbReplacement message;
  write(table.path, *message.mutable_table_path());
  message.set_table_id(table.id().value);
  message.set_kind(std::string(to_string(kind)));
  message.set_time_ms(home_.now().value);
  for (const std::string& name : names) add_kept_partition(table.partitions.at(name), message);
  std::string obstacle = coordinator::why_expired_rows_are_not_kept(table);
  if (drop_keep_time(coordinator_.settings().options) == Millis(0)) obstacle = "strom.drop.keep-time is 0";
  if (!obstacle.empty()) message.set_obstacle(obstacle);
  return message;
}

// The partitions that an ALTER expires join its record only later, so the result lists those that were
// foreseen.
Replacements::Removed Replacements::complete_removal(proto::PbReplacement removal,
                                                     const coordinator::KeepReplaced& keep) const {
  const auto found = coordinator_.state().replacements.find(keep.id);
  if (found != coordinator_.state().replacements.end()) {
    proto::PbReplacement kept = describe(found->second);
    kept.mutable_partitions()->Swap(removal.mutable_partitions());
    return kept;
  }
  if (keep.how.rows >= 0) removal.set_rows(keep.how.rows);
  if (!removal.has_obstacle()) removal.set_obstacle("its record has expired or was purged");
  return removal;
}

Task<Result<Replacements::Removed>> Replacements::alter(coordinator::AlterTable event, Mode mode,
                                                        Submit submit) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const coordinator::Event alteration = event;
  const bool holds_retention = !event.enforces_ttl || !wants_undo(mode) ||
                               STROM_CO_TRY(co_await all_hold_retention(coordinator_.store()));
  STROM_CO_TRY(co_await coordinator_.await_refill(alteration));
  const coordinator::TableState* table = coordinator_.state().find_table(event.path);
  std::vector<std::string> expiring;
  bool expires_rows = false;
  if (table != nullptr && wants_undo(mode) && event.mirror == 0 && coordinator_.check(event).ok()) {
    model::Properties next = table->registration.properties;
    for (const auto& [key, value] : event.set) next.set(key, value);
    for (const std::string& key : event.reset) next.erase(key);
    expiring = coordinator::newly_expired_partitions(*table, next, home_.now());
    expires_rows = coordinator::shortens_log_ttl(*table, next, event.enforces_ttl);
  }
  if (expiring.empty() && !expires_rows) {
    STROM_CO_TRY(co_await submit(std::move(event)));
    co_return Removed();
  }
  proto::PbReplacement removal = describe_removal(*table, model::Replacement::Kind::kAlter, expiring);
  if (expires_rows) removal.set_swaps_partitions(false);
  if (expires_rows && !holds_retention) removal.set_obstacle("a server runs an older release");
  std::set<model::PartitionId> partitions;
  for (const proto::PbKeptPartition& partition : removal.partitions()) partitions.emplace(partition.id());
  DropPreparation preparation = prepare(table->id(), std::move(partitions));
  coordinator::KeepReplaced keep = begin_keeping();
  const bool seals = !removal.has_obstacle() && !expiring.empty();
  co_await (seals ? preparation.run(keep.how) : preparation.measure(keep.how));
  if (expiring.empty()) keep.how.rows = -1;  // It has measured the whole table.
  if (!removal.has_obstacle()) event.keep = keep;
  const Status altered = co_await submit(std::move(event));
  if (!altered.ok() && seals) co_await preparation.undo();
  STROM_CO_TRY(altered);
  co_return complete_removal(removal, keep);
}

Task<Result<Replacements::Listed>> Replacements::list(std::optional<TablePath> path) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  const coordinator::State& state = coordinator_.state();
  const coordinator::TableState* table = path ? state.find_table(*path) : nullptr;
  if (path && table == nullptr)
    co_return make_error(ErrorCode::kTableNotExist, "table {} does not exist", *path);
  Listed listed;
  for (const auto& [id, replacement] : std::views::reverse(state.replacements)) {
    if (replacement.record.is_undone) continue;
    if (table == nullptr || replacement.record.table == table->id()) listed.push_back(describe(replacement));
  }
  if (table == nullptr) co_return listed;
  for (const coordinator::DroppedState* replaced : coordinator::predecessors_of(state, *table)) {
    if (home_.now() < replaced->entry.deadline()) listed.push_back(describe(*replaced));
  }
  std::ranges::sort(listed, std::greater(),
                    [](const auto& one) { return std::pair(one.time_ms(), one.id()); });
  co_return listed;
}

Task<Result<Replacements::Listed>> Replacements::erase(coordinator::ReleaseReplacements event,
                                                       std::string client, bool needs_proof) {
  Listed erased;
  std::vector<model::TableId> due;
  std::vector<model::TableId> spared{event.table};
  if (const coordinator::TableState* table = coordinator_.state().find_table(event.table)) {
    for (const coordinator::DroppedState* kept : coordinator::predecessors_of(coordinator_.state(), *table)) {
      if (event.partition && !kept->table.partitions.contains(*event.partition) &&
          (needs_proof || !may_have_other_rows(*kept, *table))) {
        spared.push_back(kept->entry.id);
        continue;
      }
      due.push_back(kept->entry.id);
      erased.push_back(describe(*kept));
    }
  }
  for (const model::TableId id : std::views::reverse(due)) {
    const Status deleted = co_await coordinator_.submit(
        coordinator::ChangeDropped{id, coordinator::ChangeDropped::Kind::kDeleteData}, client);
    if (deleted.code() != ErrorCode::kTableNotExist) STROM_CO_TRY(Status(deleted));
  }
  for (const model::TableId id : spared) {
    event.table = id;
    Listed released = STROM_CO_TRY(co_await release(event, client));
    std::ranges::move(released, std::back_inserter(erased));
  }
  co_return erased;
}

Task<Result<Replacements::Listed>> Replacements::release(coordinator::ReleaseReplacements event,
                                                         std::string client) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  Listed released;
  for (const auto& [id, replacement] : std::views::reverse(coordinator_.state().replacements)) {
    if (!replacement.record.is_undone &&
        coordinator::is_released_by(coordinator_.state(), replacement, event))
      released.push_back(describe(replacement));
  }
  // Even without a record, the event orders the release after a drop that is being committed.
  STROM_CO_TRY(co_await coordinator_.submit(std::move(event), std::move(client)));
  co_return released;
}

Task<Result<Replacements::Listed>> Replacements::purge(TablePath path, std::optional<ReplacementId> id,
                                                       std::string client) {
  STROM_CO_TRY(co_await coordinator_.until_leads());
  if (const coordinator::TableState* table = coordinator_.state().find_table(path);
      table != nullptr && !id && table->registration.refill.step == model::Refill::Step::kLost) {
    const coordinator::AdvanceRefill accept{table->id(), table->registration.refill.id,
                                            coordinator::AdvanceRefill::Kind::kAccept};
    STROM_CO_TRY(co_await coordinator_.submit(accept, client));
  }
  std::set<model::TableId> tables;
  for (const auto& [number, replacement] : coordinator_.state().replacements) {
    if (replacement.record.path == path) tables.insert(replacement.record.table);
  }
  Listed purged;
  for (const model::TableId table : std::views::reverse(tables)) {
    const coordinator::ReleaseReplacements event{table, id};
    Listed released = STROM_CO_TRY(co_await release(event, client));
    std::ranges::move(released, std::back_inserter(purged));
  }
  co_return purged;
}

Task<void> Replacements::keep_releasing() {
  const coordinator::State& state = coordinator_.state();
  while (!scope_.stopping()) {
    std::vector<coordinator::ReleaseReplacements> due;
    Millis pause = kLongestReleasePause;
    for (const auto& [id, replacement] : state.replacements) {
      if (coordinator::is_overdue(state, replacement, home_.now())) {
        due.push_back({replacement.record.table, id});
        if (replacement.record.is_refill()) ended_refills_[id] = describe(replacement);
      }
      if (!coordinator::is_in_use(state, replacement.record))
        pause = std::min(pause, Millis(replacement.record.expires - home_.now()));
    }
    while (ended_refills_.size() > kRememberedRefills) ended_refills_.erase(ended_refills_.begin());
    if (due.empty()) {
      co_await coordinator_.changed().wait(state.replacements.empty() ? scope_.until_stopped()
                                                                      : scope_.deadline_after(pause));
      continue;
    }
    Status done;
    for (size_t i = 0; i < due.size() && done.ok() && !scope_.stopping(); ++i)
      done = co_await coordinator_.submit(due[i]);
    if (!done.ok()) co_await async::sleep_for(scope_.loop(), kReleaseRetryPause, &scope_.stop_source());
  }
}

}  // namespace strom::server
