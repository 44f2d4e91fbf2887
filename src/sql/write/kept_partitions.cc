#include "sql/write/kept_partitions.h"

#include <algorithm>

#include "admin/replacement_notices.h"
#include "base/contains.h"
#include "scan/refill_view.h"

namespace strom::sql {

KeptPartitions::KeptPartitions(const scan::Source& source, const model::TableInfo& table, bool erases)
    : source_(source), table_(table) {
  if (!erases) return;
  if (const auto now = source.ask(&client::Admin::table, table.path); now.ok()) refills_ = now->refill.count;
  before_ = list();
}

std::vector<client::Replacement> KeptPartitions::list() const {
  auto listed = source_.ask([&](client::Admin&, async::Deadline until) {
    return client::list_replacements(source_.connection, table_.path, until);
  });
  return listed.ok() ? *std::move(listed) : std::vector<client::Replacement>();
}

Result<bool> KeptPartitions::has_any_returned() const {
  const auto now = source_.ask(&client::Admin::table, table_.path);
  if (!now.ok()) return write_failure(now.error());
  if (now->table_id != table_.table_id)
    return make_error(
        kQueryFailed,
        "table {} was replaced during the statement, and may have the rows again; repeat the statement",
        table_.path);
  if (now->refill.count > refills_.value_or(table_.refill.count) || now->refill.is_filling()) {
    STROM_TRY(scan::await_refill(source_, *now, &model::Refill::is_filling, [] { return Status(); }));
    return true;
  }
  if (before_.empty() || !table_.is_partitioned()) return false;
  const auto live = source_.ask(&client::Admin::list_all_partitions, table_.path);
  if (!live.ok()) return write_failure(live.error());
  return std::ranges::any_of(*live, [&](const client::PartitionInfo& partition) {
    return std::ranges::any_of(
        before_, [&](const client::Replacement& kept) { return contains(kept.removed_ids, partition.id); });
  });
}

void KeptPartitions::warn_of_deleted() const {
  if (before_.empty() || !source_.warn) return;
  std::vector<client::Replacement> deleted = before_;
  for (const client::Replacement& kept : list())
    std::erase_if(deleted, [&](const client::Replacement& one) { return one.id == kept.id; });
  if (!deleted.empty()) source_.warn(admin::purge_notice(deleted));
}

}  // namespace strom::sql
