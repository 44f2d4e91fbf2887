#include "rpc/activities.h"

#include <array>
#include <utility>

#include "auth/crypto.h"
#include "base/bytes.h"
#include "base/endian.h"
#include "base/strings.h"

namespace strom::rpc {

namespace {

std::string_view shown_sql(std::string_view sql) { return utf8_prefix(sql, Activity::kMaxSqlBytes); }

}  // namespace

std::string_view to_string(ActivityState state) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"active", "queued", "idle", "idle in transaction", "idle in transaction (aborted)"});
  return kNames.at(std::to_underlying(state));
}

void Activity::unlist() {
  const std::scoped_lock lock(owner_->mutex_);
  const auto found = owner_->entries_.find(facts_.id);
  if (found != owner_->entries_.end() && found->second == this) owner_->entries_.erase(found);
}

void Activity::begin_statement(std::string_view sql) {
  const int64_t now_ms = owner_->now_ms();
  const std::scoped_lock lock(owner_->mutex_);
  // Parse, Describe and Execute each begin it.
  if (facts_.is_running() && facts_.sql == shown_sql(sql)) return;
  facts_.sql = shown_sql(sql);
  facts_.state = ActivityState::kActive;
  facts_.start_ms = now_ms;
  facts_.state_change_ms = now_ms;
  if (facts_.transaction_start_ms == 0) facts_.transaction_start_ms = now_ms;
}

void Activity::set_queued(bool is_queued) {
  const std::scoped_lock lock(owner_->mutex_);
  if (facts_.is_running()) facts_.state = is_queued ? ActivityState::kQueued : ActivityState::kActive;
}

void Activity::end_statement(ActivityState state, std::string_view application) {
  const int64_t now_ms = owner_->now_ms();
  const std::scoped_lock lock(owner_->mutex_);
  facts_.application = shown_sql(application);
  facts_.state = state;
  facts_.state_change_ms = now_ms;
  if (state == ActivityState::kIdle) facts_.transaction_start_ms = 0;
}

std::shared_ptr<Activity> Activities::add(ActivityFacts facts, Activity::Canceller cancel) {
  facts.session_start_ms = now_ms();
  facts.state_change_ms = facts.session_start_ms;
  const std::scoped_lock lock(mutex_);
  facts.id = 0;
  while (facts.id == 0 || entries_.contains(facts.id))
    facts.id = load_le<int32_t>(as_bytes(auth::random_bytes(sizeof(int32_t))).data()) & INT32_MAX;
  std::shared_ptr<Activity> added(new Activity(shared_from_this(), std::move(facts), std::move(cancel)));
  entries_[added->id()] = added.get();
  return added;
}

std::vector<ActivityFacts> Activities::list(const std::optional<std::string>& user) const {
  std::vector<ActivityFacts> all;
  const std::scoped_lock lock(mutex_);
  for (const auto& [id, entry] : entries_) {
    if (!user || entry->facts_.user == *user) all.push_back(entry->facts_);
  }
  return all;
}

bool Activities::cancel(int32_t id, const std::optional<std::string>& user, bool end_session) const {
  const std::scoped_lock lock(mutex_);
  const auto found = entries_.find(id);
  if (found == entries_.end() || (user && found->second->facts_.user != *user)) return false;
  found->second->cancel_(id, end_session);
  return true;
}

}  // namespace strom::rpc
