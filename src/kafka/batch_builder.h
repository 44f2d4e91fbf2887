// BatchBuilder makes a Kafka record batch. Not shared between threads. Format: docs/formats/kafka.md.
#pragma once

#include "kafka/record_batch.h"

namespace strom::kafka {

// Appends one header to the encoded headers of a Record.
void append_header(Buffer& headers, const RecordHeader& header);

class BatchBuilder {
 public:
  // The builder sets the record count and the maximum timestamp, and the base timestamp if it is -1 and the
  // first record was not read from a batch. It raises the last offset delta to that of the last record, so a
  // batch may cover later offsets, or be empty.
  explicit BatchBuilder(BatchHeader header);

  // Makes room for records of about this size.
  void reserve(size_t bytes) { bytes_.reserve(kBatchHeaderBytes + bytes); }

  // Offsets must increase, and be less than 2^31 past the base offset.
  void add(const Record& record);
  // Copies a record that was read from a batch with the same base offset and base timestamp.
  void add_encoded(const Record& record);

  int32_t record_count() const { return header_.record_count; }
  // The size of the batch before compression.
  size_t size() const { return bytes_.size(); }

  // Returns the whole batch. One without records is not compressed.
  Buffer finish() &&;

 private:
  void count(const Record& record);

  BatchHeader header_;
  Buffer bytes_;
  int64_t last_delta_ = -1;
};

}  // namespace strom::kafka
