// The rows that a failure drill writes, and the audit of what it reads back. Pure, any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <fmt/format.h>

namespace strom::app {

inline std::string drill_payload(int64_t id) {
  return fmt::format("drill row {:016x}", static_cast<uint64_t>(id) * 0x9e3779b97f4a7c15ULL);
}

// Expects the rows with IDs 0 to `acknowledged` - 1, each once and in that order.
class DrillAudit {
 public:
  explicit DrillAudit(int64_t acknowledged) : seen_(static_cast<size_t>(acknowledged)), lost_(acknowledged) {}

  void add(int64_t id, std::string_view payload) {
    if (id < 0 || static_cast<size_t>(id) >= seen_.size() || payload != drill_payload(id)) {
      ++corrupt_;
    } else if (seen_[static_cast<size_t>(id)]) {
      ++duplicated_;
    } else {
      seen_[static_cast<size_t>(id)] = true;
      --lost_;
      reordered_ += id < highest_ ? 1 : 0;
      highest_ = std::max(highest_, id);
    }
  }

  int64_t lost() const { return lost_; }
  int64_t duplicated() const { return duplicated_; }
  int64_t reordered() const { return reordered_; }
  int64_t corrupt() const { return corrupt_; }
  bool passed() const { return lost_ + duplicated_ + reordered_ + corrupt_ == 0; }

 private:
  std::vector<bool> seen_;
  int64_t lost_;
  int64_t duplicated_ = 0;
  int64_t reordered_ = 0;
  int64_t corrupt_ = 0;
  int64_t highest_ = -1;
};

}  // namespace strom::app
