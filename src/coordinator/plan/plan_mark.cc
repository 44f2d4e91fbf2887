// Setting, sealing and removing table.mirror. The lake table has no copy of it, so no catalog is involved.
#include <algorithm>

#include "coordinator/plan.h"
#include "model/mirror.h"
#include "model/node_paths.h"

namespace strom::coordinator {

Result<Plan> plan_mark_change(const State& state, const TableState& table, const MarkChange& change,
                              Timestamp now) {
  const std::string* found = table.registration.properties.find(model::kMirrorKey);
  const std::string current = found != nullptr ? *found : "";
  if (table.id() != change.table || (current != change.from && current != change.to)) {
    return make_error(ErrorCode::kInvalidTable, "table {} was recreated or promoted concurrently; retry",
                      table.path);
  }
  if (!change.to.empty()) STROM_TRY(model::MirrorMark::parse(change.to));
  Plan plan;
  for (const auto& [path, data] : change.nodes)
    plan.writes.push_back(metastore::Operation::put(path, to_buffer(data)));
  if (current == change.to) return plan;
  TableState altered = table;
  if (change.to.empty()) {
    altered.registration.properties.erase(model::kMirrorKey);
  } else {
    altered.registration.properties.set(model::kMirrorKey, change.to);
  }
  // A restore takes the descriptor with the later time, and must never undo a promotion.
  altered.registration.modified = std::max(now, table.registration.modified + 1);
  plan.writes.push_back(metastore::Operation::set(model::node_paths::table(table.path),
                                                  to_buffer(altered.registration.to_json())));
  UpdateMetadata news;
  for (const auto& [server, registration] : state.servers) news.servers.push_back(server);
  news.update.tables.push_back(table_info(altered));
  if (!news.servers.empty()) plan.sends.emplace_back(std::move(news));
  plan.changes.emplace_back(PutTable{std::move(altered)});
  return plan;
}

}  // namespace strom::coordinator
