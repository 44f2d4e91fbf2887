#include "remote/wal/object.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/endian.h"
#include "format/log_batch_layout.h"

namespace strom::remote::wal {

using model::Offset;

namespace {

constexpr std::string_view kObjectMagic = "STROMWAL";
constexpr std::string_view kSealMagic = "STROMSEL";
constexpr std::string_view kPackMagic = "STROMPAK";
constexpr uint32_t kFileVersion = 1;
constexpr size_t kChecksumAt = 12;
constexpr size_t kCheckedFrom = 16;
constexpr size_t kSealHeaderBytes = 20;
constexpr size_t kTermBytes = 24;
constexpr size_t kEntryBytes = kTermBytes + 32;
constexpr size_t kPackedHeaderBytes = 12;
// Below this size, computing a checksum is faster than joining one.
constexpr size_t kMinJoinedBatchBytes = 4 << 10;

template <class T>
void put_number(Buffer& to, T value) {
  to.resize(to.size() + sizeof(T));
  store_le(to.data() + to.size() - sizeof(T), value);
}

template <class T>
T take_number(ByteView& from) {
  const T value = load_le<T>(from.data());
  from = from.subspan(sizeof(T));
  return value;
}

void put_term(Buffer& to, const Term& term) {
  put_number(to, term.bucket.table.value);
  put_number(to, term.bucket.partition.value_or(model::PartitionId(-1)).value);
  put_number(to, term.bucket.bucket.value);
  put_number(to, term.epoch.value);
}

Term take_term(ByteView& from) {
  Term term;
  term.bucket.table = model::TableId(take_number<int64_t>(from));
  if (const auto partition = take_number<int64_t>(from); partition != -1)
    term.bucket.partition.emplace(partition);
  term.bucket.bucket = model::BucketId(take_number<int32_t>(from));
  term.epoch = model::LeaderEpoch(take_number<int32_t>(from));
  return term;
}

void put_preamble(Buffer& to, std::string_view magic) {
  append(to, as_bytes(magic));
  put_number(to, kFileVersion);
  put_number(to, uint32_t{0});
}

Error corrupt_file(std::string reason) { return {ErrorCode::kCorruptRecord, std::move(reason)}; }

Status check_preamble(ByteView bytes, std::string_view magic, size_t header_bytes) {
  if (bytes.size() < header_bytes || !as_text(bytes).starts_with(magic))
    return corrupt_file("it has no valid header");
  const auto version = load_le<uint32_t>(bytes.data() + magic.size());
  if (version == kFileVersion) return {};
  return corrupt_file(fmt::format("it has version {}, expected {}", version, kFileVersion));
}

uint32_t index_checksum(ObjectName name, ByteView index) {
  return crc32c(index.subspan(kCheckedFrom),
                crc32c(as_bytes(fmt::format("{}/{}", name.stream, name.number))));
}

}  // namespace

Buffer encode_object(ObjectName name, uint64_t stored_before, std::span<const Chunk> chunks) {
  STROM_CHECK(chunks.size() <= kMaxEntries, "a write-ahead object has {} entries", chunks.size());
  size_t size = kObjectHeaderBytes;
  for (const Chunk& chunk : chunks) size += kEntryBytes + chunk.batches.size();
  Buffer object;
  object.reserve(size);
  put_preamble(object, kObjectMagic);
  put_number(object, static_cast<uint32_t>(chunks.size()));
  put_number(object, stored_before);
  for (const auto& [entry, batches] : chunks) {
    STROM_CHECK(entry.bytes == batches.size(), "an entry of {} bytes has {}", entry.bytes, batches.size());
    put_term(object, entry.term);
    for (const Offset offset : {entry.term_start, entry.base, entry.end}) put_number(object, offset.value);
    put_number(object, entry.bytes);
    put_number(object, entry.crc);
  }
  store_le(object.data() + kChecksumAt, index_checksum(name, object));
  for (const Chunk& chunk : chunks) append(object, chunk.batches.view());
  return object;
}

uint32_t object_crc(ByteView object, std::span<const Chunk> chunks) {
  uint32_t crc = crc32c(object.first(kObjectHeaderBytes + chunks.size() * kEntryBytes));
  for (const Chunk& chunk : chunks) crc = joined_crc32c(crc, chunk.entry.crc, chunk.entry.bytes);
  return crc;
}

uint32_t checked_batches_crc(ByteView batches) {
  uint32_t crc = 0;
  while (!batches.empty()) {
    const auto header = format::LogBatchHeader::parse(batches);
    STROM_CHECK(header.ok() && header->size <= batches.size(), "a checked batch is not whole");
    if (header->size < kMinJoinedBatchBytes) {
      crc = crc32c(batches.first(header->size), crc);
    } else {
      const size_t uncovered = format::layout::of(header->magic).schema;
      crc = joined_crc32c(crc32c(batches.first(uncovered), crc), header->crc, header->size - uncovered);
    }
    batches = batches.subspan(header->size);
  }
  return crc;
}

Result<size_t> index_size(ByteView start) {
  STROM_TRY(check_preamble(start, kObjectMagic, kObjectHeaderBytes));
  const auto count = load_le<uint32_t>(start.data() + kCheckedFrom);
  if (count > kMaxEntries) return corrupt_file(fmt::format("it claims {} entries", count));
  return kObjectHeaderBytes + count * kEntryBytes;
}

Result<ObjectIndex> parse_index(ObjectName name, ByteView start, uint64_t object_size) {
  uint64_t size = STROM_TRY(index_size(start));
  if (start.size() < size) return corrupt_file("its index is truncated");
  if (load_le<uint32_t>(start.data() + kChecksumAt) != index_checksum(name, start.first(size)))
    return corrupt_file("its index fails the checksum");
  ByteView rest = start.subspan(kCheckedFrom);
  ObjectIndex index;
  index.entries.resize(take_number<uint32_t>(rest));
  index.stored_before = take_number<uint64_t>(rest);
  for (Entry& entry : index.entries) {
    entry.term = take_term(rest);
    for (Offset* offset : {&entry.term_start, &entry.base, &entry.end})
      *offset = Offset(take_number<int64_t>(rest));
    entry.bytes = take_number<uint32_t>(rest);
    entry.crc = take_number<uint32_t>(rest);
    if (entry.term.epoch < model::LeaderEpoch(0) || entry.term_start < Offset(0) ||
        entry.base < entry.term_start || entry.end <= entry.base)
      return corrupt_file("an entry has invalid offsets");
    size += entry.bytes;
  }
  if (size != object_size)
    return corrupt_file(fmt::format("it has {} bytes, expected {}", object_size, size));
  return index;
}

Buffer encode_pack(ObjectName name, const PackedObjects& objects) {
  Buffer pack;
  put_preamble(pack, kPackMagic);
  for (const auto& [number, object] : objects) {
    put_number(pack, number);
    put_number(pack, static_cast<uint32_t>(object.size()));
    append(pack, object.view());
  }
  store_le(pack.data() + kChecksumAt, index_checksum(name, pack));
  return pack;
}

Result<PackedObjects> parse_pack(ObjectName name, const Slice& bytes) {
  STROM_TRY(check_preamble(bytes.view(), kPackMagic, kCheckedFrom));
  if (load_le<uint32_t>(bytes.data() + kChecksumAt) != index_checksum(name, bytes.view()))
    return corrupt_file("it fails the checksum");
  PackedObjects objects;
  uint64_t lowest = name.number;
  for (ByteView rest = bytes.view().subspan(kCheckedFrom); !rest.empty();) {
    if (rest.size() < kPackedHeaderBytes) return corrupt_file("it is truncated");
    const auto number = take_number<uint64_t>(rest);
    const auto size = take_number<uint32_t>(rest);
    if (size > rest.size()) return corrupt_file("it is truncated");
    if (number < lowest || number - name.number >= kPackObjects)
      return corrupt_file(fmt::format("object {} is out of place", number));
    objects.emplace(number, bytes.sub(bytes.size() - rest.size(), size));
    rest = rest.subspan(size);
    lowest = number + 1;
  }
  return objects;
}

bool Seal::covers(const Term& term) const {
  const auto found = epochs.find(term.bucket);
  return whole_stream || (found != epochs.end() && term.epoch <= found->second);
}

void Seal::add(const Term& term) {
  model::LeaderEpoch& epoch = epochs.try_emplace(term.bucket, term.epoch).first->second;
  epoch = std::max(epoch, term.epoch);
}

void Seal::merge(const Seal& other) {
  whole_stream = whole_stream || other.whole_stream;
  for (const auto& [bucket, epoch] : other.epochs) add({bucket, epoch});
}

Buffer Seal::encode() const {
  Buffer bytes;
  put_preamble(bytes, kSealMagic);
  put_number(bytes, static_cast<uint32_t>(whole_stream));
  for (const auto& [bucket, epoch] : epochs) put_term(bytes, {bucket, epoch});
  store_le(bytes.data() + kChecksumAt, crc32c(ByteView(bytes).subspan(kCheckedFrom)));
  return bytes;
}

Result<Seal> Seal::parse(ByteView bytes) {
  STROM_TRY(check_preamble(bytes, kSealMagic, kSealHeaderBytes));
  ByteView rest = bytes.subspan(kCheckedFrom);
  if (load_le<uint32_t>(bytes.data() + kChecksumAt) != crc32c(rest) ||
      (bytes.size() - kSealHeaderBytes) % kTermBytes != 0)
    return corrupt_file("it fails the checksum");
  Seal seal{.whole_stream = take_number<uint32_t>(rest) != 0};
  while (!rest.empty()) seal.add(take_term(rest));
  return seal;
}

}  // namespace strom::remote::wal
