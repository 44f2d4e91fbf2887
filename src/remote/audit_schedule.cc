#include "remote/audit_schedule.h"

#include <algorithm>

namespace strom::remote {

std::optional<model::TableBucket> AuditSchedule::take(const Pages& led, async::Instant now) {
  const auto cost_of = [this](size_t pages) { return interval_ * static_cast<int64_t>(pages); };
  std::erase_if(due_, [&](const auto& entry) { return !led.contains(entry.first); });
  for (const auto& [bucket, pages] : led) due_.try_emplace(bucket, now + cost_of(pages) * kIntervalsPerPage);
  const auto next = std::ranges::min_element(due_, {}, [](const auto& entry) { return entry.second; });
  if (next == due_.end() || now < std::max(next->second, paused_until_)) return std::nullopt;
  const async::Duration cost = cost_of(led.at(next->first));
  paused_until_ = now + cost;
  next->second = now + cost * kIntervalsPerPage;
  return next->first;
}

}  // namespace strom::remote
