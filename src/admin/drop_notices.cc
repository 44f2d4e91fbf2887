#include "admin/drop_notices.h"

#include <algorithm>

#include "base/quantity.h"
#include "text/abridged_list.h"
#include "text/time_text.h"

namespace strom::admin {

namespace {

// Returns "table a" or "tables a, b" for those that `selected` accepts, or an empty string.
template <class F>
std::string dropped_names(const client::DropOutcome& outcome, F selected) {
  std::vector<std::string> names;
  for (const client::DroppedTable& table : outcome.tables) {
    if (selected(table)) names.push_back(table.path.to_string());
  }
  if (names.empty()) return "";
  return fmt::format("{} {}", names.size() == 1 ? "table" : "tables", text::abridged_list(names));
}

}  // namespace

std::vector<std::string> drop_notices(const client::DropOutcome& outcome, bool purge,
                                      std::string_view undrop) {
  if (!outcome.supported) {
    return {purge ? "these servers do not support purging, so any lake table stays in the warehouse"
                  : "these servers do not keep dropped tables, so the drop cannot be undone"};
  }
  std::vector<std::string> notices;
  const auto is_kept = [](const client::DroppedTable& table) { return table.deadline > table.dropped; };
  if (const auto kept = std::ranges::find_if(outcome.tables, is_kept); kept != outcome.tables.end()) {
    notices.push_back(fmt::format("dropped {}; {} can undo this for {}, until {}",
                                  dropped_names(outcome, is_kept), undrop,
                                  format_duration(Millis(kept->deadline->value - kept->dropped.value)),
                                  text::timestamp_text({kept->deadline->value, 0}, "Z")));
  }
  const auto add = [&](auto selected, std::string_view before, std::string_view after) {
    const std::string names = dropped_names(outcome, selected);
    if (!names.empty()) notices.push_back(fmt::format("{} {}{}", before, names, after));
  };
  add([&](const auto& table) { return is_kept(table) && table.incomplete; },
      "an undrop may lack the newest rows of", ", and needs `strom table undrop --accept-loss`");
  if (purge) {
    add([](const auto& table) { return table.has_lake; }, "the lake keeps the tiered rows of",
        ", because the lake table has no owner stamp, as under Fluss's Flink job; delete it with another "
        "engine");
    return notices;
  }
  add([&](const auto& table) { return !is_kept(table); }, "deleted",
      "; this cannot be undone, because strom.drop.keep-time is 0");
  add([](const auto& table) { return table.has_lake; }, "the lake keeps the tiered rows of",
      " until `strom table purge`");
  return notices;
}

std::vector<std::string> undrop_notices(const client::Undropped& undropped) {
  const model::TablePath& path = undropped.table.path;
  std::vector<std::string> notices;
  if (undropped.created_database)
    notices.push_back(fmt::format("database {} was undropped too", path.database));
  if (undropped.may_lack_rows)
    notices.push_back(fmt::format("table {} may lack rows that were acknowledged before the drop", path));
  if (undropped.leaderless_buckets > 0) {
    notices.push_back(
        fmt::format("table {0} has leaderless buckets ({1}) until their servers have opened them; see "
                    "`strom table info {0} --buckets`",
                    path, undropped.leaderless_buckets));
  }
  return notices;
}

}  // namespace strom::admin
