// Decides which replica serves a reader that has named its rack.
#include "base/contains.h"
#include "replica/replica.h"

namespace strom::replica {

namespace {

// A follower that has not had all committed records for this long sends its readers back to the leader.
constexpr async::Duration kMaxFollowerStaleness = std::chrono::seconds(5);

}  // namespace

// Only the leader is sure to know the current remote manifest, which also names a compacted base.
bool Replica::is_local_read(model::Offset from) const {
  return from >= log_->start_offset() && tiers_.kind() != remote::TieredLog::Kind::kCompactedTopic &&
         from >= tiers_.base_end();
}

std::optional<async::Instant> Replica::had_all_committed() const {
  return confirmed_ != nullptr ? std::max(had_all_committed_, std::optional(*confirmed_))
                               : had_all_committed_;
}

void Replica::confirm_with(std::shared_ptr<const async::Instant> confirmed) {
  had_all_committed_ = had_all_committed();
  confirmed_ = has_all_committed_ && next_copy() ? std::move(confirmed) : nullptr;
}

// INV-3: no leader makes a follower truncate below a high watermark that it trusts.
bool Replica::serves_as_follower(const FetchSpec& spec) const {
  if (spec.rack_reader == nullptr || !contains(spec.rack_reader->servers, config_.server)) return false;
  const std::optional<async::Instant> current_at = had_all_committed();
  return !closed_ && !leads_ && trusts_watermark() && current_at.has_value() &&
         loop_.now() - *current_at <= kMaxFollowerStaleness && is_local_read(spec.from);
}

std::optional<model::ServerId> Replica::redirect(const FetchSpec& spec) {
  if (spec.rack_reader == nullptr || !is_leader() || contains(spec.rack_reader->servers, config_.server) ||
      spec.from > high_watermark_ || !is_local_read(spec.from))
    return std::nullopt;
  std::vector<model::ServerId> able;
  for (const model::ServerId server : spec.rack_reader->servers) {
    if (durability_->can_serve_reads(server)) able.push_back(server);
  }
  if (able.empty() || !redirects_.admit(spec.rack_reader->peer, loop_.now())) return std::nullopt;
  return able[static_cast<size_t>(bucket().bucket.value) % able.size()];
}

}  // namespace strom::replica
