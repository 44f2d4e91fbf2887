// KeyRuns: hashes the keys of a data file and sorts them in bounded memory. Also merges segments. Calls
// block; one thread at a time.
#pragma once

#include "base/result.h"
#include "lake/key_segment.h"

namespace strom::lake {

// An error ends the work that calls it.
using KeepGoing = std::function<Status()>;

struct MergedSegment {
  KeySegment* segment = nullptr;
  // For each of its files: the first row in the result, or nothing to leave the file out. If this is empty,
  // all rows keep their numbers.
  std::vector<std::optional<uint32_t>> first_rows = {};
  bool is_damaged = false;
};

// Returns false if it has found an input to be damaged.
Result<bool> merge_segments(std::span<MergedSegment> inputs, KeySegmentWriter& output,
                            const KeepGoing& keep_going);

class KeyRuns {
 public:
  // Runs are unnamed files in `directory`.
  KeyRuns(const Hash128& secret, std::string directory) : secret_(secret), directory_(std::move(directory)) {}

  // Adds the next row.
  void add(std::string_view key) {
    buffer_.push_back(key_entry(secret_, key, static_cast<uint32_t>(rows_++)));
    if (buffer_.size() == kRunEntries) spill();
  }
  int64_t rows() const { return rows_; }
  // Returns false if a run could not be written or read.
  bool write_to(KeySegmentWriter& output);

 private:
  static constexpr size_t kRunEntries = size_t{1} << 19;
  void spill();
  bool merge_runs(KeySegmentWriter& output);

  Hash128 secret_;
  std::string directory_;
  std::vector<KeyEntry> buffer_;
  std::vector<KeySegment> runs_;
  int64_t rows_ = 0;
  bool has_failed_ = false;
};

// Sorts by hash, in linear time for hashes that are spread evenly.
void sort_entries(std::vector<KeyEntry>& entries);

// Creates a file with a random name in the directory, and sets `path`.
process::Descriptor create_index_file(const std::string& directory, std::string& path);

}  // namespace strom::lake
