#include "lake/deletion_vector.h"

#include <algorithm>
#include <bit>
#include <deque>

#include "base/bit_words.h"
#include "codec/compression.h"
#include "format/bitmap_containers.h"

namespace strom::lake {
namespace {

using format::BitmapContainer;

// Both are read as big-endian.
constexpr uint32_t kVectorMagic32 = 0x5e43f2d0;
constexpr uint32_t kVectorMagic64 = 0xd1d33964;
constexpr size_t kContainerPositions = 65'536;
constexpr size_t kBitsetBytes = kContainerPositions / 8;
constexpr size_t kEmptyBitmapBytes = 8;

Error corrupt_vector(std::string_view reason) {
  return make_error(ErrorCode::kCorruptRecord, "corrupt deletion vector: {}", reason);
}

class VectorDecoder {
 public:
  VectorDecoder(DeletionVector& vector, int64_t file_rows)
      : vector_(vector),
        rows_(static_cast<uint64_t>(std::clamp<int64_t>(file_rows, 0, kMaxDeletionVectorRows))) {}

  // These return the bytes after the bitmap.
  Result<ByteView> add_bitmap32(ByteView bytes, uint64_t base) {
    const std::vector<BitmapContainer> containers = STROM_TRY(format::read_bitmap32(bytes));
    if (containers.empty()) return bytes.subspan(kEmptyBitmapBytes);
    for (const BitmapContainer& container : containers)
      STROM_TRY(add_container(container, base + container.key * kContainerPositions));
    const ByteView last = containers.back().bytes;
    return bytes.subspan(static_cast<size_t>(last.data() - bytes.data()) + last.size());
  }

  Result<ByteView> add_bitmap64(ByteView bytes) {
    const auto count = STROM_TRY(format::ByteReader(bytes, "deletion vector").fixed<uint64_t>());
    bytes = bytes.subspan(sizeof(count));
    for (uint64_t i = 0, next_key = 0; i < count; ++i) {
      const auto key = STROM_TRY(format::ByteReader(bytes, "deletion vector").fixed<uint32_t>());
      if (key < next_key) return corrupt_vector("its bitmaps are out of order");
      next_key = uint64_t{key} + 1;
      bytes = STROM_TRY(add_bitmap32(bytes.subspan(sizeof(key)), uint64_t{key} << 32));
    }
    return bytes;
  }

 private:
  Status add_container(const BitmapContainer& container, uint64_t base) {
    const ByteView bytes = container.bytes;
    if (container.kind == BitmapContainer::Kind::kArray) {
      for (size_t i = 0; i < bytes.size(); i += 2) STROM_TRY(add_run(base + load_le<uint16_t>(&bytes[i]), 1));
    } else if (container.kind == BitmapContainer::Kind::kRuns) {
      for (size_t i = 2; i < bytes.size(); i += 4)
        STROM_TRY(add_run(base + load_le<uint16_t>(&bytes[i]), load_le<uint16_t>(&bytes[i + 2]) + 1U));
    } else {
      for (size_t i = 0; i < bytes.size(); i += 8) {
        for (auto word = load_le<uint64_t>(&bytes[i]); word != 0; word &= word - 1)
          STROM_TRY(add_run(base + 8 * i + static_cast<uint64_t>(std::countr_zero(word)), 1));
      }
    }
    return {};
  }

  // Runs arrive in ascending order.
  Status add_run(uint64_t first, uint32_t count) {
    if (const uint64_t last = first + (count - 1); last >= rows_)
      return corrupt_vector(fmt::format("it deletes position {}; expected one below {}", last, rows_));
    vector_.deleted.resize(first, false);
    vector_.deleted.resize(first + count, true);
    vector_.cardinality += count;
    return {};
  }

  DeletionVector& vector_;
  uint64_t rows_;
};

// Writes the smallest form of the ascending values to `bytes`, which is empty.
BitmapContainer::Kind encode_container(const std::vector<uint16_t>& values, Buffer& bytes) {
  std::vector<std::pair<uint16_t, uint16_t>> runs;  // first and last value
  for (const uint16_t value : values) {
    if (runs.empty() || runs.back().second + 1 != value) runs.emplace_back(value, value);
    runs.back().second = value;
  }
  if (2 + 4 * runs.size() < std::min(2 * values.size(), kBitsetBytes)) {
    format::put_fixed(bytes, static_cast<uint16_t>(runs.size()));
    for (const auto& [first, last] : runs) {
      format::put_fixed(bytes, first);
      format::put_fixed(bytes, static_cast<uint16_t>(last - first));
    }
    return BitmapContainer::Kind::kRuns;
  }
  if (2 * values.size() <= kBitsetBytes) {
    for (const uint16_t value : values) format::put_fixed(bytes, value);
    return BitmapContainer::Kind::kArray;
  }
  bytes.resize(kBitsetBytes);
  for (const uint16_t value : values) bytes[value / 8] |= static_cast<uint8_t>(1 << value % 8);
  return BitmapContainer::Kind::kBits;
}

Buffer encode_positions(const std::vector<bool>& deleted) {
  std::deque<Buffer> contents;  // The containers are views of these.
  std::vector<BitmapContainer> containers;
  std::vector<uint16_t> values;
  for (size_t base = 0; base < deleted.size(); base += kContainerPositions) {
    values.clear();
    const size_t count = std::min(kContainerPositions, deleted.size() - base);
    visit_set(deleted, base, base + count,
              [&](size_t row) { values.push_back(static_cast<uint16_t>(row - base)); });
    if (values.empty()) continue;
    const BitmapContainer::Kind kind = encode_container(values, contents.emplace_back());
    containers.push_back({static_cast<uint16_t>(base / kContainerPositions), kind,
                          static_cast<uint32_t>(values.size()), contents.back()});
  }
  return format::write_bitmap32(containers);
}

}  // namespace

Result<DeletionVector> decode_deletion_vector(ByteView bytes, int64_t file_rows) {
  format::ByteReader reader(bytes, "deletion vector");
  const auto length = load_be<uint32_t>(STROM_TRY(reader.bytes(4)).data());
  DeletionVector vector{.bytes = length + kDeletionVectorFrameBytes};
  if (length < 4 || vector.bytes > kMaxDeletionVectorBytes)
    return corrupt_vector(fmt::format("its length is {} bytes; expected 4 bytes to 64 MiB", length));
  const ByteView content = STROM_TRY(reader.bytes(length));
  if (load_be<uint32_t>(STROM_TRY(reader.bytes(4)).data()) != codec::crc32(content))
    return corrupt_vector("checksum mismatch");
  const auto magic = load_be<uint32_t>(content.data());
  if (magic != kVectorMagic32 && magic != kVectorMagic64)
    return corrupt_vector(fmt::format("unknown magic number {:#010x}", magic));
  vector.width = magic == kVectorMagic32 ? VectorWidth::k32 : VectorWidth::k64;
  VectorDecoder decoder(vector, file_rows);
  const ByteView bitmap = content.subspan(4);
  const ByteView rest =
      STROM_TRY(magic == kVectorMagic32 ? decoder.add_bitmap32(bitmap, 0) : decoder.add_bitmap64(bitmap));
  if (!rest.empty()) return corrupt_vector(fmt::format("{} bytes follow its bitmap", rest.size()));
  return vector;
}

Result<Buffer> encode_deletion_vector(const std::vector<bool>& deleted, VectorWidth width) {
  const auto too_large = [&] {
    return make_error(
        ErrorCode::kInvalidTable,
        "a data file of {} rows is too large for a deletion vector; rewrite it as smaller files",
        deleted.size());
  };
  if (std::ssize(deleted) > kMaxDeletionVectorRows) return too_large();
  Buffer bytes(8);
  store_be(&bytes[4], width == VectorWidth::k32 ? kVectorMagic32 : kVectorMagic64);
  if (width == VectorWidth::k64) {
    // One bitmap holds all positions, since their upper 32 bits are zero.
    format::put_fixed(bytes, uint64_t{1});
    format::put_fixed(bytes, uint32_t{0});
  }
  append(bytes, encode_positions(deleted));
  const ByteView content = ByteView(bytes).subspan(4);
  store_be(bytes.data(), static_cast<uint32_t>(content.size()));
  format::put_fixed(bytes, std::byteswap(codec::crc32(content)));
  if (std::ssize(bytes) > kMaxDeletionVectorBytes) return too_large();
  return bytes;
}

}  // namespace strom::lake
