// How partitions get into a replacement's record, and what later keeps a lake from matching them.
#include <algorithm>
#include <ranges>

#include "base/contains.h"
#include "coordinator/auto_partition.h"
#include "coordinator/dropped/plan.h"
#include "coordinator/lake/historical.h"
#include "coordinator/replace/plan.h"
#include "coordinator/replace/refill.h"
#include "coordinator/wal/rules.h"
#include "model/mirror.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using metastore::Operation;
using model::Replacement;
namespace node_paths = model::node_paths;

namespace {

template <class Affects>
void note_lake_conflict(const State& state, TableId table, std::string_view conflict, Affects affects,
                        Plan& plan) {
  for (const auto& [id, replacement] : state.replacements) {
    const Replacement& record = replacement.record;
    if (record.table != table || !record.lake_conflict.empty() || !affects(replacement)) continue;
    ReplacementState marked = replacement;
    marked.record.lake_conflict = conflict;
    put_replacement(state, std::move(marked), plan);
  }
}

}  // namespace

TableState with_partitions(const TableState& table, std::map<std::string, PartitionState> partitions) {
  return {table.path, table.registration,    table.schema_id, table.schema,
          {},         std::move(partitions), table.lake};
}

std::string why_partitions_are_not_kept(const TableState& table) {
  if (table.registration.properties.contains(model::kMirrorKey)) return "the table is a mirror's target";
  return has_historical_partition(table) ? "the table has a historical partition" : "";
}

ReplacementState new_replacement(const State& state, const TableState& table, Replacement::Kind kind,
                                 const KeepReplaced& keep) {
  STROM_CHECK(!state.replacements.contains(keep.id), "replacement {} exists already", keep.id);
  return {.record = {.id = keep.id,
                     .kind = kind,
                     .table = table.id(),
                     .path = table.path,
                     .has_primary_key = table.schema.has_primary_key(),
                     .time = keep.how.dropped,
                     .expires = keep.how.expires,
                     .rows = keep.how.rows,
                     .local_bytes = keep.how.local_bytes,
                     .coordinator_epoch = state.epoch},
          .seal = keep.how.seal};
}

void reserve_replacement_id(const State& state, ReplacementId id, Plan& plan) {
  const int64_t next = std::max(state.next_replacement_id, id.value + 1);
  plan.writes.push_back(
      Operation::put(std::string(node_paths::kReplacementCounter), model::encode_counter(next)));
  plan.changes.emplace_back(SetNextReplacement{next});
}

void put_replacement(const State& state, ReplacementState replacement, Plan& plan) {
  const ReplacementId id = replacement.record.id;
  if (!state.replacements.contains(id)) {
    const model::KeepingEpochs epochs{state.replacing_since.value_or(state.epoch), state.epoch};
    plan.writes.push_back(
        Operation::put(std::string(node_paths::kReplacements), to_buffer(epochs.to_json())));
    reserve_replacement_id(state, id, plan);
  }
  plan.writes.push_back(Operation::put(node_paths::replacement(id), to_buffer(replacement.record.to_json())));
  plan.changes.emplace_back(PutReplacement{std::move(replacement)});
}

std::optional<ReplacementState> keeper_of(const State& state, const TableState& table,
                                          const PartitionState& partition, const DropPartition& event,
                                          Timestamp now) {
  if (!why_partitions_are_not_kept(table).empty()) return std::nullopt;
  if (event.is_swap) {
    const auto found = state.replacements.find(event.keep->id);
    if (found == state.replacements.end()) return std::nullopt;
    ReplacementState keeper = found->second;
    keeper.seal = event.keep->how.seal;
    return keeper;
  }
  if (event.keep) return new_replacement(state, table, Replacement::Kind::kDropPartition, *event.keep);
  if (!event.expiry) return std::nullopt;
  for (const auto& [id, replacement] : std::views::reverse(state.replacements)) {
    const Replacement& record = replacement.record;
    if (record.table != table.id() || !record.changes_options() ||
        !why_no_undo(state, replacement, now).empty())
      continue;
    const auto expired = expired_partitions(table, record.restored(table.registration.properties), now);
    if (!contains(expired, partition.name) && !replacement.partitions.contains(partition.name))
      return replacement;
  }
  return std::nullopt;
}

bool is_ready_to_keep(const TableState& table, const PartitionState& partition, const PartitionSeal& seal,
                      Timestamp now) {
  return !is_diskless(table) ||
         is_sealed_for_drop(with_partitions(table, {{partition.name, partition}}), seal, now);
}

void keep_partition(const State& state, const TableState& table, const PartitionState& partition,
                    ReplacementState& keeper, Timestamp now, Plan& plan) {
  STROM_CHECK(!keeper.partitions.contains(partition.name), "replacement {} has two partitions {}",
              keeper.record.id, partition.name);
  keeper.partitions[partition.name] = partition;
  keeper.record.incomplete |= !is_ready_to_keep(table, partition, keeper.seal, now);
  // A server's earlier incarnation stays, since the partitions that were kept then depend on it.
  const auto& incarnations = state.known_servers.incarnations;
  keeper.record.incarnations.insert(incarnations.begin(), incarnations.end());
  plan.writes.push_back(Operation::put(node_paths::kept_partition(keeper.record.id, partition.name),
                                       to_buffer(partition.registration.to_json())));
  for (const auto& [server, registration] : state.servers) {
    if (auto stops = closing_stops(partition, server); !stops.empty())
      plan.sends.emplace_back(StopReplicas{server, std::move(stops)});
  }
}

void note_changed_options(const model::Properties& before, const model::Properties& after,
                          Replacement& record) {
  const auto is_restored = [&](std::string_view key) {
    return is_auto_partition_option(key) || (record.held_ttl && key == model::kLogTtlKey);
  };
  for (const auto& [key, value] : before) {
    const std::string* next = after.find(key);
    if (is_restored(key) && (next == nullptr || *next != value)) record.old_options.set(key, value);
  }
  for (const auto& [key, value] : after) {
    if (is_restored(key) && !before.contains(key)) record.new_options.push_back(key);
  }
}

bool shortens_log_ttl(const TableState& table, const model::Properties& next, bool enforces_ttl) {
  const model::TableInfo now = table_info(table);
  const auto options = model::TableOptions::parse(next);
  if (!options.ok() || now.has_primary_key() || options->lake_enabled || options->log_ttl == Millis(0) ||
      table.path.database == model::kSystemDatabase)
    return false;
  return now.options.log_ttl == Millis(0) || options->log_ttl < now.options.log_ttl ||
         (enforces_ttl && now.keeps_overdue_records());
}

std::string why_expired_rows_are_not_kept(const TableState& table) {
  return table_info(table).is_topic() ? "the table is a topic" : why_partitions_are_not_kept(table);
}

void keep_old_retention(const State& state, const TableState& table, TableState& altered,
                        const KeepReplaced& keep, Timestamp now, Plan& plan) {
  const model::Properties& next = altered.registration.properties;
  const bool expires_rows = shortens_log_ttl(table, next, altered.registration.enforces_ttl);
  if (!why_expired_rows_are_not_kept(table).empty() ||
      (!expires_rows && newly_expired_partitions(table, next, now).empty()))
    return;
  ReplacementState replacement = new_replacement(state, table, Replacement::Kind::kAlter, keep);
  Replacement& record = replacement.record;
  model::Properties before = table.registration.properties;
  if (expires_rows) {
    const model::TableInfo old = table_info(table);
    // A table that has opted in to timely expiry can keep its overdue rows only without a TTL.
    if (old.keeps_overdue_records()) before.set(model::kLogTtlKey, "0ms");
    record.held_ttl = old.keeps_overdue_records() ? Millis(0) : old.options.log_ttl;
  }
  note_changed_options(before, next, record);
  STROM_CHECK(record.changes_options(), "rows of {} expire without a new option", table.path);
  put_replacement(state, std::move(replacement), plan);
  altered.registration.refill = with_holds(state, table.id(), altered.registration.refill, plan);
}

void note_reused_names(const State& state, TableId table, const std::set<std::string>& names,
                       std::optional<ReplacementId> except, Plan& plan) {
  // Late rows of any expired partition pass through the historical one.
  const bool is_historical = names.contains(std::string(model::kHistoricalPartition));
  const auto affects = [&](const ReplacementState& replacement) {
    const auto is_reused = [&](const auto& kept) { return names.contains(kept.first); };
    // The undo of a refill restores the lake too.
    return replacement.record.id != except &&
           (is_historical ||
            (!replacement.record.is_refill() && std::ranges::any_of(replacement.partitions, is_reused)));
  };
  note_lake_conflict(state, table,
                     is_historical ? "the table has had a historical partition since" : kNameWasReused,
                     affects, plan);
}

void note_replaced_scope(const State& state, const TableState& table, const model::RefillScope& scope,
                         Plan& plan) {
  const auto is_covered = [&](const auto& kept) {
    return scope.covers(table.registration.partition_keys, kept.first);
  };
  const auto affects = [&](const ReplacementState& one) {
    return !one.record.is_refill() && std::ranges::any_of(one.partitions, is_covered);
  };
  note_lake_conflict(state, table.id(), "its partition has been overwritten in the lake since", affects,
                     plan);
}

void note_expiry(const State& state, TableId table, PartitionId partition, Plan& plan) {
  for (const auto& [id, replacement] : state.replacements) {
    if (!replacement.cut || !replacement.cut->buckets.contains({table, partition, BucketId(0)})) continue;
    ReplacementState marked = replacement;
    marked.record.expired.push_back(partition);
    put_replacement(state, std::move(marked), plan);
  }
}

void note_lake_repair(const State& state, TableId table, Plan& plan) {
  const auto affects = [](const ReplacementState& one) {
    return !one.partitions.empty() || one.record.is_refill();
  };
  note_lake_conflict(state, table, "the lake has been repaired since", affects, plan);
}

}  // namespace strom::coordinator
