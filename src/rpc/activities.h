// Activities: the SQL statements and PostgreSQL sessions of one server process, which its listeners publish
// and rpc/proto/statements.proto lists and cancels. Any thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"

namespace strom::rpc {

enum class ActivityState : uint8_t { kActive, kQueued, kIdle, kIdleInTransaction, kAbortedTransaction };
std::string_view to_string(ActivityState state);

// Times are milliseconds since the epoch, or 0.
struct ActivityFacts {
  int32_t id = 0;
  std::string user;
  std::string interface;
  std::string database = {};
  std::string client = {};
  std::string application = {};
  std::string sql = {};
  ActivityState state = ActivityState::kIdle;
  int64_t session_start_ms = 0;
  int64_t transaction_start_ms = 0;
  int64_t start_ms = 0;
  int64_t state_change_ms = 0;

  bool is_running() const { return state == ActivityState::kActive || state == ActivityState::kQueued; }
};

class Activities;

// One entry, which is listed until this is destroyed.
class Activity {
 public:
  static constexpr size_t kMaxSqlBytes = 1024;
  // It is called on any thread, and must not block. It gets the ID, and whether the session should end too.
  using Canceller = std::function<void(int32_t, bool)>;

  Activity(const Activity&) = delete;
  ~Activity() { unlist(); }
  // Afterwards, the canceller is not called.
  void unlist();

  int32_t id() const { return facts_.id; }
  void begin_statement(std::string_view sql);
  // Only a running statement changes between these two states.
  void set_queued(bool is_queued);
  // `state` is one of the idle ones.
  void end_statement(ActivityState state, std::string_view application);

 private:
  friend class Activities;
  Activity(std::shared_ptr<Activities> owner, ActivityFacts facts, Canceller cancel)
      : owner_(std::move(owner)), cancel_(std::move(cancel)), facts_(std::move(facts)) {}

  const std::shared_ptr<Activities> owner_;
  const Canceller cancel_;
  ActivityFacts facts_;  // The owner's mutex guards all but the ID.
};

class Activities : public std::enable_shared_from_this<Activities> {
 public:
  // `clock` outlives every call.
  explicit Activities(const Clock& clock) : clock_(clock) {}

  // The entry gets a random positive ID, so that IDs rarely collide between servers.
  std::shared_ptr<Activity> add(ActivityFacts facts, Activity::Canceller cancel);
  // With `user`, these two reach only that user's entries.
  std::vector<ActivityFacts> list(const std::optional<std::string>& user) const;
  // Returns false if there is no such entry.
  bool cancel(int32_t id, const std::optional<std::string>& user, bool end_session) const;

  int64_t now_ms() const { return clock_.wall_ms(); }

 private:
  friend class Activity;

  const Clock& clock_;
  mutable std::mutex mutex_;
  std::map<int32_t, Activity*> entries_;
};

}  // namespace strom::rpc
