// Probes: finds out, for each bucket that is written to, which checksum the store verifies and whether it
// honours conditional writes. It asks at the first use and then hourly, since a bucket's settings can change.
// A probe without a response keeps the last result. Any loop. Written down in
// docs/operations/object-stores.md.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "objectstore/objects.h"

namespace strom::objectstore {

inline constexpr std::string_view kProbePrefix = ".strom-probe-";

class Probes {
 public:
  // The checksum to send with `object`. An error only if the store is unavailable and was never probed.
  async::Task<Result<Checksum>> checksum(Objects objects, Location object);

  // A trial is for a feature that is not in use yet, so its failure is not among the weaknesses().
  enum class Use : uint8_t { kTrial, kCreate };
  // STORE-2: kInvalidConfig, with the reason, if the bucket of `object` has failed the probe.
  async::Task<Status> require_conditional_writes(Objects objects, Location object, Use use);

  // Repeats the probes of conditional writes that are due, so that neither a write has to wait for one nor a
  // change goes unnoticed until then.
  async::Task<void> refresh(Objects objects);
  // Why creates fail, for each bucket in which they do.
  std::vector<std::string> weaknesses() const;

  // These probe at once, in `directory`, and keep no result. The first returns nothing if the store accepts
  // any checksum. The second returns what is wrong with conditional writes, or an empty string.
  static async::Task<Result<std::optional<Checksum>>> find_checksum(Objects objects, Location directory);
  static async::Task<Result<std::string>> find_conditional_fault(Objects objects, Location directory);

 private:
  template <class T>
  struct Finding {
    std::optional<T> value;
    async::Instant at;
    bool is_probing = false;
  };
  struct Bucket {
    Finding<std::optional<Checksum>> checksum;
    async::Instant refused_until;  // A store that has refused that probe is not asked at each write.
    Finding<std::string> fault;
    std::optional<Location> creates_in;  // the directory to probe, once a create has needed the result
  };

  async::Task<Result<std::string>> probe_conditional_writes(Objects objects, Location directory);

  mutable std::mutex mutex_;
  std::map<std::string, Bucket> buckets_;
};

}  // namespace strom::objectstore
