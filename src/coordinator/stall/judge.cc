#include "coordinator/stall/judge.h"

#include <algorithm>

namespace strom::coordinator {

using model::ServerId;

namespace {

constexpr std::array kStallCauses = {StallCause::kDisk, StallCause::kSpace, StallCause::kStore,
                                     StallCause::kSilent, StallCause::kUnreachable};
// A server whose last answer is older than this has missed a poll.
constexpr async::Duration kAnswerLifetime = 2 * kStallPollInterval;
// A probe that runs only on request starts up to this long after the fault.
constexpr async::Duration kProbeStartDelay = 4 * kStallPollInterval;
constexpr async::Duration kFirstProbation = std::chrono::minutes(1);
constexpr async::Duration kLongestProbation = std::chrono::minutes(30);
constexpr async::Duration kRelapseWindow = std::chrono::hours(1);

bool is_probed_on_request(StallCause cause) {
  return cause == StallCause::kStore || cause == StallCause::kUnreachable;
}

// After an outage, the write-ahead log may wait for a retry although the store works again. So its finding
// counts from when the server's own probe began to pass.
ProbeResult store_result(const Findings& findings) {
  if (!findings.wal.failing) return findings.store;
  ProbeResult result = findings.wal;
  if (findings.store.passing) result.failing = std::min(result.failing, findings.store.passing);
  return result;
}

void add_unanswering(const Findings& findings, ServerId receiver, StallPoll& poll) {
  for (const auto& [peer, result] : findings.peers) {
    if (result.failing && peer != receiver) poll.probe_peers.insert(peer);
  }
}

std::string stall_reason(StallCause cause, const std::string& detail) {
  constexpr std::array kTexts = {"its disk completes no writes", "its disk is above the write limit",
                                 "it cannot write to object storage", "it does not answer the coordinator",
                                 "it does not answer other tablet servers"};
  const std::string text = kTexts[static_cast<size_t>(cause)];
  return detail.empty() ? text : text + " (" + detail + ")";
}

}  // namespace

bool StallJudge::Server::fails(StallCause cause) const {
  const auto found = results.find(cause);
  return found != results.end() && found->second.failing.has_value();
}

bool StallJudge::Server::is_recovering() const {
  return std::ranges::all_of(verdict,
                             [](const auto& entry) { return entry.second.passing_since.has_value(); });
}

void StallJudge::track(const std::map<ServerId, model::Incarnation>& servers, async::Instant now) {
  const auto joined = servers_.empty() ? std::nullopt : std::optional(now);
  std::erase_if(servers_, [&](const auto& entry) {
    const auto found = servers.find(entry.first);
    return found == servers.end() || found->second != entry.second.incarnation;
  });
  for (const auto& [id, incarnation] : servers) servers_.try_emplace(id, Server{incarnation, now, joined});
}

void StallJudge::hear(ServerId id, model::Incarnation incarnation, std::optional<Findings> findings,
                      async::Instant now) {
  const auto found = servers_.find(id);
  if (found == servers_.end() || found->second.incarnation != incarnation) return;
  Server& server = found->second;
  // One late answer does not disqualify a successor, unless the timeout is that short.
  const async::Duration tolerated = kStallPollInterval + std::min(kAnswerLifetime, timeout_ / 2);
  const bool missed_polls = now - server.last_answer > tolerated;
  if (!server.answering_since || missed_polls) {
    server.answering_since = now;
    server.was_silent = missed_polls;
  }
  server.last_answer = now;
  server.findings = std::move(findings);
}

void StallJudge::evaluate_probes(async::Instant now) {
  all_report_ = true;
  for (auto& [id, server] : servers_) {
    if (server.incarnation == model::kNoIncarnation || (server.answering_since && !server.findings))
      all_report_ = false;
    for (const StallCause cause : kStallCauses) server.results[cause] = {};
    const async::Duration age = now - server.last_answer;
    if (!server.answering_since) {
      server.results[StallCause::kSilent].failing = age;
    } else if (age > kAnswerLifetime) {
      server.results[StallCause::kSilent].failing = age - kStallPollInterval;
    } else if (server.findings) {
      const Findings& findings = *server.findings;
      server.results[StallCause::kSilent].passing = now - *server.answering_since;
      server.results[StallCause::kDisk] = findings.disk;
      server.results[StallCause::kSpace] = findings.space;
      server.results[StallCause::kStore] = store_result(findings);
    }
  }
  for (auto& [id, server] : servers_) {
    ProbeResult& result = server.results[StallCause::kUnreachable] = reachability(id);
    // Peers know a server by its ID, so their findings may have begun with an earlier incarnation.
    if (result.failing && server.joined) result.failing = std::min(*result.failing, now - *server.joined);
  }
}

// One peer that gets answers clears the server, since the fault may lie with those that do not.
// For the same reason, a finding does not mature until every peer has probed the server.
ProbeResult StallJudge::reachability(ServerId server) const {
  ProbeResult longest;
  async::Duration shortest = async::Duration::max();
  for (const auto& [id, witness] : servers_) {
    if (id == server || !witness.findings || witness.fails(StallCause::kSilent)) continue;
    const auto report = witness.findings->peers.find(server);
    const ProbeResult seen = report == witness.findings->peers.end() ? ProbeResult() : report->second;
    longest.passing = std::max(longest.passing, seen.passing);
    longest.failing = std::max(longest.failing, seen.failing);
    shortest = std::min(shortest, seen.failing.value_or(async::Duration(0)));
  }
  if (longest.passing || !longest.failing) return {.passing = longest.passing};
  return {.failing = std::min(*longest.failing, shortest + (timeout_ - requested_probe_time()))};
}

async::Duration StallJudge::requested_probe_time() const {
  return std::max(timeout_ - kProbeStartDelay, timeout_ / 2);
}

bool StallJudge::is_due(const Server& server, StallCause cause) const {
  return server.results.at(cause).failing >= timeout_;
}

// A server must have passed for the whole timeout, or the first to recover from a shared fault would get the
// buckets of the others.
std::set<ServerId> StallJudge::healthy_servers(const Server& stalled, StallCause cause) const {
  async::Duration needed = timeout_;
  if (is_probed_on_request(cause))
    needed =
        std::clamp(*stalled.results.at(cause).failing - kProbeStartDelay, requested_probe_time(), timeout_);
  std::set<ServerId> healthy;
  for (const auto& [id, server] : servers_) {
    const bool impaired = std::ranges::any_of(
        kStallCauses, [&](StallCause other) { return other != StallCause::kStore && server.fails(other); });
    if (!impaired && server.results.at(cause).passing >= needed) healthy.insert(id);
  }
  return healthy;
}

size_t StallJudge::verdict_count() const {
  return static_cast<size_t>(
      std::ranges::count_if(servers_, [](const auto& entry) { return !entry.second.verdict.empty(); }));
}

size_t StallJudge::verdict_limit() const {
  if (!all_report_ || servers_.size() < 2) return 0;
  return std::max<size_t>(1, (servers_.size() - 1) / 2);
}

bool StallJudge::release_one(bool only_recovering) {
  for (auto& [id, server] : servers_) {
    if (server.verdict.empty() || (only_recovering && !server.is_recovering())) continue;
    server.verdict.clear();
    return true;
  }
  return false;
}

void StallJudge::review(Server& server, async::Instant now) {
  for (auto& [cause, charge] : server.verdict) {
    server.last_stalled = now;
    const bool proven = !is_probed_on_request(cause) || server.results.at(cause).passing.has_value();
    if (!proven || server.fails(cause) || server.fails(StallCause::kSilent)) {
      charge.passing_since.reset();
    } else if (!charge.passing_since) {
      charge.passing_since = now;
    }
  }
  std::erase_if(server.verdict, [&](const auto& entry) {
    return entry.second.passing_since && now - *entry.second.passing_since >= server.probation;
  });
}

void StallJudge::convict(Server& server, StallCause cause, async::Instant now) {
  if (healthy_servers(server, cause).empty()) return;
  if (cause == StallCause::kSilent || cause == StallCause::kUnreachable) {
    // If that many servers seem cut off, then it is the observer that is. Those that have just come back
    // count too, because links recover one by one.
    const auto silent = std::ranges::count_if(servers_, [&](const auto& entry) {
      const Server& one = entry.second;
      return one.fails(StallCause::kSilent) || (one.was_silent && now - *one.answering_since < timeout_);
    });
    if (static_cast<size_t>(silent) > verdict_limit()) return;
  }
  if (server.verdict.empty()) {
    // A server on probation makes room for one that is stalled now. But a fault that the store probe misses
    // may follow the buckets from server to server, so it waits for the backoff.
    const bool may_follow = cause == StallCause::kStore && server.findings->store.passing.has_value();
    if (verdict_count() >= verdict_limit() && (may_follow || !release_one(true))) return;
    if (now - server.last_stalled > kRelapseWindow) server.probation = {};
    server.probation = std::clamp(2 * server.probation, kFirstProbation, kLongestProbation);
    server.last_stalled = now;
  }
  server.verdict.emplace(cause, Charge{stall_reason(cause, server.results.at(cause).detail)});
}

Stall StallJudge::stall_of(const Server& server) const {
  Stall stall{.incarnation = server.incarnation, .recovering = server.is_recovering()};
  for (const auto& [cause, charge] : server.verdict) {
    stall.reasons[cause] = charge.reason;
    if (!is_due(server, cause)) continue;
    if (cause == StallCause::kSilent) stall.silent = true;
    for (const ServerId healthy : healthy_servers(server, cause)) {
      if (cause != StallCause::kStore) stall.successors.insert(healthy);
      if (!servers_.at(healthy).fails(StallCause::kStore)) stall.diskless_successors.insert(healthy);
    }
  }
  return stall;
}

Stalls StallJudge::judge(async::Instant now) {
  evaluate_probes(now);
  for (auto& [id, server] : servers_) review(server, now);
  while (verdict_count() > verdict_limit()) {
    if (!release_one(true)) release_one(false);
  }
  for (const StallCause cause : kStallCauses) {
    for (auto& [id, server] : servers_) {
      if (is_due(server, cause) && !server.verdict.contains(cause)) convict(server, cause, now);
    }
  }
  Stalls stalls;
  for (const auto& [id, server] : servers_) {
    if (!server.verdict.empty()) stalls.emplace(id, stall_of(server));
  }
  return stalls;
}

StallPoll StallJudge::poll_for(ServerId receiver) const {
  StallPoll poll{.timeout = timeout_};
  if (verdict_limit() == 0) return poll;
  // Successors must pass the probe that a server fails, so all servers are probed then.
  const bool probes_all = std::ranges::any_of(servers_, [](const auto& entry) {
    return entry.second.fails(StallCause::kUnreachable) && !entry.second.fails(StallCause::kSilent);
  });
  for (const auto& [id, server] : servers_) {
    const bool wal_fails =
        server.fails(StallCause::kStore) && server.findings && server.findings->wal.failing;
    if (wal_fails || server.verdict.contains(StallCause::kStore)) poll.probe_store = true;
    if (id != receiver) {
      // The receiver keeps vouching for those that this server cannot reach.
      if (server.findings && !server.fails(StallCause::kSilent))
        add_unanswering(*server.findings, receiver, poll);
      if (probes_all || server.verdict.contains(StallCause::kUnreachable)) poll.probe_peers.insert(id);
      continue;
    }
    // A server that has space again resumes fetching, so that it is ready when a bucket needs it.
    for (const auto& [cause, charge] : server.verdict) {
      if (cause != StallCause::kSpace || !charge.passing_since) poll.verdict.insert(cause);
    }
  }
  std::erase_if(poll.probe_peers, [this](ServerId peer) { return !servers_.contains(peer); });
  return poll;
}

bool StallJudge::defers_shrinks(ServerId leader) const {
  if (!all_report_) return false;
  const auto found = servers_.find(leader);
  if (found == servers_.end() || found->second.results.empty()) return true;
  std::optional<async::Duration> longest;
  for (const auto& [cause, result] : found->second.results) {
    if (cause != StallCause::kStore) longest = std::max(longest, result.failing);
  }
  // A finding is reported once it is a second old, so this defers for one timeout.
  return longest && *longest < timeout_ + kStallPollInterval;
}

}  // namespace strom::coordinator
