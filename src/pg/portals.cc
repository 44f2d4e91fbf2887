#include "pg/portals.h"

#include <algorithm>
#include <utility>

#include "base/display_text.h"
#include "pg/queries.h"

namespace strom::pg {

Failure Portals::admit(std::string_view name) const {
  if (portals_.contains(name))
    return diagnostic(sqlstate::kDuplicatePortal, R"(portal "{}" already exists)", excerpt(name));
  if (portals_.size() < kMaxPortals && name.size() <= kMaxNameBytes) return std::nullopt;
  return diagnostic(
      sqlstate::kLimitExceeded,
      "a session may have {} portals and cursors, with names of up to {} bytes; close one, or end "
      "the transaction",
      kMaxPortals, kMaxNameBytes);
}

Failure Portals::admit_query() const {
  const auto is_open = [](const auto& entry) { return entry.second->query.has_value(); };
  if (std::cmp_less(std::ranges::count_if(portals_, is_open), kMaxOpenQueries)) return std::nullopt;
  return diagnostic(sqlstate::kLimitExceeded,
                    "a session may have {} unfinished queries; fetch or close one of their portals",
                    kMaxOpenQueries);
}

Failure Portals::find(std::string_view name, std::shared_ptr<Portal>& portal) const {
  const auto found = portals_.find(name);
  if (found == portals_.end())
    return diagnostic(sqlstate::kUnknownPortal, R"(portal "{}" does not exist)", excerpt(name));
  portal = found->second;
  return std::nullopt;
}

Failure Portals::find_cursor(std::string_view name, std::shared_ptr<Portal>& cursor) const {
  if (!find(name, cursor) && cursor->fields != nullptr && !cursor->wraps_query()) return std::nullopt;
  return diagnostic(sqlstate::kUnknownPortal, R"(cursor "{}" does not exist)", excerpt(name));
}

Failure Portals::park(Portal& portal) {
  if (portal.query) expire();
  Failure failure = portal.update_charge();
  if (failure) portal.fail(failure);
  return failure;
}

// A portal that is being fetched from has its expiry in the deadline.
void Portals::expire() {
  const async::Instant now = loop_.now();
  async::Instant next = async::Instant::never();
  for (const auto& [name, portal] : portals_) {
    if (!portal->query) continue;
    if (portal->expiry > now) {
      next = std::min(next, portal->expiry);
    } else if (!portal->fetching) {
      portal->finish(statement_timed_out());
    }
  }
  alarm_.set(next, [](void* self) { static_cast<Portals*>(self)->expire(); }, this);
}

void Portals::cancel_queries() {
  for (const auto& [name, portal] : portals_) {
    if (portal->query && !portal->fetching)
      portal->fail(diagnostic(sqlstate::kCanceled, "the query was cancelled at the request of a user"));
  }
}

void Portals::end_transaction(bool commits) {
  std::erase_if(portals_, [commits](const auto& entry) {
    Portal& portal = *entry.second;
    if (commits && portal.cursor && portal.cursor->options.with_hold) portal.cursor->is_held = true;
    return !portal.cursor || !portal.cursor->is_held;
  });
}

void Portals::close_cursors_after(uint64_t serial) {
  std::erase_if(portals_, [serial](const auto& entry) {
    return entry.second->cursor && entry.second->cursor->serial > serial;
  });
}

}  // namespace strom::pg
