#include "auth/quotas.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/options_value.h"
#include "base/quantity.h"

namespace strom::auth {
namespace {

constexpr int64_t kQuotaBurstNs = 1'000'000'000;
constexpr int64_t kMinQuotaRate = 1024;
// Keeps the arithmetic in range; a larger debt is forgiven.
constexpr int64_t kMaxQuotaDebtNs = 24 * 3600 * kQuotaBurstNs;

Result<int64_t> parse_quota_rate(std::string_view text) {
  if (to_lower(text) == "unlimited") return int64_t{0};
  auto rate = parse_memory_size(text);
  if (rate.ok() && *rate >= kMinQuotaRate) return rate;
  return make_error(
      ErrorCode::kInvalidConfig,
      "invalid rate '{}'; expected bytes per second of at least 1kb, such as 10mb, or unlimited",
      excerpt(text));
}

}  // namespace

Result<QuotaRates> QuotaRates::parse(std::string_view text) {
  QuotaRates rates;
  if (trim(text).empty()) return rates;
  for (const std::string_view entry : split(text, ',')) {
    const size_t colon = entry.rfind(':');
    std::string_view name = colon == std::string_view::npos ? "*" : trim(entry.substr(0, colon));
    if (name.starts_with("User:")) name.remove_prefix(5);
    const int64_t rate = STROM_TRY(parse_quota_rate(trim(entry.substr(colon + 1))));  // npos + 1 is 0
    if (name.empty() || !rates.by_name.emplace(name, rate).second) {
      return make_error(ErrorCode::kInvalidConfig,
                        "invalid entry '{}'; expected USER:RATE, with each user once", excerpt(entry));
    }
  }
  if (const auto others = rates.by_name.extract("*")) rates.others = others.mapped();
  return rates;
}

int64_t QuotaRates::of(std::string_view principal_name) const {
  const auto found = by_name.find(principal_name);
  return found == by_name.end() ? others : found->second;
}

void Quotas::set_rates(QuotaRates write, QuotaRates read) {
  const std::scoped_lock lock(mutex_);
  if (write == limits_[0].rates && read == limits_[1].rates) return;
  active_ = write != QuotaRates() || read != QuotaRates();
  limits_ = {Limit{std::move(write), {}}, Limit{std::move(read), {}}};
  ++generation_;
}

int64_t Quotas::charge(const Session& session, Direction direction, size_t bytes, int64_t now_ns) {
  if (session.internal) return 0;
  const std::scoped_lock lock(mutex_);
  Limit& limit = limits_[static_cast<size_t>(direction)];
  const int64_t rate = limit.rates.of(session.principal_name);
  if (rate == 0) return 0;
  const int64_t full_bucket = now_ns - kQuotaBurstNs;
  // A principal with a full bucket needs no entry.
  if (!limit.paid_until_ns.contains(session.principal_name))
    std::erase_if(limit.paid_until_ns, [&](const auto& entry) { return entry.second <= full_bucket; });
  int64_t& paid_until = limit.paid_until_ns.try_emplace(session.principal_name, full_bucket).first->second;
  const auto cost = static_cast<int64_t>(static_cast<double>(bytes) * 1e9 / static_cast<double>(rate));
  paid_until = std::min(std::max(paid_until, full_bucket) + cost, now_ns + kMaxQuotaDebtNs);
  return std::max<int64_t>(paid_until - now_ns, 0);
}

}  // namespace strom::auth
