// LeaderEpochs: for each replicated log of a data directory, the last leader epoch in which it was the
// leader's log or a prefix of it. An election uses it to choose between logs that have diverged.
// Any thread. Format: docs/formats/checkpoint.md. Fluss has no counterpart.
#pragma once

#include <atomic>
#include <memory>

#include "async/runtime.h"
#include "log/checkpoint.h"

namespace strom::log {

inline constexpr std::string_view kLeaderEpochsFile = ".strom_epochs";

class LeaderEpochs : public std::enable_shared_from_this<LeaderEpochs> {
 public:
  LeaderEpochs(async::Runtime& runtime, const std::string& directory)
      : pool_(runtime.pool()), file_(runtime.disk(), async::join_path(directory, kLeaderEpochsFile)) {}

  // Returns -1 if none is recorded.
  model::LeaderEpoch get(const model::TableBucket& bucket) const;
  // Writes the file in the background, so that no failover waits for it. An epoch never falls.
  void raise(const model::TableBucket& bucket, model::LeaderEpoch epoch);
  // The directory loads it, erases removed logs, and repeats a failed write with its next checkpoint.
  OffsetCheckpoint& file() { return file_; }

 private:
  async::Worker& pool_;
  OffsetCheckpoint file_;
  std::atomic<size_t> unwritten_ = 0;  // One job of the pool runs while this is above 0.
};

}  // namespace strom::log
