#include "client/replacements.h"

#include "client/call.h"
#include "client/replacement_messages.h"
#include "rpc/proto/partition.pb.h"
#include "rpc/proto/table.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

Replacement read_replacement(const proto::PbReplacement& from) {
  Replacement replacement{
      .path = {from.table_path().database_name(), from.table_path().table_name()},
      .kind = from.kind(),
      .time = model::Timestamp(from.time_ms()),
      .obstacle = from.obstacle(),
      .incomplete = from.incomplete(),
      .added_partitions = {from.added_partitions().begin(), from.added_partitions().end()}};
  if (from.has_id()) replacement.id = model::ReplacementId(from.id());
  if (from.has_undoes()) replacement.undoes = model::ReplacementId(from.undoes());
  if (from.has_deadline_ms()) replacement.deadline = model::Timestamp(from.deadline_ms());
  if (from.has_rows()) replacement.rows = from.rows();
  if (from.has_local_bytes()) replacement.local_bytes = from.local_bytes();
  for (const proto::PbKeptPartition& partition : from.partitions()) {
    replacement.removed_partitions.push_back(partition.name());
    replacement.removed_ids.emplace_back(partition.id());
  }
  for (const proto::PbKeyValue& entry : from.scope())
    replacement.scope.entries.emplace_back(entry.key(), entry.value());
  replacement.shortens_ttl = !replacement.is_refill() && from.has_swaps_partitions();
  replacement.is_running = from.is_running();
  if (from.has_filled_ms()) replacement.filled = model::Timestamp(from.filled_ms());
  return replacement;
}

namespace {

constexpr Millis kOverdueCountTimeout{5000};

// Returns how many rows of a log without a lake are older than the TTL that the changes set, if they set one.
Task<Result<OverdueRows>> count_overdue_rows(Connection& connection, model::TablePath path,
                                             std::vector<PropertyChange> changes, Deadline deadline) {
  const Error unknown{ErrorCode::kInvalidTable, "no row expires"};
  const auto change = std::ranges::find(changes, model::kLogTtlKey, &PropertyChange::key);
  if (change == changes.end()) co_return unknown;
  Admin admin(connection);
  model::TableInfo table = STROM_CO_TRY(co_await admin.table(path, deadline));
  table.properties.erase(change->key);
  if (change->value) table.properties.set(change->key, *change->value);
  const Millis ttl = STROM_CO_TRY(model::TableOptions::parse(table.properties)).log_ttl;
  if (table.has_primary_key() || table.options.lake_enabled || ttl == Millis(0)) co_return unknown;
  std::vector<model::PhysicalTablePath> logs;
  if (table.is_partitioned()) {
    for (const PartitionInfo& one : STROM_CO_TRY(co_await admin.list_all_partitions(path, deadline)))
      logs.push_back({path, one.partition.name()});
  } else {
    logs.push_back({path, std::nullopt});
  }
  const model::Timestamp limit(std::max<int64_t>(connection.runtime().clock().wall_ms() - ttl.count(), 0));
  int64_t rows = 0;
  for (const model::PhysicalTablePath& log : logs) {
    const auto starts = STROM_CO_TRY(co_await admin.offsets(log, Position::earliest(), deadline));
    const auto ends = STROM_CO_TRY(co_await admin.offsets(log, Position::time(limit), deadline));
    for (size_t i = 0; i < std::min(starts.size(), ends.size()); ++i)
      rows += std::max<int64_t>(ends[i] - starts[i], 0);
  }
  co_return OverdueRows{ttl, rows};
}

template <ApiKey kKey>
Task<Result<std::vector<Replacement>>> ask_for_replacements(Connection& connection, model::TablePath path,
                                                            Deadline deadline) {
  RequestOf<kKey> request;
  set_path(request.mutable_table_path(), path);
  const auto response =
      STROM_CO_TRY(co_await ask_coordinator<kKey>(connection, std::move(request), Repeat::kAlways, deadline));
  std::vector<Replacement> replacements;
  for (const proto::PbReplacement& one : response.replacements())
    replacements.push_back(read_replacement(one));
  co_return replacements;
}

}  // namespace

Task<Result<PartitionDrop>> drop_partition(Connection& connection, model::TablePath path,
                                           model::PartitionSpec spec, PartitionDropOptions options,
                                           Deadline deadline) {
  const bool ignore = options.if_missing == IfMissing::kIgnore;
  proto::DropPartitionRequest request;
  set_path(request.mutable_table_path(), path);
  set_spec(request.mutable_partition_spec(), spec);
  request.set_ignore_if_not_exists(ignore);
  request.set_strom_purge(options.purge);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kDropPartition>(
      connection, std::move(request), ignore ? Repeat::kAlways : Repeat::kUnlessSent, deadline));
  PartitionDrop drop{.warning = response.strom_notice()};
  if (response.has_strom_removed()) drop.removed = read_replacement(response.strom_removed());
  co_return drop;
}

Task<Result<std::optional<Replacement>>> alter_options(Connection& connection, model::TablePath path,
                                                       std::vector<PropertyChange> changes,
                                                       Deadline deadline) {
  // Afterwards those rows are hidden. An unavailable bucket must not hold up the change.
  const async::Instant now = connection.loop().now();
  const Deadline counted_by =
      deadline.earlier(now + std::min<async::Duration>(kOverdueCountTimeout, (deadline.at - now) / 2));
  const Result<OverdueRows> overdue = co_await count_overdue_rows(connection, path, changes, counted_by);
  proto::AlterTableRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_ignore_if_not_exists(false);
  request.set_strom_keep(true);
  add_changes(request, changes);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kAlterTable>(
      connection, std::move(request), Repeat::kAlways, deadline));
  std::optional<Replacement> removed;
  if (response.has_strom_removed()) removed = read_replacement(response.strom_removed());
  if (removed && overdue.ok()) removed->overdue = *overdue;
  co_return removed;
}

Task<Result<std::vector<Replacement>>> list_replacements(Connection& connection, model::TablePath path,
                                                         Deadline deadline) {
  return ask_for_replacements<ApiKey::kListReplacements>(connection, std::move(path), deadline);
}

Task<Result<Undone>> undo_replacement(Connection& connection, model::TablePath path, model::ReplacementId id,
                                      bool accept_loss, Deadline deadline) {
  proto::UndoReplacementRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_id(id.value);
  request.set_accept_loss(accept_loss);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kUndoReplacement>(
      connection, std::move(request), Repeat::kAlways, deadline));
  Undone undone{.leaderless_buckets = response.leaderless_buckets(),
                .may_lack_rows = response.may_lack_rows(),
                .needs_rebalance = response.needs_rebalance()};
  if (response.has_undo()) undone.undo = read_replacement(response.undo());
  co_return undone;
}

Task<Result<std::vector<Replacement>>> purge_replacements(Connection& connection, model::TablePath path,
                                                          Deadline deadline) {
  return ask_for_replacements<ApiKey::kPurgeReplacements>(connection, std::move(path), deadline);
}

}  // namespace strom::client
