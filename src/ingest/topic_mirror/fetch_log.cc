#include "ingest/topic_mirror/fetch_log.h"

#include <algorithm>
#include <array>

#include "base/parse_integer.h"

namespace strom::ingest::topic_mirror {

namespace {

// Removes the text up to the end of `before`, and returns what follows it up to `after`.
std::string_view cut_log_field(std::string_view& line, std::string_view before, char after) {
  const size_t start = line.find(before);
  line = start == std::string_view::npos ? std::string_view() : line.substr(start + before.size());
  return line.substr(0, line.find(after));
}

}  // namespace

std::optional<kafka::Compression> compression_named(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>({"uncompressed", "gzip", "snappy", "lz4", "zstd"});
  const auto found = std::ranges::find(kNames, name);
  if (found == kNames.end()) return std::nullopt;
  return static_cast<kafka::Compression>(found - kNames.begin());
}

bool FetchLog::read(std::string_view line) {
  if (line.contains(", error \"Success\"") || line.contains("]: Skip ")) return true;
  const std::scoped_lock lock(mutex_);
  if (line.contains("] fetch queue (")) {
    read_response(line);
    return true;
  }
  if (line.contains(" changed id from ")) ++new_topic_ids_;
  if (line.contains("] MessageSet size ")) {
    const std::string_view topic = cut_log_field(line, ": Topic ", ' ');
    if (const auto partition = parse_integer<int32_t>(cut_log_field(line, " [", ']')))
      ++notes_of(topic, *partition).failures;
  }
  return false;
}

void FetchLog::read_response(std::string_view line) {
  constexpr size_t kMaxCodecChanges = 64;
  const std::string_view topic = cut_log_field(line, " ops) on ", ' ');
  const auto partition = parse_integer<int32_t>(cut_log_field(line, " [", ']'));
  const auto last_offset = parse_integer(cut_log_field(line, " last_offset ", ','), 0);
  const auto codec = compression_named(cut_log_field(line, " aborted msgsets, ", ')'));
  if (!partition || !last_offset || !codec) return;
  auto& codecs = notes_of(topic, *partition).codecs;
  // A response from before a rewind may arrive after it.
  std::erase_if(codecs, [&](const auto& one) { return one.first >= *last_offset; });
  if (!codecs.empty() && (codecs.back().second == *codec || codecs.size() == kMaxCodecChanges))
    codecs.pop_back();
  codecs.emplace_back(*last_offset, *codec);
}

FetchLog::Partition& FetchLog::notes_of(std::string_view topic, int32_t partition) {
  auto found = topics_.find(topic);
  if (found == topics_.end()) found = topics_.try_emplace(std::string(topic)).first;
  return found->second[partition];
}

uint64_t FetchLog::interruptions(std::string_view topic, int32_t partition) {
  const std::scoped_lock lock(mutex_);
  return new_topic_ids_ + notes_of(topic, partition).failures;
}

std::optional<kafka::Compression> FetchLog::compression(std::string_view topic, int32_t partition,
                                                        int64_t offset) {
  const std::scoped_lock lock(mutex_);
  auto& codecs = notes_of(topic, partition).codecs;
  std::erase_if(codecs, [&](const auto& one) { return one.first < offset; });
  return codecs.empty() ? std::nullopt : std::optional(codecs.front().second);
}

void FetchLog::rewind(std::string_view topic, int32_t partition) {
  const std::scoped_lock lock(mutex_);
  notes_of(topic, partition).codecs.clear();
}

}  // namespace strom::ingest::topic_mirror
