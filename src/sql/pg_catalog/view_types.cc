#include "sql/pg_catalog/view_types.h"

namespace strom::sql {

namespace {

struct ViewVersions {
  std::map<model::TablePath, size_t> hashes;
  std::map<model::TablePath, const model::StoredView*> views = {};

  // It covers what the view reads, at any depth.
  size_t of(const model::TablePath& path, size_t depth = 0) {
    const auto [known, is_new] = hashes.try_emplace(path, 0);
    const auto view = views.find(path);
    if (!is_new || view == views.end() || depth > kMaxViewDepth) return known->second;
    std::string text = view->second->to_json();
    for (const model::TablePath& read : view->second->reads) text += fmt::format(" {}", of(read, depth + 1));
    return known->second = std::hash<std::string>()(text);
  }
};

}  // namespace

void ViewTypes::update(ViewExpander& expander, const std::vector<model::NamedView*>& views,
                       std::map<model::TablePath, size_t> tables) {
  ViewVersions versions{std::move(tables)};
  for (const model::NamedView* view : views) versions.views[view->path] = &view->view;
  for (const model::NamedView* view : views) versions.of(view->path);
  auto previous = std::exchange(known_, {});
  for (model::NamedView* view : views) {
    const std::pair key(view->path, versions.of(view->path));
    const auto found = previous.find(key);
    auto columns = found != previous.end() ? std::move(found->second) : expander.columns_of(*view);
    if (columns.ok()) view->view.columns = known_[key] = *std::move(columns);
  }
}

}  // namespace strom::sql
