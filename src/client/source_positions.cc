#include "client/source_positions.h"

#include <algorithm>
#include <charconv>
#include <iterator>

namespace strom::client {

namespace {

// Consumes `prefix` and the number after it.
template <class Id>
bool take_checkpoint_number(std::string_view& text, std::string_view prefix, Id& id, int least = 0) {
  if (!text.starts_with(prefix)) return false;
  const auto [end, error] = std::from_chars(text.data() + prefix.size(), text.data() + text.size(), id.value);
  if (error != std::errc() || id.value < least) return false;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return true;
}

bool take_checkpoint_bucket(std::string_view& text, BucketSources& bucket) {
  bool valid = take_checkpoint_number(text, ";", bucket.log_end) &&
               take_checkpoint_number(text, ",", bucket.source_end) &&
               take_checkpoint_number(text, ",", bucket.known_from) &&
               take_checkpoint_number(text, ",", bucket.loss_epoch, -1);
  while (valid && text.starts_with(',')) {
    model::SourcePoint point;
    valid = take_checkpoint_number(text, ",", point.source) &&
            take_checkpoint_number(text, "=", point.position) && point.valid() &&
            bucket.positions.emplace(point.source, point.position).second;
  }
  return valid;
}

// Returns what the bucket lacks, or an empty string. The log end alone would hide a loss once other writers
// have appended enough, and the positions alone would hide the loss of copied rows.
std::string loss_since(const BucketSources& checkpoint, const BucketSources& now) {
  if (now.log_end < checkpoint.log_end)
    return fmt::format("its log ends at offset {}, expected {} or later", now.log_end, checkpoint.log_end);
  if (now.known_from > checkpoint.log_end)
    return fmt::format("it was recovered at offset {} without its source positions", now.known_from);
  for (const auto& [source, position] : checkpoint.positions) {
    if (now.position(source) >= position) continue;
    return fmt::format("source {} is at position {}, expected {} or later", source, now.position(source),
                       position);
  }
  if (now.source_end >= checkpoint.source_end) return "";
  return fmt::format("its ingested rows end at offset {}, expected {} or later", now.source_end,
                     checkpoint.source_end);
}

}  // namespace

model::SourcePosition BucketSources::position(model::SourceId source) const {
  const auto found = positions.find(source);
  return found == positions.end() ? model::SourcePosition(0) : found->second;
}

model::SourcePosition TablePositions::highest(model::SourceId source) const {
  model::SourcePosition position(0);
  for (const BucketSources& bucket : buckets) position = std::max(position, bucket.position(source));
  return position;
}

Status TablePositions::verify(const TablePositions& checkpoint) const {
  if (table != checkpoint.table || buckets.size() != checkpoint.buckets.size()) {
    return make_error(ErrorCode::kTableNotExist,
                      "it was dropped and recreated: it has ID {} and {} buckets, expected ID {} and {}",
                      table, buckets.size(), checkpoint.table, checkpoint.buckets.size());
  }
  for (size_t i = 0; i < buckets.size(); ++i) {
    if (const std::string loss = loss_since(checkpoint.buckets[i], buckets[i]); !loss.empty())
      return make_error(ErrorCode::kLogOffsetOutOfRange, "bucket {} no longer matches its checkpoint: {}", i,
                        loss);
  }
  return {};
}

std::string TablePositions::to_text() const {
  std::string text = fmt::format("v1:{}", table);
  for (const BucketSources& bucket : buckets) {
    fmt::format_to(std::back_inserter(text), ";{},{},{},{}", bucket.log_end, bucket.source_end,
                   bucket.known_from, bucket.loss_epoch);
    for (const auto& [source, position] : bucket.positions)
      fmt::format_to(std::back_inserter(text), ",{}={}", source, position);
  }
  return text;
}

Result<TablePositions> TablePositions::parse(std::string_view text) {
  std::string_view rest = text;
  TablePositions parsed;
  bool valid = take_checkpoint_number(rest, "v1:", parsed.table);
  while (valid && !rest.empty()) valid = take_checkpoint_bucket(rest, parsed.buckets.emplace_back());
  if (valid) return parsed;
  return make_error(ErrorCode::kInvalidConfig, "invalid checkpoint of source positions at byte {} of {}",
                    text.size() - rest.size(), text.size());
}

}  // namespace strom::client
