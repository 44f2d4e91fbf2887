#include "cli/data/scan_group.h"

#include "base/display_text.h"

namespace strom::app {

Status ScanGroup::keep_unread(const client::LogRows& batch, size_t written) {
  // A filter hides the offsets of rows, so this searches for the shortest prefix with that many of them.
  int32_t low = 0;
  int32_t high = written == 0 ? 0 : batch.row_count();
  while (low < high) {
    const int32_t middle = low + (high - low) / 2;
    if (STROM_TRY(batch.prefix(middle).decode()).size() >= written) {
      high = middle;
    } else {
      low = middle + 1;
    }
  }
  // The batches of a bucket come in order, so the first one decides.
  unread_.try_emplace(batch.bucket(), batch.first_offset() + low);
  return {};
}

Status ScanGroup::commit(const client::LogScanner& scanner) {
  // Committing unchanged offsets now and then keeps the group of an idle table from expiring.
  constexpr std::chrono::minutes kRenewalInterval{1};
  last_commit_ = std::chrono::steady_clock::now();
  const bool renews = !last_full_commit_ || last_commit_ - *last_full_commit_ >= kRenewalInterval;
  if (renews) last_full_commit_ = last_commit_;
  auto positions = session_.run([&](async::Deadline) { return async::ready(scanner.positions()); });
  for (const auto& [bucket, offset] : unread_) positions[bucket] = offset;
  client::OffsetCommit commit{.group = group_, .expected = client::BucketPositions()};
  for (const auto& [bucket, offset] : positions) {
    const auto stored = stored_.find(bucket);
    if (!renews && stored != stored_.end() && stored->second == offset) continue;
    commit.offsets.emplace(bucket, offset);
    if (stored != stored_.end()) commit.expected->insert(*stored);
  }
  const Status committed = session_.run(
      [&](async::Deadline until) { return client::commit_offsets(session_.connection(), commit, until); });
  if (!committed.ok()) {
    return in_context(committed.error(), "failed to commit the offsets of group {}", excerpt(group_));
  }
  for (const auto& [bucket, offset] : commit.offsets) stored_[bucket] = offset;
  return {};
}

}  // namespace strom::app
