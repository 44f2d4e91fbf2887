#include "avro/codec.h"

#include <algorithm>
#include <array>
#include <memory>

#include <snappy.h>
#include <zlib.h>
#include <zstd.h>

#include "base/endian.h"

namespace strom::avro {
namespace {

constexpr std::array<std::string_view, 4> kAvroCodecNames = {"null", "deflate", "snappy", "zstandard"};
constexpr int kRawDeflateWindow = -15;  // negative: no zlib header or checksum

Buffer deflate_avro_block(ByteView block) {
  z_stream stream{};
  STROM_CHECK(deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kRawDeflateWindow, 8,
                           Z_DEFAULT_STRATEGY) == Z_OK,
              "failed to initialize zlib");
  Buffer out(deflateBound(&stream, block.size()));
  stream.next_in = const_cast<uint8_t*>(block.data());
  stream.avail_in = static_cast<uInt>(block.size());
  stream.next_out = out.data();
  stream.avail_out = static_cast<uInt>(out.size());
  STROM_CHECK(deflate(&stream, Z_FINISH) == Z_STREAM_END, "failed to deflate {} bytes", block.size());
  out.resize(stream.total_out);
  deflateEnd(&stream);
  return out;
}

// Doubles the buffer, to at most one byte more than the limit. False if it has that size already.
bool grow_avro_block(Buffer& out, size_t max_bytes) {
  if (out.size() > max_bytes) return false;
  out.resize(std::min(std::max<size_t>(out.size() * 2, 4096), max_bytes + 1));
  return true;
}

std::optional<Buffer> inflate_avro_block(ByteView block, size_t max_bytes) {
  z_stream stream{};
  STROM_CHECK(inflateInit2(&stream, kRawDeflateWindow) == Z_OK, "failed to initialize zlib");
  stream.next_in = const_cast<uint8_t*>(block.data());
  stream.avail_in = static_cast<uInt>(block.size());
  Buffer out;
  int result = Z_OK;
  while (result == Z_OK && (stream.total_out < out.size() || grow_avro_block(out, max_bytes))) {
    stream.next_out = out.data() + stream.total_out;
    stream.avail_out = static_cast<uInt>(out.size() - stream.total_out);
    result = inflate(&stream, Z_NO_FLUSH);
  }
  out.resize(stream.total_out);
  inflateEnd(&stream);
  if (result != Z_STREAM_END) return std::nullopt;
  return out;
}

// Java's frames do not state their decompressed size.
std::optional<Buffer> unzstd_avro_block(ByteView block, size_t max_bytes) {
  const std::unique_ptr<ZSTD_DCtx, size_t (*)(ZSTD_DCtx*)> context(ZSTD_createDCtx(), ZSTD_freeDCtx);
  ZSTD_inBuffer input{block.data(), block.size(), 0};
  Buffer out;
  size_t size = 0;
  while (size < out.size() || grow_avro_block(out, max_bytes)) {
    ZSTD_outBuffer output{out.data(), out.size(), size};
    const size_t pending = ZSTD_decompressStream(context.get(), &output, &input);
    if (ZSTD_isError(pending) != 0) break;
    size = output.pos;
    if (input.pos < input.size) continue;
    if (pending == 0) {
      out.resize(size);
      return out;
    }
    if (size < out.size()) break;  // truncated
  }
  return std::nullopt;
}

uint32_t avro_crc32(ByteView bytes) { return static_cast<uint32_t>(crc32_z(0, bytes.data(), bytes.size())); }

std::optional<Buffer> unsnappy_avro_block(ByteView block, size_t max_bytes) {
  if (block.size() < 4) return std::nullopt;
  const std::string_view data = as_text(block.first(block.size() - 4));
  size_t size = 0;
  if (!snappy::GetUncompressedLength(data.data(), data.size(), &size) || size > max_bytes)
    return std::nullopt;
  Buffer out(size);
  if (!snappy::RawUncompress(data.data(), data.size(), reinterpret_cast<char*>(out.data())) ||
      avro_crc32(out) != load_be<uint32_t>(block.data() + data.size())) {
    return std::nullopt;
  }
  return out;
}

}  // namespace

std::string_view avro_codec_name(AvroCodec codec) { return kAvroCodecNames[static_cast<size_t>(codec)]; }

Result<AvroCodec> parse_avro_codec(std::string_view name) {
  const auto found = std::ranges::find(kAvroCodecNames, name);
  if (found != kAvroCodecNames.end()) return static_cast<AvroCodec>(found - kAvroCodecNames.begin());
  return make_error(ErrorCode::kCorruptRecord, "Avro codec '{}' is not supported; valid values: {}",
                    name.substr(0, 100), fmt::join(kAvroCodecNames, ", "));
}

Buffer compress_avro_block(AvroCodec codec, ByteView block) {
  if (codec == AvroCodec::kNull) return {block.begin(), block.end()};
  if (codec == AvroCodec::kDeflate) return deflate_avro_block(block);
  if (codec == AvroCodec::kSnappy) {
    Buffer out(snappy::MaxCompressedLength(block.size()) + 4);
    size_t size = 0;
    snappy::RawCompress(reinterpret_cast<const char*>(block.data()), block.size(),
                        reinterpret_cast<char*>(out.data()), &size);
    store_be(out.data() + size, avro_crc32(block));
    out.resize(size + 4);
    return out;
  }
  Buffer out(ZSTD_compressBound(block.size()));
  const size_t size = ZSTD_compress(out.data(), out.size(), block.data(), block.size(), 1);
  STROM_CHECK(ZSTD_isError(size) == 0, "failed to compress {} bytes: {}", block.size(),
              ZSTD_getErrorName(size));
  out.resize(size);
  return out;
}

Result<Buffer> decompress_avro_block(AvroCodec codec, ByteView block, size_t max_bytes) {
  std::optional<Buffer> out;
  switch (codec) {
    case AvroCodec::kNull:
      out.emplace(block.begin(), block.end());
      break;
    case AvroCodec::kDeflate:
      out = inflate_avro_block(block, max_bytes);
      break;
    case AvroCodec::kSnappy:
      out = unsnappy_avro_block(block, max_bytes);
      break;
    case AvroCodec::kZstandard:
      out = unzstd_avro_block(block, max_bytes);
      break;
  }
  if (out && out->size() <= max_bytes) return *std::move(out);
  return make_error(ErrorCode::kCorruptRecord, "Avro block (codec {}) is corrupt or larger than {} bytes",
                    avro_codec_name(codec), max_bytes);
}

}  // namespace strom::avro
