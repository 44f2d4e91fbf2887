// StallJudge: turns the tablet servers' findings into verdicts. Pure: the time is an argument.
// See docs/decisions/0085-stalled-servers.md. Upstream has no counterpart.
#pragma once

#include "coordinator/stall/findings.h"

namespace strom::coordinator {

inline constexpr async::Duration kStallPollInterval = std::chrono::seconds(1);

class StallJudge {
 public:
  explicit StallJudge(async::Duration timeout) : timeout_(timeout) {}

  // Sets the servers that are polled. It forgets all about other servers and earlier incarnations.
  void track(const std::map<model::ServerId, model::Incarnation>& servers, async::Instant now);
  // Records an answer to a poll. It has no findings if the server's release reports none.
  void hear(model::ServerId server, model::Incarnation incarnation, std::optional<Findings> findings,
            async::Instant now);
  // Returns all verdicts that hold now. They cover one server, or fewer than half.
  Stalls judge(async::Instant now);

  // These two reflect the last call of judge().
  StallPoll poll_for(model::ServerId server) const;
  // Returns true while a verdict on the leader may be imminent, which includes one that is not tracked yet.
  bool defers_shrinks(model::ServerId leader) const;

 private:
  struct Charge {
    std::string reason;
    std::optional<async::Instant> passing_since = std::nullopt;
  };
  struct Server {
    model::Incarnation incarnation;
    async::Instant last_answer;  // Until the first answer, this is when the polls began.
    std::optional<async::Instant> joined = std::nullopt;  // It is unset if the server ran before the polls.
    std::optional<async::Instant> answering_since = std::nullopt;
    bool was_silent = false;  // It missed polls before `answering_since`.
    std::optional<Findings> findings = std::nullopt;
    std::map<StallCause, ProbeResult> results = {};
    std::map<StallCause, Charge> verdict = {};
    async::Duration probation{0};
    async::Instant last_stalled = {};

    bool fails(StallCause cause) const;
    bool is_recovering() const;
  };

  void evaluate_probes(async::Instant now);
  ProbeResult reachability(model::ServerId server) const;
  bool is_due(const Server& server, StallCause cause) const;
  std::set<model::ServerId> healthy_servers(const Server& stalled, StallCause cause) const;
  void convict(Server& server, StallCause cause, async::Instant now);
  static void review(Server& server, async::Instant now);
  bool release_one(bool only_recovering);
  Stall stall_of(const Server& server) const;
  size_t verdict_count() const;
  size_t verdict_limit() const;
  async::Duration requested_probe_time() const;

  const async::Duration timeout_;
  std::map<model::ServerId, Server> servers_;
  bool all_report_ = true;
};

}  // namespace strom::coordinator
