// Kafka's record batches (magic 2) and their records, over borrowed memory.
//   base offset:8 length:4 leader epoch:4 | magic:1 CRC:4 | attributes:2 ... record count:4 | records
//   <------------- prefix --------------> <-------------------------- body ----------------------->
// A log stores only the body (stored_batch.h). Pure; any thread. Format: docs/formats/kafka.md.
#pragma once

#include <optional>

#include "kafka/compression.h"
#include "model/ids.h"

namespace strom::kafka {

inline constexpr size_t kBatchPrefixBytes = 16;
inline constexpr size_t kBatchHeaderBytes = 61;  // including the prefix
// The limit of a batch as it is sent, and of its decompressed records.
inline constexpr size_t kMaxBatchBytes = 32 << 20;
inline constexpr int32_t kMaxRecordHeaders = 65'536;

// The header fields of a batch, except its sizes and its CRC.
struct BatchHeader {
  model::Offset base_offset{0};
  Compression compression = Compression::kNone;
  uint16_t flags = 0;  // the attributes without the compression bits
  int32_t last_offset_delta = 0;
  int64_t base_timestamp = -1;
  int64_t max_timestamp = -1;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t base_sequence = -1;
  int32_t record_count = 0;  // after compaction, fewer than the offsets of the batch; perhaps 0

  static constexpr uint16_t kLogAppendTime = 1 << 3;
  static constexpr uint16_t kTransactional = 1 << 4;
  static constexpr uint16_t kControl = 1 << 5;

  model::Offset last_offset() const { return base_offset + last_offset_delta; }
};

struct RecordBatch {
  BatchHeader header;
  ByteView body;

  // Parses the batch at the start of `bytes`, without checking its CRC. CORRUPT_MESSAGE if it is truncated;
  // INVALID_RECORD for another magic or a header that contradicts itself.
  static Result<RecordBatch> parse(ByteView bytes);
  // The same for a batch without its prefix.
  static Result<RecordBatch> parse_body(ByteView body, model::Offset base_offset);

  size_t size() const { return kBatchPrefixBytes + body.size(); }
  // The records as they were sent, which may be compressed.
  ByteView records() const { return body.subspan(kBatchHeaderBytes - kBatchPrefixBytes); }
  // CORRUPT_MESSAGE.
  Status check_crc() const;
  // The CRC32C of the whole body, derived from the batch's own without reading the records.
  uint32_t body_crc() const;
};

// Writes the prefix of a batch with this much body.
void write_batch_prefix(uint8_t* to, model::Offset base_offset, size_t body_bytes,
                        model::LeaderEpoch epoch = model::LeaderEpoch(-1));
// Writes the header, with the CRC, at the start of a batch whose records are in place.
void write_batch_header(MutableBytes batch, const BatchHeader& header);

struct Record {
  model::Offset offset{0};
  int64_t timestamp = -1;
  std::optional<ByteView> key = std::nullopt;
  std::optional<ByteView> value = std::nullopt;
  int32_t header_count = 0;
  ByteView headers = {};  // encoded; see take_header()
  ByteView encoded = {};  // the whole record with its length, if it was read from a batch
};

struct RecordHeader {
  std::string_view key;
  std::optional<ByteView> value;
};
// Removes the first header from the headers of a record that RecordReader has returned.
RecordHeader take_header(ByteView& headers);

// Steps through the records of a batch, whose offsets must increase and may have gaps.
class RecordReader {
 public:
  // The reader borrows from the batch's memory and from `storage`. Errors: those of decompress().
  static Result<RecordReader> open(const RecordBatch& batch, RawBuffer& storage,
                                   size_t max_bytes = kMaxBatchBytes);

  // Returns false at the end, and at a malformed record. Call status() then.
  bool next(Record& record);
  // Steps over the valid records that come next, as long as they have no headers, only numbers of up to three
  // bytes, and a key if it is needed. Several times faster than next(), which decides about any other record.
  // Returns their highest timestamp, or INT64_MIN.
  int64_t skip_plain(bool needs_key);
  // INVALID_RECORD if a record was malformed, or bytes followed the last one.
  Status status() const;
  // The size of all records, decompressed.
  size_t size() const { return size_; }

 private:
  RecordReader(const BatchHeader& header, ByteView records)
      : header_(header), rest_(records), size_(records.size()) {}
  bool fail(const char* reason);

  BatchHeader header_;
  ByteView rest_;
  size_t size_;
  int32_t count_ = 0;
  int64_t last_delta_ = -1;
  const char* failure_ = nullptr;
};

}  // namespace strom::kafka
