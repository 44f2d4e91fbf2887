// MirrorState: the promotions of one mirror, requested and finished, and what its workers have last seen in
// the source. Pure; Pipelines does the storing. Rationale: docs/decisions/0109-mirrors-and-promotion.md.
#pragma once

#include <map>
#include <set>
#include <string>

#include "async/event_loop.h"
#include "model/mirror_promotion.h"
#include "model/pipeline_status.h"

namespace strom::coordinator {

using Promotions = std::map<std::string, model::Promotion>;  // by target

class MirrorState {
 public:
  MirrorState(Promotions stored, model::MirrorLags lags)
      : promotions_(std::move(stored)), lags_(std::move(lags)) {}

  const Promotions& promotions() const { return promotions_; }
  bool is_promoted(const std::string& table) const { return promotions_.contains(table); }
  // Takes a promotion that has been stored, and ends the target's request.
  void record(const std::string& table, model::Promotion promotion);

  // Opens a request or extends its lease, and returns its number.
  int64_t request(const std::string& table, async::Instant now);
  // The worker then writes the target again. While the requests are pinned, these two do nothing.
  void withdraw(const std::string& table);
  void expire_requests(async::Instant now);
  // Pins the requests while a commit that relies on them is in flight.
  void pin(bool pinned) { pinned_ = pinned; }

  // Has the worker report the syncs of these consumer groups, in place of those that were named longest ago.
  void watch_groups(const std::vector<std::string>& groups);

  int64_t version() const { return version_; }
  model::SharedDocument<model::MirrorOrders> orders() const;

  // Remembers the lags and the late records of a running worker's report.
  void take_report(const model::PipelineReport& report, model::Timestamp now);
  const model::MirrorLags& lags() const { return lags_; }
  // Returns the targets whose late records have grown since the last call, at most every few seconds.
  std::set<std::string> take_unsaved(async::Instant now);
  void mark_unsaved(const std::string& table) { unsaved_.insert(table); }

  // Adds the promotions to a status, and removes what is out of date or no longer a problem.
  void complete(model::PipelineStatus& status) const;

 private:
  struct Request {
    int64_t number = 0;
    async::Instant expires;
  };
  void complete_target(const model::PipelineStatus& status, model::IngestTableReport& table) const;

  Promotions promotions_;
  model::MirrorLags lags_;
  std::map<std::string, Request> requests_;
  std::vector<std::string> groups_;
  int64_t version_ = 1;
  bool pinned_ = false;
  std::set<std::string> unsaved_;
  async::Instant next_save_{};
};

// Returns the promotion with its late records accepted.
model::Promotion with_late_accepted(model::Promotion promotion);

}  // namespace strom::coordinator
