#include "tests/fuzz/wal_files.h"

#include "base/crc32c.h"
#include "base/endian.h"
#include "model/wal_tail.h"
#include "remote/wal/object.h"

namespace strom::fuzz {

namespace wal = remote::wal;

namespace {

constexpr wal::ObjectName kWalObject{"0-0000000000000001", 5};
constexpr size_t kWalChecksumAt = 12;
constexpr size_t kWalCheckedFrom = 16;

// Corrects the checksum of the first `size` bytes, or no mutation would get past it.
Buffer with_wal_checksum(ByteView input, size_t size, uint32_t initial) {
  Buffer bytes(input.begin(), input.end());
  if (size >= kWalCheckedFrom && size <= input.size())
    store_le(bytes.data() + kWalChecksumAt, crc32c(input.first(size).subspan(kWalCheckedFrom), initial));
  return bytes;
}

void wal_object(ByteView input) {
  (void)wal::parse_index(kWalObject, input, input.size());
  const auto size = wal::index_size(input);
  if (!size.ok()) return;
  const std::string name = fmt::format("{}/{}", kWalObject.stream, kWalObject.number);
  const Buffer bytes = with_wal_checksum(input, *size, crc32c(as_bytes(name)));
  const auto index = wal::parse_index(kWalObject, bytes, bytes.size());
  STROM_CHECK(index.ok() || !index.error().message.contains("checksum"), "the checksum was not corrected");
  if (!index.ok()) return;
  Choices batches(input.subspan(*size));
  std::vector<wal::Chunk> chunks;
  chunks.reserve(index->entries.size());
  for (const wal::Entry& entry : index->entries)
    chunks.push_back({entry, Slice::copy(batches.take(entry.bytes))});
  check_same(bytes, wal::encode_object(kWalObject, index->stored_before, chunks), "a write-ahead object");
}

void wal_pack(ByteView input) {
  (void)wal::parse_pack(kWalObject, Slice::copy(input));
  const std::string name = fmt::format("{}/{}", kWalObject.stream, kWalObject.number);
  const Buffer bytes = with_wal_checksum(input, input.size(), crc32c(as_bytes(name)));
  const auto objects = wal::parse_pack(kWalObject, Slice::copy(bytes));
  if (objects.ok())
    check_same(bytes, wal::encode_pack(kWalObject, *objects), "a pack of write-ahead objects");
}

void wal_seal(ByteView input) {
  (void)wal::Seal::parse(input);
  const auto seal = wal::Seal::parse(with_wal_checksum(input, input.size(), 0));
  STROM_CHECK(!seal.ok() || wal::Seal::parse(seal->encode()).value() == *seal, "a seal does not round-trip");
}

void wal_tail(ByteView input) {
  const auto tail = model::WalTail::parse_json(as_text(input));
  STROM_CHECK(!tail.ok() || model::WalTail::parse_json(tail->to_json()).value() == *tail,
              "a tail does not round-trip");
}

}  // namespace

void wal_files(ByteView input) {
  wal_object(input);
  wal_pack(input);
  wal_seal(input);
  wal_tail(input);
}

std::vector<Buffer> wal_file_seeds() {
  using model::Offset;
  const wal::Term term{{model::TableId(7), model::PartitionId(1), model::BucketId(2)}, model::LeaderEpoch(3)};
  const std::vector<wal::Chunk> chunks(
      2, {{term, Offset(1), Offset(2), Offset(3), 4, 0}, Slice::own(Buffer(4, 'x'))});
  const model::WalTail tail{
      Offset(2),
      {{std::string(kWalObject.stream), term.epoch, Offset(1)}, {"", term.epoch.next(), Offset(3)}},
      model::ServerId(1)};
  return {wal::encode_object(kWalObject, 4, chunks),
          wal::encode_pack(kWalObject, {{5, chunks[0].batches}, {7, chunks[1].batches}}),
          wal::Seal{.epochs = {{term.bucket, term.epoch}}}.encode(), seed({}, tail.to_json())};
}

}  // namespace strom::fuzz
