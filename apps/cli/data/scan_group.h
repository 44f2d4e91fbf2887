// ScanGroup: the offsets of `strom scan --group`. They are committed only after their rows were written, so
// an interrupted scan may repeat rows but skips none. One thread.
#pragma once

#include <chrono>

#include "cli/session.h"
#include "client/groups.h"
#include "client/log_scanner.h"

namespace strom::app {

class ScanGroup {
 public:
  static constexpr std::chrono::seconds kCommitInterval{1};

  // `session` outlives it. `stored` is what the group has committed in the table.
  ScanGroup(Session& session, std::string group, client::BucketPositions stored)
      : session_(session), group_(std::move(group)), stored_(std::move(stored)) {}

  // Records that only the first `written` rows of a polled batch were written.
  Status keep_unread(const client::LogRows& batch, size_t written);
  // Commits everything else that the scanner has returned. Errors of client::commit_offsets().
  Status commit(const client::LogScanner& scanner);
  bool is_due() const { return std::chrono::steady_clock::now() - last_commit_ >= kCommitInterval; }

 private:
  Session& session_;
  const std::string group_;
  client::BucketPositions stored_;
  client::BucketPositions unread_;
  std::chrono::steady_clock::time_point last_commit_;
  std::optional<std::chrono::steady_clock::time_point> last_full_commit_;
};

}  // namespace strom::app
