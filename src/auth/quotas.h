// Quotas: byte rates per principal on one server, enforced by delaying requests. All connections of a
// principal share one token bucket per direction, which holds one second's worth of bytes. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

#include "auth/session.h"
#include "base/result.h"

namespace strom::auth {

// Bytes per second; 0 is unlimited.
struct QuotaRates {
  int64_t others = 0;
  std::map<std::string, int64_t, std::less<>> by_name = {};

  friend bool operator==(const QuotaRates&, const QuotaRates&) = default;
  // "10mb", or "*:10mb,alice:50mb,etl:unlimited". kInvalidConfig.
  static Result<QuotaRates> parse(std::string_view text);
  int64_t of(std::string_view principal_name) const;
};

enum class Direction : uint8_t { kWrite, kRead };

class Quotas {
 public:
  // If the rates differ from the current ones, every principal starts with a full bucket.
  void set_rates(QuotaRates write, QuotaRates read);
  // False while no rate is set. One relaxed load.
  bool active() const { return active_.load(std::memory_order_relaxed); }
  // Changes with the rates; a request that is being delayed may then go on.
  uint64_t generation() const { return generation_.load(std::memory_order_relaxed); }

  // Takes `bytes` from the principal's bucket, and returns the time until its debt is paid, in nanoseconds.
  // Internal sessions are exempt.
  int64_t charge(const Session& session, Direction direction, size_t bytes, int64_t now_ns);

 private:
  struct Limit {
    QuotaRates rates;
    std::map<std::string, int64_t> paid_until_ns;  // by principal name
  };

  std::mutex mutex_;
  std::array<Limit, 2> limits_;  // by Direction
  std::atomic<bool> active_ = false;
  std::atomic<uint64_t> generation_ = 0;
};

}  // namespace strom::auth
