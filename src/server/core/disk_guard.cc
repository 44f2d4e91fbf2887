#include "server/core/disk_guard.h"

#include <algorithm>
#include <utility>

namespace strom::server {

bool DiskGuard::update(const async::DiskSpace& space, const Limits& limits) {
  if (space.total_bytes == 0) return false;
  used_ = 1.0 - static_cast<double>(space.free_bytes) / static_cast<double>(space.total_bytes);
  room_ =
      static_cast<uint64_t>(std::max(0.0, (limits.limit - used_) * static_cast<double>(space.total_bytes)));
  const bool before = locked_;
  if (used_ >= limits.limit) locked_ = true;
  if (used_ <= limits.recover) locked_ = false;
  return locked_ != before;
}

void WriteAllowance::renew(bool locked, uint64_t bytes) {
  allowed_ = locked ? 0 : bytes;
  taken_ = 0;
  asked_ = locked;  // then the next look comes in its time
}

bool WriteAllowance::take(uint64_t bytes) {
  const bool taken = taken_ < allowed_;
  if (taken) taken_ += bytes;
  if (taken_ >= allowed_ / 2 && look_ && !std::exchange(asked_, true)) look_();
  return taken;
}

}  // namespace strom::server
