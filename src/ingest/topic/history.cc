#include "ingest/topic/history.h"

#include "base/crc32c.h"

namespace strom::ingest::topic {

Sample sample_of(const Message& message) {
  const std::string header =
      fmt::format("{},{},{},", message.timestamp_ms, message.key ? std::ssize(*message.key) : -1,
                  message.value ? std::ssize(*message.value) : -1);
  uint32_t checksum = crc32c(as_bytes(header));
  if (message.key && !message.key->empty()) checksum = crc32c(*message.key, checksum);
  if (message.value && !message.value->empty()) checksum = crc32c(*message.value, checksum);
  return {message.offset, checksum};
}

void note_sample(PartitionState& state, Sample sample) {
  if (state.samples.empty()) {
    state.samples.push_back(sample);
  } else if (sample.offset > state.latest.value_or(state.samples.back()).offset) {
    state.latest = sample;
  }
}

void confirm_latest(PartitionState& state) {
  if (!state.latest) return;
  std::vector<Sample>& samples = state.samples;
  samples.push_back(*std::exchange(state.latest, std::nullopt));
  if (samples.size() <= kMaxSamples) return;
  // The oldest and the two newest stay. Of the others, the one goes whose neighbours are closest in age.
  const auto age = [&](size_t i) { return static_cast<double>(samples.back().offset - samples[i].offset); };
  const auto gap_without = [&](size_t i) { return age(i - 1) / age(i + 1); };
  size_t removed = 1;
  for (size_t i = 2; i + 2 < samples.size(); ++i) {
    if (gap_without(i) < gap_without(removed)) removed = i;
  }
  samples.erase(samples.begin() + static_cast<ptrdiff_t>(removed));
}

HistoryCheck::HistoryCheck(const PartitionState& state, const PartitionStatus& status)
    : left_(state.samples), confirmed_(left_.size()), start_(status.start), verified_end_(status.start) {
  if (state.latest) left_.push_back(*state.latest);
  for (; !left_.empty() && left_.back().offset >= status.diverged.value_or(status.end); left_.pop_back())
    changed_ = left_.back().offset;
}

std::optional<int64_t> HistoryCheck::wanted() const {
  return left_.empty() || left_.back().offset < start_ ? std::nullopt : std::optional(left_.back().offset);
}

void HistoryCheck::take(std::optional<uint32_t> checksum) {
  STROM_CHECK(!left_.empty(), "the check of a partition's history is already complete");
  const Sample sample = left_.back();
  left_.pop_back();
  if (checksum != sample.checksum) {
    if (checksum) changed_ = sample.offset;
    latest_end_.reset();
  } else if (left_.size() == confirmed_) {
    latest_end_ = sample.offset + 1;
  } else {
    verified_end_ = latest_end_.value_or(sample.offset + 1);
    left_.clear();
  }
}

async::Task<Status> check_history(TopicReader& reader, HistoryChecks& checks) {
  constexpr size_t kPartitionsAtOnce = 64;
  while (true) {
    PartitionOffsets offsets;
    for (const auto& [partition, check] : checks) {
      if (check.wanted() && offsets.size() < kPartitionsAtOnce) offsets[partition] = *check.wanted();
    }
    if (offsets.empty()) co_return Status();
    const PartitionChecksums found = STROM_CO_TRY(co_await reader.checksums_at(offsets));
    for (const auto& [partition, offset] : offsets)
      checks.at(partition).take(found.contains(partition) ? std::optional(found.at(partition))
                                                          : std::nullopt);
  }
}

}  // namespace strom::ingest::topic
