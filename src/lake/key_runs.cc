#include "lake/key_runs.h"

#include <algorithm>
#include <cstdlib>
#include <numeric>

#include <fcntl.h>
#include <sys/stat.h>

namespace strom::lake {

namespace {

constexpr size_t kMaxKeyRuns = 32;

// Returns a segment's entries in order, with their new row numbers.
class SegmentCursor {
 public:
  explicit SegmentCursor(MergedSegment& input) : input_(&input) {
    for (const SegmentFile& file : input.segment->footer().files)
      starts_.push_back(starts_.back() + file.rows);
  }

  // Moves the entries whose `high` is at most `last` to `to`.
  void take(uint64_t last, std::vector<KeyEntry>& to) {
    while (!input_->is_damaged) {
      for (; next_ < entries_.size() && entries_[next_].high <= last; ++next_) renumber(entries_[next_], to);
      if (next_ < entries_.size() || block_ == input_->segment->footer().blocks) return;
      next_ = 0;
      if (!input_->segment->read_next(block_, entries_)) input_->is_damaged = true;
    }
  }

 private:
  void renumber(KeyEntry entry, std::vector<KeyEntry>& to) {
    if (!input_->first_rows.empty()) {
      const auto file =
          static_cast<size_t>(std::ranges::upper_bound(starts_, entry.row) - starts_.begin() - 1);
      if (file >= input_->first_rows.size()) input_->is_damaged = true;
      const auto first = input_->is_damaged ? std::nullopt : input_->first_rows[file];
      if (!first) return;
      entry.row += *first - starts_[file];
    }
    to.push_back(entry);
  }

  MergedSegment* input_;
  std::vector<uint32_t> starts_{0};
  std::vector<KeyEntry> entries_;
  size_t next_ = 0;
  uint32_t block_ = 0;
};

}  // namespace

// A counting sort by the leading bits that vary leaves about one entry per slot.
void sort_entries(std::vector<KeyEntry>& entries) {
  if (entries.size() < 2) return;
  const auto [lowest, highest] = std::ranges::minmax(entries, {}, &KeyEntry::high);
  const int bits = std::min(static_cast<int>(std::bit_width(entries.size())), 16);
  const int shift = std::max(static_cast<int>(std::bit_width(highest.high - lowest.high)) - bits, 0);
  const auto slot_of = [&](const KeyEntry& entry) { return (entry.high - lowest.high) >> shift; };
  std::vector<uint32_t> ends((size_t{1} << bits) + 1);
  for (const KeyEntry& entry : entries) ++ends[slot_of(entry) + 1];
  std::partial_sum(ends.begin(), ends.end(), ends.begin());
  std::vector<KeyEntry> sorted(entries.size());
  for (const KeyEntry& entry : entries) sorted[ends[slot_of(entry)]++] = entry;
  uint32_t start = 0;
  for (const uint32_t end : ends) {
    if (end - start > 1) std::sort(sorted.begin() + start, sorted.begin() + end);
    start = end;
  }
  entries = std::move(sorted);
}

// Hashes are spread evenly, so a narrow range of them has a few thousand entries of all inputs.
Result<bool> merge_segments(std::span<MergedSegment> inputs, KeySegmentWriter& output,
                            const KeepGoing& keep_going) {
  std::vector<SegmentCursor> cursors(inputs.begin(), inputs.end());
  uint64_t blocks = 0;
  for (const MergedSegment& input : inputs) blocks += input.segment->footer().blocks;
  const uint64_t steps = (blocks / 64) + 1;
  std::vector<KeyEntry> entries;
  for (uint64_t step = 1; step <= steps; ++step) {
    if (keep_going) STROM_TRY(keep_going());
    entries.clear();
    for (SegmentCursor& cursor : cursors)
      cursor.take(step == steps ? UINT64_MAX : UINT64_MAX / steps * step, entries);
    sort_entries(entries);
    for (const KeyEntry& entry : entries) output.add(entry);
  }
  return std::ranges::none_of(inputs, &MergedSegment::is_damaged);
}

process::Descriptor create_index_file(const std::string& directory, std::string& path) {
  ::mkdir(directory.c_str(), S_IRWXU);
  path = directory + "/new-XXXXXX";
  return process::Descriptor(::mkostemp(path.data(), O_CLOEXEC));
}

bool KeyRuns::merge_runs(KeySegmentWriter& output) {
  std::vector<MergedSegment> inputs;
  inputs.reserve(runs_.size());
  for (KeySegment& run : runs_) inputs.push_back({&run});
  const bool is_intact = merge_segments(inputs, output, {}).value();
  runs_.clear();
  return is_intact;
}

void KeyRuns::spill() {
  const auto write_run = [this](int64_t entries, const std::function<bool(KeySegmentWriter&)>& fill) {
    std::string path;
    KeySegmentWriter writer(create_index_file(directory_, path), entries);
    ::unlink(path.c_str());
    std::optional<KeySegment> run = fill(writer) ? std::move(writer).finish({}) : std::nullopt;
    has_failed_ = !run;
    if (run) runs_.push_back(*std::move(run));
  };
  if (!has_failed_) {
    write_run(std::ssize(buffer_), [this](KeySegmentWriter& writer) {
      sort_entries(buffer_);
      for (const KeyEntry& entry : buffer_) writer.add(entry);
      return true;
    });
  }
  buffer_.clear();
  if (runs_.size() == kMaxKeyRuns) write_run(rows_, std::bind_front(&KeyRuns::merge_runs, this));
}

bool KeyRuns::write_to(KeySegmentWriter& output) {
  if (runs_.empty() && !has_failed_) {
    sort_entries(buffer_);
    for (const KeyEntry& entry : buffer_) output.add(entry);
    return true;
  }
  spill();
  return !has_failed_ && merge_runs(output);
}

}  // namespace strom::lake
