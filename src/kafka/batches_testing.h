// Records that own their bytes, and batches made of them. Tests only.
#pragma once

#include <random>

#include "kafka/batch_builder.h"
#include "kafka/stored_batch.h"

namespace strom::kafka {

struct TestRecord {
  using Text = std::optional<std::string>;
  int64_t offset = 0;
  int64_t timestamp = 0;
  Text key = std::nullopt;
  Text value = std::nullopt;
  std::vector<std::pair<std::string, Text>> headers = {};

  friend bool operator==(const TestRecord&, const TestRecord&) = default;
};
using TestRecords = std::vector<TestRecord>;

inline constexpr Compression kAllCompressions[] = {
    Compression::kNone, Compression::kGzip, Compression::kSnappy, Compression::kLz4, Compression::kZstd};

// Returns records from offset `first` on. After each, `gap_percent` is the chance of skipped offsets.
TestRecords random_records(std::mt19937_64& random, int64_t first, size_t count, size_t max_value_bytes,
                           unsigned gap_percent = 0);
Buffer make_batch(const TestRecords& records, const BatchHeader& header = {});
// Returns the records of whole Kafka batches, whose CRCs must be right.
Result<TestRecords> records_of(ByteView batches);

}  // namespace strom::kafka
