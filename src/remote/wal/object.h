// The files of a write-ahead stream: objects, which hold batches of many buckets, packs of objects, and
// seals. Pure; any thread. Format: docs/formats/wal.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "model/table_bucket.h"

namespace strom::remote::wal {

inline constexpr size_t kObjectHeaderBytes = 28;
inline constexpr size_t kMaxEntries = 100'000;  // of an object

// One leader's time in charge of a bucket.
struct Term {
  model::TableBucket bucket;
  model::LeaderEpoch epoch;
  friend auto operator<=>(const Term&, const Term&) = default;
};

// Describes consecutive batches of a term.
struct Entry {
  Term term;
  model::Offset term_start;
  model::Offset base;
  model::Offset end;
  uint32_t bytes = 0;
  uint32_t crc = 0;
  friend bool operator==(const Entry&, const Entry&) = default;
};

struct Chunk {
  Entry entry;
  Slice batches;
};

struct ObjectIndex {
  uint64_t stored_before = 0;  // all objects with a lower number were stored when this one was made
  std::vector<Entry> entries;  // their batches follow the index in this order
};

// The checksum of the index covers it, so an object is invalid under any other name.
struct ObjectName {
  std::string_view stream;
  uint64_t number = 0;
};

Buffer encode_object(ObjectName name, uint64_t stored_before, std::span<const Chunk> chunks);
// Returns the CRC32C of an object that was encoded from `chunks`, without reading its batches.
uint32_t object_crc(ByteView object, std::span<const Chunk> chunks);
// Returns the CRC32C of whole log batches whose own CRCs have been checked. It reads only the headers of
// large ones.
uint32_t checked_batches_crc(ByteView batches);
// Returns the size of the header and the index, given at least the header. Fails with kCorruptRecord.
Result<size_t> index_size(ByteView start);
// `start` holds at least the index. Fails with kCorruptRecord.
Result<ObjectIndex> parse_index(ObjectName name, ByteView start, uint64_t object_size);

// A pack repeats the small ones among kPackObjects consecutive objects, so that one request reads them all.
// Its number is that of the first, and a multiple of kPackObjects. No reader depends on it.
inline constexpr uint64_t kPackObjects = 64;
inline constexpr size_t kMaxPackedObjectBytes = 64 << 10;
inline constexpr size_t kMaxPackBytes = kPackObjects * (kMaxPackedObjectBytes + 64);
using PackedObjects = std::map<uint64_t, Slice>;  // by number

Buffer encode_pack(ObjectName name, const PackedObjects& objects);
// The objects share the memory of `bytes`. Fails with kCorruptRecord.
Result<PackedObjects> parse_pack(ObjectName name, const Slice& bytes);

// Says which batches a stream's writer must no longer acknowledge.
struct Seal {
  bool whole_stream = false;
  std::map<model::TableBucket, model::LeaderEpoch> epochs = {};  // these and all earlier ones

  bool covers(const Term& term) const;
  void add(const Term& term);
  void merge(const Seal& other);

  Buffer encode() const;
  static Result<Seal> parse(ByteView bytes);  // kCorruptRecord
  friend bool operator==(const Seal&, const Seal&) = default;
};

}  // namespace strom::remote::wal
