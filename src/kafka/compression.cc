#include "kafka/compression.h"

#include <algorithm>

#include "base/endian.h"
#include "codec/compression.h"

namespace strom::kafka {
namespace {

// A magic, the format version, and the oldest compatible version.
constexpr uint8_t kSnappyJavaHeader[] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1};
constexpr size_t kSnappyJavaMagicBytes = 8;
constexpr size_t kSnappyJavaBlock = 32 << 10;

std::pair<codec::Format, std::string_view> format_and_name(Compression compression) {
  using enum codec::Format;
  static constexpr std::pair<codec::Format, std::string_view> kFormats[] = {
      {kGzip, "gzip"}, {kSnappy, "Snappy"}, {kLz4, "LZ4"}, {kZstd, "Zstandard"}};
  return kFormats[static_cast<size_t>(compression) - 1];
}

bool is_snappy_java(ByteView input) {
  return input.size() >= sizeof(kSnappyJavaHeader) &&
         std::equal(kSnappyJavaHeader, kSnappyJavaHeader + kSnappyJavaMagicBytes, input.begin());
}

codec::Outcome decompress_snappy_java(ByteView input, size_t max_bytes, RawBuffer& out) {
  using enum codec::Outcome;
  out.reserve(std::min(input.size() * 8, max_bytes));  // Most batches then need no second allocation.
  for (input = input.subspan(sizeof(kSnappyJavaHeader)); !input.empty();) {
    if (input.size() < 4) return kCorrupt;
    const size_t size = load_be<uint32_t>(input.data());
    if (size > input.size() - 4) return kCorrupt;
    const auto outcome =
        codec::decompress(codec::Format::kSnappy, input.subspan(4, size), max_bytes - out.size(), out);
    if (outcome != kOk) return outcome;
    input = input.subspan(4 + size);
  }
  return kOk;
}

void compress_snappy_java(ByteView input, Buffer& to) {
  append(to, kSnappyJavaHeader);
  do {
    const ByteView block = input.first(std::min(input.size(), kSnappyJavaBlock));
    const size_t start = to.size() + 4;
    to.resize(start);
    codec::compress(codec::Format::kSnappy, block, to);
    store_be(&to[start - 4], static_cast<uint32_t>(to.size() - start));
    input = input.subspan(block.size());
  } while (!input.empty());
}

}  // namespace

Result<ByteView> decompress(Compression compression, ByteView input, size_t max_bytes, RawBuffer& storage) {
  if (compression == Compression::kNone) return input;
  const auto [format, name] = format_and_name(compression);
  storage.truncate(0);
  const codec::Outcome outcome = compression == Compression::kSnappy && is_snappy_java(input)
                                     ? decompress_snappy_java(input, max_bytes, storage)
                                     : codec::decompress(format, input, max_bytes, storage);
  if (outcome == codec::Outcome::kOk) return ByteView(storage.data(), storage.size());
  if (outcome == codec::Outcome::kCorrupt)
    return error(Code::kInvalidRecord, "the records of a batch are not valid {} data", name);
  return error(Code::kMessageTooLarge,
               "the records of a batch decompress to more than {} bytes; send smaller batches", max_bytes);
}

void compress(Compression compression, ByteView input, Buffer& to) {
  if (compression == Compression::kNone) return append(to, input);
  if (compression == Compression::kSnappy) return compress_snappy_java(input, to);
  codec::compress(format_and_name(compression).first, input, to);
}

}  // namespace strom::kafka
