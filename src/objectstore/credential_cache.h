// CredentialCache: temporary credentials and when to refresh them. One caller refreshes while the others go
// on with the old ones, which also cover a failed refresh until they expire. Any thread.
#pragma once

#include <algorithm>
#include <mutex>

#include "objectstore/transport.h"

namespace strom::objectstore {

inline constexpr int64_t kRefreshRetryMs = 10'000;

class CredentialCache {
 public:
  explicit CredentialCache(int64_t max_age_ms) : max_age_ms_(max_age_ms) {}

  // Nothing if the caller is to fetch credentials for `scope` and pass the outcome to update().
  std::optional<Credentials> get(const std::string& scope, int64_t now_ms) {
    const std::scoped_lock lock(mutex_);
    if (!usable(scope, now_ms)) return std::nullopt;
    if (now_ms < refresh_ms_) return cached_;
    refresh_within(kRefreshRetryMs, now_ms);
    return std::nullopt;
  }

  Result<Credentials> update(const std::string& scope, Result<Credentials> fetched, int64_t now_ms) {
    const std::scoped_lock lock(mutex_);
    if (!fetched.ok()) return usable(scope, now_ms) ? Result<Credentials>(cached_) : fetched;
    scope_ = scope;
    cached_ = *fetched;
    refresh_within(max_age_ms_, now_ms);
    return fetched;
  }

 private:
  bool usable(const std::string& scope, int64_t now_ms) const {
    return scope_ == scope && now_ms < cached_.expires_ms.value_or(INT64_MAX);
  }
  void refresh_within(int64_t limit_ms, int64_t now_ms) {
    refresh_ms_ = now_ms + std::min(limit_ms, (cached_.expires_ms.value_or(INT64_MAX) - now_ms) / 2);
  }

  const int64_t max_age_ms_;
  std::mutex mutex_;
  std::optional<std::string> scope_;
  Credentials cached_;
  int64_t refresh_ms_ = 0;
};

}  // namespace strom::objectstore
