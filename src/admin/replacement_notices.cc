#include "admin/replacement_notices.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/quantity.h"
#include "text/abridged_list.h"
#include "text/time_text.h"

namespace strom::admin {

namespace {

std::string partitions_phrase(const std::vector<std::string>& names) {
  if (names.size() == 1) return "partition " + names.front();
  return fmt::format("{} partitions ({})", names.size(), text::abridged_list(names));
}

std::string refill_phrase(const client::Replacement& replacement) {
  const bool removes =
      replacement.kind == to_string(model::Replacement::Kind::kTruncate) && !replacement.undoes;
  const std::optional<int64_t> rows = replacement.rows;
  if (replacement.is_switch())
    return rows ? fmt::format("replaced the table and its {} {}", *rows, rows == 1 ? "row" : "rows")
                : "replaced the table";
  return fmt::format(
      "{} {} {}{}", removes ? "removed" : "replaced", rows ? std::to_string(*rows) : "the",
      rows == 1 ? "row" : "rows",
      replacement.scope.entries.empty() ? "" : " of partition " + replacement.scope.to_string());
}

}  // namespace

std::string replacement_summary(const client::Replacement& replacement) {
  std::vector<std::string> parts;
  if (replacement.undoes) parts.push_back(fmt::format("undid replacement {}", *replacement.undoes));
  if (replacement.is_refill() || replacement.is_switch())
    return (parts.empty() ? "" : parts.front() + ", and ") + refill_phrase(replacement);
  if (!replacement.added_partitions.empty())
    parts.push_back("brought back " + partitions_phrase(replacement.added_partitions));
  const bool is_alter = replacement.kind == to_string(model::Replacement::Kind::kAlter);
  if (!replacement.removed_partitions.empty()) {
    parts.push_back((is_alter ? "expired " : "dropped ") + partitions_phrase(replacement.removed_partitions));
    if (const auto rows = replacement.rows)
      parts.back() += fmt::format(" with {} {}", *rows, *rows == 1 ? "row" : "rows");
  }
  if (replacement.shortens_ttl && !replacement.undoes) {
    parts.emplace_back("shortened the TTL");
    if (const auto& overdue = replacement.overdue)
      parts.back() += fmt::format(" to {}, which {} {} exceeded", format_duration(overdue->ttl),
                                  overdue->rows, overdue->rows == 1 ? "row has" : "rows have");
  }
  if (replacement.shortens_ttl && replacement.undoes)
    parts.emplace_back("changed the TTL back, which readers follow at once");
  return parts.empty() ? "changed the retention" : fmt::to_string(fmt::join(parts, ", and "));
}

std::string replacement_notice(const client::Replacement& replacement) {
  const std::string what = fmt::format("table {}: {}", replacement.path, replacement_summary(replacement));
  if (!replacement.id || !replacement.obstacle.empty())
    return fmt::format("{}; this cannot be undone, because {}", what, replacement.obstacle);
  return fmt::format(
      "{}; `strom table undo {} --id {}{}` can undo this for {}, until {}{}{}", what, replacement.path,
      *replacement.id, replacement.incomplete ? " --accept-loss" : "",
      format_duration(Millis(replacement.deadline - replacement.filled.value_or(replacement.time))),
      text::timestamp_text({replacement.deadline.value, 0}, "Z"),
      replacement.incomplete ? ", but may lack the newest rows" : "",
      replacement.is_refill() || replacement.is_switch() || (replacement.shortens_ttl && !replacement.undoes)
          ? fmt::format("; `strom table purge {}` gives up the old rows earlier", replacement.path)
          : "");
}

std::string pending_lake_notice(const model::TablePath& table, std::string_view reason) {
  return fmt::format(
      "other engines still see the earlier rows of {} in the lake, until the servers have committed the "
      "change; see `strom lake status`{}{}",
      table, reason.empty() ? "" : ": ", reason);
}

std::string purge_notice(const std::vector<client::Replacement>& purged) {
  STROM_CHECK(!purged.empty(), "nothing was purged");
  std::vector<std::string> ids;
  ids.reserve(purged.size());
  for (const client::Replacement& one : purged) ids.push_back(fmt::format("{}", one.id.value()));
  return fmt::format(
      "deleted the kept {} of {}, so {} {} can no longer be undone",
      std::ranges::any_of(
          purged, [](const auto& one) { return one.is_refill() || one.is_switch() || one.shortens_ttl; })
          ? "rows"
          : "partitions",
      purged.front().path, ids.size() == 1 ? "replacement" : "replacements", text::abridged_list(ids));
}

}  // namespace strom::admin
