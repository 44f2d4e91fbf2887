#include "replica/followers.h"

#include <algorithm>

#include "base/contains.h"
#include "replica/changed_buckets.h"

namespace strom::replica {

using model::Offset;
using model::ServerId;

Followers::Times Followers::Follower::times() const {
  Times times = heard;
  for (const auto& session : sessions) {
    const async::Instant last = session->last_fetch();
    if (last <= heard.fetched) continue;
    if (const async::Instant since = session->steady_since(); since > heard.fetched)
      times.steady_since = std::max(times.steady_since, since);
    times.fetched = std::max(times.fetched, last);
    times.caught_up = std::max(times.caught_up, last);
  }
  return times;
}

Status Followers::hear(const Claim& claim, Offset end, async::Instant now) {
  if (claim.epoch != term_.epoch) {
    const bool old = claim.epoch < term_.epoch;
    return make_error(old ? ErrorCode::kFencedLeaderEpoch : ErrorCode::kNotLeaderOrFollower,
                      "follower {} is in leader epoch {}, but this leader is in epoch {}", claim.server,
                      claim.epoch, term_.epoch);
  }
  const Follower unheard{.heard = {.caught_up = term_.began, .fetched = term_.began}};
  Follower& follower = followers_.try_emplace(claim.server, unheard).first->second;
  if (claim.incarnation < follower.incarnation) {
    return make_error(ErrorCode::kFencedLeaderEpoch,
                      "stale incarnation {} of server {} in fetch request; the current incarnation is {}",
                      claim.incarnation, claim.server, follower.incarnation);
  }
  Times& heard = follower.heard;
  heard = follower.times();
  std::erase_if(follower.sessions,
                [&](const auto& session) { return session == claim.subscription || session->has_ended(); });
  if (claim.incarnation > follower.incarnation) {
    follower.incarnation = claim.incarnation;
    // It may have lost what it had, and knows nothing of what it was told.
    follower.position.reset();
    follower.told = Offset(-1);
    follower.sessions.clear();
  }
  // A longer log than the leader's is not the same.
  if (claim.position > end) return {};
  if (claim.position >= term_.start)
    follower.position = std::max(follower.position, std::optional(claim.position));
  if (claim.position == end) {
    heard.caught_up = now;
    if (claim.subscription != nullptr) follower.sessions.push_back(claim.subscription);
  } else if (claim.position >= follower.end_then) {
    heard.caught_up = std::max(heard.caught_up, heard.fetched);
  }
  if (now - heard.fetched > rules_.silence) heard.steady_since = now;
  heard.fetched = now;
  follower.end_then = end;
  return {};
}

void Followers::note_append() {
  for (auto& [server, follower] : followers_) {
    follower.heard = follower.times();
    follower.sessions.clear();
  }
}

bool Followers::tell(ServerId server, Offset watermark) {
  const auto found = followers_.find(server);
  return found != followers_.end() && std::exchange(found->second.told, watermark) != watermark;
}

void Followers::keep_only(const std::vector<ServerId>& replicas) {
  std::erase_if(followers_, [&](const auto& entry) { return !contains(replicas, entry.first); });
  // They come back in another leader epoch only.
  std::erase_if(asked_, [&](ServerId server) { return !contains(replicas, server); });
}

std::optional<Offset> Followers::common_end(const model::LeaderAndIsr& state, Offset end) const {
  // INV-2. While there are eligible replicas, they have all that lies below the watermark only as long as it
  // stands still.
  if (state.isr.size() < rules_.min_in_sync || !state.eligible.empty()) return std::nullopt;
  std::optional<Offset> common = end;
  auto bound_by = [&](ServerId member) {
    if (member == term_.leader.server) return;
    const Follower* follower = find(member);
    common = follower == nullptr ? std::nullopt : std::min(common, follower->position);  // nothing is least
  };
  std::ranges::for_each(state.isr, bound_by);
  std::ranges::for_each(asked_, bound_by);
  return common;
}

bool Followers::is_followed(const model::LeaderAndIsr& state, async::Instant now) const {
  const auto follows = [&](ServerId member) {
    if (member == term_.leader.server) return true;
    const Follower* follower = find(member);
    if (follower == nullptr) return now - term_.began <= rules_.silence;
    // A process that stood still finds fetches from before: it waits whether others come.
    const Times times = follower->times();
    return now - times.fetched <= rules_.silence && now - times.steady_since >= rules_.silence;
  };
  return std::ranges::all_of(state.isr, follows);
}

std::optional<std::vector<Followers::Member>> Followers::change(const std::vector<ServerId>& replicas,
                                                                const model::LeaderAndIsr& state,
                                                                Offset watermark, async::Instant now) const {
  std::vector<Member> wanted = {term_.leader};
  size_t joining = 0;
  for (const ServerId server : replicas) {
    if (server == term_.leader.server) continue;
    const bool member = contains(state.isr, server);
    if (member ? is_late(server, now) : !may_join(server, watermark, now)) continue;
    const Follower* follower = find(server);
    // Which start of the server is meant shows with its first fetch, which comes soon, or it will be late.
    if (follower == nullptr) return std::nullopt;
    joining += !member;
    wanted.push_back({server, follower->incarnation});
  }
  const bool same = joining == 0 && wanted.size() == state.isr.size();
  // With enough members again, eligible replicas are none any more: the coordinator finds that when it is
  // asked.
  const bool freed = !state.eligible.empty() && wanted.size() >= rules_.min_in_sync;
  if (same && !freed) return std::nullopt;
  return wanted;
}

bool Followers::is_active_at(ServerId server, Offset offset, async::Instant now) const {
  const Follower* follower = find(server);
  return follower != nullptr && follower->position >= offset &&
         now - follower->times().fetched <= rules_.silence;
}

void Followers::ask(const std::vector<Member>& isr) {
  asked_.clear();
  for (const Member& member : isr) asked_.push_back(member.server);
}

const Followers::Follower* Followers::find(ServerId server) const {
  const auto found = followers_.find(server);
  return found == followers_.end() ? nullptr : &found->second;
}

// D-23: nobody is late before it had its time since the election.
bool Followers::is_late(ServerId server, async::Instant now) const {
  const Follower* follower = find(server);
  return now - (follower == nullptr ? term_.began : follower->times().caught_up) > rules_.max_lag;
}

// INV-11. A position is known from the start of the epoch on only.
bool Followers::may_join(ServerId server, Offset watermark, async::Instant now) const {
  const Follower* follower = find(server);
  return follower != nullptr && follower->position >= watermark && !is_late(server, now);
}

}  // namespace strom::replica
