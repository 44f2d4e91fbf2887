// Which data files of a bucket to rewrite. Pure; any thread.
//
// Only neighbours are merged, which keeps unsorted rows in offset order. A merge either reaches the target
// size, after which the file is left alone, or at least triples the size of each input, so a row is rewritten
// a logarithmic number of times. Very uneven sizes can prevent both: 32 small neighbours are merged
// regardless.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "iceberg/options.h"

namespace strom::iceberg {

struct FileSize {
  int64_t bytes = 0;
  int64_t rows = 0;
  int64_t deleted_rows = 0;
  bool readable = true;
  int64_t percent_offset = 0;  // from Options::rewrite_deleted_percent
};

int64_t live_bytes(const FileSize& file);
// Whether the file is merged with others because of its size.
bool is_small(const FileSize& file, const Options& options);

// The files [first, first + count) become one.
struct Rewrite {
  size_t first = 0;
  size_t count = 0;

  friend bool operator==(const Rewrite&, const Rewrite&) = default;
};

// `files` are in offset order. The rewrites are disjoint and ascending.
std::vector<Rewrite> plan_rewrites(std::span<const FileSize> files, const Options& options);

}  // namespace strom::iceberg
