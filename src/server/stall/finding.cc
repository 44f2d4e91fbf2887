#include "server/stall/finding.h"

namespace strom::server {

void Finding::succeed(async::Instant now) {
  if (!passing_since_ || now - waiting_since_.value_or(now) >= timing_->tolerance()) passing_since_ = now;
  waiting_since_.reset();
}

void Finding::observe(std::optional<async::Instant> waiting_since, async::Instant now) {
  if (!waiting_since || waiting_since != waiting_since_) succeed(now);
  waiting_since_ = waiting_since;
}

proto::PbProbe Finding::report(async::Instant now, const std::string& detail) const {
  constexpr std::chrono::milliseconds kUnit(1);
  proto::PbProbe probe;
  if (waiting_since_ && now - *waiting_since_ >= timing_->overdue()) {
    probe.set_failing_ms((now - *waiting_since_) / kUnit);
    probe.set_detail(detail);
  } else if (passing_since_) {
    probe.set_passing_ms((now - *passing_since_) / kUnit);
  }
  return probe;
}

proto::PbProbe worse_of(const proto::PbProbe& first, const proto::PbProbe& second) {
  const auto health = [](const proto::PbProbe& probe) -> int64_t {
    if (probe.has_failing_ms()) return -1 - probe.failing_ms();
    return probe.has_passing_ms() ? 1 + probe.passing_ms() : 0;
  };
  return health(first) <= health(second) ? first : second;
}

proto::PbProbe majority_of(const std::vector<proto::PbProbe>& probes) {
  std::vector<int64_t> failing;
  std::vector<int64_t> passing;
  for (const proto::PbProbe& probe : probes) {
    if (probe.has_failing_ms()) failing.push_back(probe.failing_ms());
    if (probe.has_passing_ms()) passing.push_back(probe.passing_ms());
  }
  std::ranges::sort(failing, std::greater());
  std::ranges::sort(passing, std::greater());
  const size_t half = probes.size() / 2;
  proto::PbProbe most;
  if (failing.size() > half) most.set_failing_ms(failing[half]);
  if (passing.size() > half) most.set_passing_ms(passing[half]);
  return most;
}

}  // namespace strom::server
