// Stored views: create and drop.
#include <algorithm>

#include "base/strings.h"
#include "coordinator/views.h"

namespace strom::coordinator {

namespace {

// Returns the key that equals `path` except for the case of its last part, or null.
template <class ByPath>
const TablePath* namesake_in(const ByPath& all, const TablePath& path) {
  for (auto it = all.lower_bound({path.database, ""}); it != all.end() && it->first.database == path.database;
       ++it) {
    if (equal_ignoring_case(it->first.table, path.table)) return &it->first;
  }
  return nullptr;
}

Status check_view_name(const State& state, const CreateView& event) {
  STROM_TRY(event.path.validate());
  if (event.path.database == model::kSystemDatabase)
    return make_error(ErrorCode::kInvalidDatabase, "database {} is internal", model::kSystemDatabase);
  if (!state.databases.contains(event.path.database))
    return make_error(ErrorCode::kDatabaseNotExist, "database {} does not exist", event.path.database);
  if (const TablePath* table = namesake_in(state.tables, event.path))
    return make_error(ErrorCode::kTableAlreadyExist, "table {} already exists", *table);
  const TablePath* view = namesake_in(state.views, event.path);
  if (view == nullptr) return {};
  if (*view == event.path && (event.replace || state.views.at(*view).view.has_same_definition(event.view)))
    return {};
  return make_error(ErrorCode::kTableAlreadyExist, "view {} already exists", *view);
}

Status check_view_limits(const State& state, const TablePath& path, size_t bytes) {
  if (bytes > model::kMaxViewBytes) {
    return make_error(ErrorCode::kInvalidTable, "view {} has {} bytes, the limit is {}", path, bytes,
                      model::kMaxViewBytes);
  }
  size_t count = 1;
  for (const auto& [other, stored] : state.views) {
    if (other == path) continue;
    ++count;
    bytes += stored.bytes;
  }
  if (count <= model::kMaxViews && bytes <= model::kMaxTotalViewBytes) return {};
  return make_error(
      ErrorCode::kInvalidTable,
      "the cluster would have {} views of {} bytes, the limits are {} and {}; drop unused views", count,
      bytes, model::kMaxViews, model::kMaxTotalViewBytes);
}

}  // namespace

Plan plan_create_view(const State& state, const CreateView& event) {
  Plan plan;
  plan.reply = check_view_name(state, event);
  if (!plan.reply.ok()) return plan;
  const auto existing = state.views.find(event.path);
  if (existing != state.views.end() && (!event.replace || existing->second.view == event.view)) return plan;
  const std::string document = event.view.to_json();
  plan.reply = check_view_limits(state, event.path, document.size());
  if (!plan.reply.ok()) return plan;
  plan.writes.push_back(metastore::Operation::put(model::node_paths::view(event.path), to_buffer(document)));
  plan.changes.push_back(PutView{event.path, {event.view, document.size()}});
  return plan;
}

Plan plan_drop_view(const State& state, const DropView& event) {
  Plan plan;
  if (state.views.contains(event.path)) {
    plan.writes.push_back(metastore::Operation::remove_tree(model::node_paths::view(event.path)));
    plan.changes.push_back(EraseView{event.path});
  } else if (!event.ignore_if_missing) {
    plan.reply = make_error(ErrorCode::kTableNotExist, "view {} does not exist", event.path);
  }
  return plan;
}

Status check_no_view(const State& state, const TablePath& path) {
  const TablePath* view = namesake_in(state.views, path);
  if (view == nullptr) return {};
  return make_error(ErrorCode::kTableAlreadyExist,
                    "view {0} already exists; choose another name, or run DROP VIEW {0} in strom sql --write",
                    *view);
}

Status check_no_working_view(const State& state, const std::string& database) {
  const auto is_inside = [&](const TablePath& read) { return read.database == database; };
  for (const auto& [path, stored] : state.views) {
    if (path.database != database || std::ranges::any_of(stored.view.reads, is_inside)) continue;
    return make_error(ErrorCode::kDatabaseNotEmpty,
                      "database {} still has the view {}; drop it first, or drop with cascade", database,
                      path.table);
  }
  return {};
}

}  // namespace strom::coordinator
