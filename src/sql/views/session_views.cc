#include "sql/views/session_views.h"

#include <algorithm>

#include "base/strings.h"
#include "client/views.h"

namespace strom::sql {

namespace {

bool is_entry_of(const SessionViews::Entry& entry, const model::TablePath& path) {
  return equal_ignoring_case(entry.stored.path.database, path.database) &&
         equal_ignoring_case(entry.stored.path.table, path.table);
}

}  // namespace

void SessionViews::add(Entry entry) {
  const Entry* earlier = find(entry.stored.path);
  if (earlier != nullptr && earlier->is_own && earlier->stored.view.has_same_definition(entry.stored.view))
    entry.is_own = true;
  forget(entry.stored.path);
  entries_.push_back(std::move(entry));
}

void SessionViews::forget_copy(const std::string& name) {
  for (Entry& entry : entries_) {
    if (equal_ignoring_case(entry.stored.path.table, name)) entry.copy_id.clear();
  }
}

const SessionViews::Entry* SessionViews::find_copy(const std::string& name) const {
  const auto found = std::ranges::find_if(entries_, [&](const Entry& entry) {
    return !entry.copy_id.empty() && equal_ignoring_case(entry.stored.path.table, name);
  });
  return found == entries_.end() ? nullptr : &*found;
}

const SessionViews::Entry* SessionViews::find(const model::TablePath& path) const {
  const auto found = std::ranges::find_if(entries_, [&](const Entry& one) { return is_entry_of(one, path); });
  return found == entries_.end() ? nullptr : &*found;
}

void SessionViews::forget(const model::TablePath& path) {
  std::erase_if(entries_, [&](const Entry& entry) { return is_entry_of(entry, path); });
}

std::vector<std::string> SessionViews::copy_names() const {
  std::vector<std::string> names;
  for (const Entry& entry : entries_) {
    if (!entry.copy_id.empty()) names.push_back(to_lower(entry.stored.path.table));
  }
  return names;
}

Result<bool> SessionViews::withdraw(const model::TablePath& path) {
  const Entry* entry = find(path);
  if (entry == nullptr || !entry->is_own) return false;
  return drop(path);
}

Result<bool> SessionViews::drop(const model::TablePath& path) {
  const Entry* entry = find(path);
  if (entry == nullptr) return false;
  const model::NamedView own = entry->stored;
  const auto stored = source_.ask([&](client::Admin&, async::Deadline until) {
    return client::get_view(source_.connection, own.path, until);
  });
  if (!stored.ok()) return stored.error();
  const bool is_same = stored->has_value() && (*stored)->has_same_definition(own.view);
  if (is_same) {
    STROM_TRY(source_.ask([&](client::Admin&, async::Deadline until) {
      return client::drop_view(source_.connection, own.path, until);
    }));
  }
  forget(own.path);
  return is_same;
}

Status SessionViews::withdraw_all(const std::string& database) {
  std::vector<model::TablePath> paths;
  for (const Entry& entry : entries_) {
    if (entry.stored.path.database == database) paths.push_back(entry.stored.path);
  }
  for (const model::TablePath& path : paths) STROM_TRY(withdraw(path));
  return {};
}

}  // namespace strom::sql
