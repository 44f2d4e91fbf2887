#include "server/tablet/fetch_session.h"

#include <algorithm>

#include "auth/access_control.h"
#include "server/core/fetch_session_pool.h"

namespace strom::server {

using rpc::FetchLogRequest;

namespace {

// What a session, a table and a bucket are charged, with the allocator's overhead and the replica's side.
constexpr size_t kSessionBytes = 1024;
constexpr size_t kSessionTableBytes = 256;
constexpr size_t kSessionBucketBytes = 400;
// A reader may give up a session without closing it. Its connection's next fetches then clean up.
constexpr size_t kMaxSessionsPerConnection = 64;
constexpr async::Duration kSessionIdleTime = std::chrono::minutes(2);

// The sessions of one connection, by ID.
struct ConnectionSessions {
  struct Slot {
    std::shared_ptr<FetchSession> session;
    async::Instant used;
  };

  ConnectionSessions() = default;
  ConnectionSessions(const ConnectionSessions&) = delete;
  ConnectionSessions& operator=(const ConnectionSessions&) = delete;
  ~ConnectionSessions() {
    for (const auto& [id, slot] : slots) slot.session->close();
  }

  void remove(int64_t id) {
    if (const auto node = slots.extract(id)) node.mapped().session->close();
  }
  void remove_unused(async::Instant now) {
    for (auto slot = slots.begin(); slot != slots.end();) {
      const auto& [id, one] = *slot++;
      if (one.session->is_closed() || now - one.used > kSessionIdleTime) remove(id);
    }
  }

  std::map<int64_t, Slot> slots;
};

ConnectionSessions* sessions_of(const rpc::RequestContext& context) {
  return context.fetch_sessions == nullptr ? nullptr
                                           : static_cast<ConnectionSessions*>(context.fetch_sessions->get());
}

size_t charge_for(const FetchLogRequest::Table& table) {
  return kSessionTableBytes + table.projected_fields.size() * sizeof(int32_t) +
         (table.filter_predicate ? table.filter_predicate->size() : 0);
}

}  // namespace

std::shared_ptr<FetchSession> FetchSession::join(const Services& services, const rpc::RequestContext& context,
                                                 const FetchLogRequest& request) {
  FetchSessionPool& pool = *services.facts().fetch_sessions;
  const int64_t id = request.session.id;
  if (id == 0 || context.fetch_sessions == nullptr || !pool.is_enabled()) return nullptr;
  if (*context.fetch_sessions == nullptr) *context.fetch_sessions = std::make_shared<ConnectionSessions>();
  ConnectionSessions& sessions = *sessions_of(context);
  const async::Instant now = services.loop().now();
  sessions.remove_unused(now);
  std::shared_ptr<FetchSession> session;
  if (request.session.is_incremental) {
    const auto found = sessions.slots.find(id);
    if (found != sessions.slots.end() && found->second.session->continues_with(services, context, request))
      session = found->second.session;
  } else {
    sessions.remove(id);
    // Sessions in use are not evicted for a new one, or their readers would keep evicting each other.
    if (!request.tables.empty() && sessions.slots.size() < kMaxSessionsPerConnection)
      session = std::make_shared<FetchSession>(services, context, request);
  }
  if (session != nullptr && session->apply(request, now)) {
    if (!request.session.is_incremental) pool.opened.add();
    sessions.slots.insert_or_assign(id, ConnectionSessions::Slot{session, now});
    return session;
  }
  if (session != nullptr) pool.refused.add();
  sessions.remove(id);
  return nullptr;
}

std::shared_ptr<FetchSession> FetchSession::find(const rpc::RequestContext& context, int64_t id) {
  const ConnectionSessions* sessions = sessions_of(context);
  if (sessions == nullptr) return nullptr;
  const auto found = sessions->slots.find(id);
  return found == sessions->slots.end() || found->second.session->is_closed() ? nullptr
                                                                              : found->second.session;
}

void FetchSession::close(const rpc::RequestContext& context, int64_t id) {
  if (ConnectionSessions* sessions = sessions_of(context)) sessions->remove(id);
}

FetchSession::FetchSession(const Services& services, const rpc::RequestContext& context,
                           const FetchLogRequest& request)
    : pool_(services.facts().fetch_sessions),
      connection_(context.connection),
      follower_(request.follower),
      incarnation_(request.follower_incarnation),
      access_generation_(services.facts().access->generation()),
      changed_(std::make_shared<replica::ChangedBuckets>(services.loop().now(),
                                                         services.tablet().replicas.in_sync_rules().silence)),
      read_all_at_(services.loop().now()) {}

FetchSession::~FetchSession() { close(); }

// A request that is still being read keeps the entries, which are freed with the session.
void FetchSession::close() {
  if (std::exchange(is_closed_, true)) return;
  for (const auto& [bucket, entry] : entries_) entry.subscription->end();
  changed_->close();
  return_memory(bytes_);
}

// Permissions are checked for the tables that a request names, so a change of users or ACLs ends a client's
// session.
bool FetchSession::continues_with(const Services& services, const rpc::RequestContext& context,
                                  const FetchLogRequest& request) const {
  return !is_busy_ && epoch_ < INT64_MAX && request.session.epoch == epoch_ + 1 &&
         context.connection == connection_ && request.follower == follower_ &&
         request.follower_incarnation == incarnation_ &&
         (follower_ != model::kNoServer || services.facts().access->generation() == access_generation_);
}

// False: there is no memory for it, and the session must be closed.
bool FetchSession::apply(const FetchLogRequest& request, async::Instant now) {
  if (!request.session.is_incremental && !take_memory(kSessionBytes)) return false;
  for (const model::TableBucket& bucket : request.session.forgotten) forget(bucket);
  for (const FetchLogRequest::Table& table : request.tables) {
    if (table.buckets.empty()) continue;
    if (!set_options(table)) return false;
    for (const FetchLogRequest::Bucket& bucket : table.buckets) {
      if (!name(table.table, bucket)) return false;
    }
  }
  // Only now, so that the request does not count for the buckets that have left.
  changed_->note_request(now);
  epoch_ = request.session.epoch;
  is_busy_ = true;
  return true;
}

bool FetchSession::set_options(const FetchLogRequest::Table& table) {
  const auto [known, is_new] = tables_.try_emplace(table.table);
  FetchLogRequest::Table& options = known->second.options;
  const size_t before = is_new ? 0 : charge_for(options);
  const size_t after = charge_for(table);
  if (after > before && !take_memory(after - before)) return false;
  if (after < before) return_memory(before - after);
  options = {.table = table.table,
             .projection_enabled = table.projection_enabled,
             .projected_fields = table.projected_fields,
             .filter_schema = table.filter_schema,
             .reader_schema = table.reader_schema};
  // The slice would keep the whole request in memory.
  if (table.filter_predicate)
    options.filter_predicate = Slice::own(to_string(table.filter_predicate->view()));
  return true;
}

bool FetchSession::name(model::TableId table, const FetchLogRequest::Bucket& asked) {
  const model::TableBucket key{table, asked.partition, asked.bucket};
  auto found = entries_.find(key);
  if (found == entries_.end()) {
    if (!take_memory(kSessionBucketBytes)) return false;
    found = entries_.emplace(key, Entry{.asked = asked, .subscription = nullptr, .turn = ++turns_}).first;
    ++tables_.at(table).buckets;
  }
  Entry& entry = found->second;
  // INV-4: this request must not count as a fetch in the epoch that the follower has left.
  if (entry.subscription == nullptr || asked.leader_epoch != entry.asked.leader_epoch) {
    if (entry.subscription != nullptr) entry.subscription->end();
    entry.subscription = std::make_shared<replica::Subscription>(changed_, key);
  }
  entry.asked = asked;
  if (!std::exchange(entry.is_named, true)) due_.push_back(key);
  return true;
}

void FetchSession::forget(const model::TableBucket& bucket) {
  const auto node = entries_.extract(bucket);
  if (node.empty()) return;
  node.mapped().subscription->end();
  return_memory(kSessionBucketBytes);
  const auto table = tables_.find(bucket.table);
  if (--table->second.buckets > 0) return;
  return_memory(charge_for(table->second.options));
  tables_.erase(table);
}

bool FetchSession::take_memory(size_t bytes) {
  if (!pool_->take(bytes, follower_ != model::kNoServer)) return false;
  bytes_ += bytes;
  return true;
}

void FetchSession::return_memory(size_t bytes) {
  pool_->give_back(bytes);
  bytes_ -= bytes;
}

}  // namespace strom::server
