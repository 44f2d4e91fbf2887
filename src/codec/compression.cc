#include "codec/compression.h"

#include <algorithm>

#include <lz4frame.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "base/check.h"

namespace strom::codec {
namespace {

using enum Outcome;

// zlib encodes the choice of header and checksum in the window size.
int window_bits(Format format) {
  if (format == Format::kDeflate) return -MAX_WBITS;
  return format == Format::kGzip ? MAX_WBITS + 16 : MAX_WBITS;
}

// Most inputs expand by less than this factor, and memory that is not written costs nothing.
size_t first_capacity(ByteView input, size_t max_bytes) {
  return std::min(std::max<size_t>(input.size() * 8, 64 << 10), max_bytes + 1);
}

// The progress of one call of a streaming decoder.
struct StreamStep {
  size_t consumed = 0;
  size_t produced = 0;
  bool at_frame_end = false;
  bool failed = false;
};

// Runs `step(input, room)` until the input ends with a frame. Several frames may follow one another.
template <class Step>
Outcome run_stream(ByteView input, size_t max_bytes, RawBuffer& out, Step step) {
  const size_t start = out.size();
  size_t capacity = first_capacity(input, max_bytes);
  while (true) {
    const size_t size = out.size() - start;
    if (size == capacity) capacity = std::min(capacity * 2, max_bytes + 1);
    const StreamStep done = step(input, MutableBytes(out.extend(capacity - size), capacity - size));
    out.truncate(start + size + done.produced);
    if (size + done.produced > max_bytes) return kTooLarge;
    if (done.failed) return kCorrupt;
    input = input.subspan(done.consumed);
    if (done.at_frame_end && input.empty()) return kOk;
    if (done.consumed == 0 && done.produced == 0) return kCorrupt;
  }
}

Outcome decompress_zlib(Format format, ByteView input, size_t max_bytes, RawBuffer& out) {
  z_stream stream{};
  STROM_CHECK(inflateInit2(&stream, window_bits(format)) == Z_OK, "failed to initialize zlib");
  const Outcome outcome = run_stream(input, max_bytes, out, [&](ByteView in, MutableBytes room) {
    stream.next_in = const_cast<uint8_t*>(in.data());
    stream.avail_in = static_cast<uInt>(in.size());
    stream.next_out = room.data();
    stream.avail_out = static_cast<uInt>(room.size());
    const int result = inflate(&stream, Z_NO_FLUSH);
    StreamStep step{in.size() - stream.avail_in, room.size() - stream.avail_out, result == Z_STREAM_END,
                    result != Z_OK && result != Z_STREAM_END};
    if (step.at_frame_end && format != Format::kGzip) step.consumed = in.size();
    if (step.at_frame_end) inflateReset(&stream);
    return step;
  });
  inflateEnd(&stream);
  return outcome;
}

Outcome decompress_lz4(ByteView input, size_t max_bytes, RawBuffer& out) {
  LZ4F_dctx* context = nullptr;
  STROM_CHECK(!LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION)),
              "out of memory creating an LZ4 context");
  const Outcome outcome = run_stream(input, max_bytes, out, [context](ByteView in, MutableBytes room) {
    size_t consumed = in.size();
    size_t produced = room.size();
    const size_t hint = LZ4F_decompress(context, room.data(), &produced, in.data(), &consumed, nullptr);
    if (LZ4F_isError(hint) != 0) return StreamStep{.failed = true};
    return StreamStep{consumed, produced, hint == 0};
  });
  LZ4F_freeDecompressionContext(context);
  return outcome;
}

// The streaming decoder would allocate whatever window a frame declares. This one needs none, but has to
// start again if the output does not fit.
Outcome decompress_zstd(ByteView input, size_t max_bytes, RawBuffer& out) {
  // Creating a context costs more than decompressing a small batch.
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                                  ZSTD_freeDCtx);
  STROM_CHECK(context != nullptr, "out of memory creating a ZSTD context");
  if (input.empty()) return kCorrupt;
  const size_t start = out.size();
  size_t capacity = std::min(first_capacity(input, max_bytes) * 4, max_bytes + 1);
  while (true) {
    out.truncate(start);
    const size_t size =
        ZSTD_decompressDCtx(context.get(), out.extend(capacity), capacity, input.data(), input.size());
    if (ZSTD_isError(size) == 0) {
      out.truncate(start + size);
      return size <= max_bytes ? kOk : kTooLarge;
    }
    if (ZSTD_getErrorCode(size) != ZSTD_error_dstSize_tooSmall) return kCorrupt;
    if (capacity > max_bytes) return kTooLarge;
    capacity = std::min(capacity * 8, max_bytes + 1);
  }
}

Outcome decompress_snappy(ByteView block, size_t max_bytes, RawBuffer& out) {
  const std::string_view data = as_text(block);
  size_t size = 0;
  if (!snappy::GetUncompressedLength(data.data(), data.size(), &size)) return kCorrupt;
  if (size > max_bytes) return kTooLarge;
  out.reserve(1);  // Snappy needs a valid pointer even for an empty block.
  if (!snappy::RawUncompress(data.data(), data.size(), reinterpret_cast<char*>(out.extend(size))))
    return kCorrupt;
  return kOk;
}

// `write(room)` fills the start of `bound` new bytes and returns their number.
template <class Write>
void append_at_most(Buffer& to, size_t bound, Write write) {
  const size_t start = to.size();
  to.resize(start + bound);
  const size_t size = write(MutableBytes(to).subspan(start));
  STROM_CHECK(size <= bound, "failed to compress into {} bytes", bound);
  to.resize(start + size);
}

void compress_zlib(Format format, ByteView input, Buffer& to) {
  z_stream stream{};
  STROM_CHECK(deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, window_bits(format), 8,
                           Z_DEFAULT_STRATEGY) == Z_OK,
              "failed to initialize zlib");
  append_at_most(to, deflateBound(&stream, input.size()), [&](MutableBytes room) {
    stream.next_in = const_cast<uint8_t*>(input.data());
    stream.avail_in = static_cast<uInt>(input.size());
    stream.next_out = room.data();
    stream.avail_out = static_cast<uInt>(room.size());
    return deflate(&stream, Z_FINISH) == Z_STREAM_END ? stream.total_out : SIZE_MAX;
  });
  deflateEnd(&stream);
}

// Kafka's Java clients read only independent blocks.
void compress_lz4(ByteView input, Buffer& to) {
  LZ4F_preferences_t preferences = LZ4F_INIT_PREFERENCES;
  preferences.frameInfo.blockSizeID = LZ4F_max64KB;
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;
  append_at_most(to, LZ4F_compressFrameBound(input.size(), &preferences), [&](MutableBytes room) {
    return LZ4F_compressFrame(room.data(), room.size(), input.data(), input.size(), &preferences);
  });
}

}  // namespace

Outcome decompress(Format format, ByteView input, size_t max_bytes, RawBuffer& out) {
  STROM_CHECK(max_bytes <= INT32_MAX);
  if (input.size() > UINT32_MAX) return kTooLarge;  // zlib counts in 32 bits.
  if (format == Format::kSnappy) return decompress_snappy(input, max_bytes, out);
  if (format == Format::kLz4) return decompress_lz4(input, max_bytes, out);
  if (format == Format::kZstd) return decompress_zstd(input, max_bytes, out);
  return decompress_zlib(format, input, max_bytes, out);
}

void compress(Format format, ByteView input, Buffer& to, int zstd_level) {
  switch (format) {
    case Format::kSnappy:
      return append_at_most(to, snappy::MaxCompressedLength(input.size()), [input](MutableBytes room) {
        size_t size = 0;
        snappy::RawCompress(reinterpret_cast<const char*>(input.data()), input.size(),
                            reinterpret_cast<char*>(room.data()), &size);
        return size;
      });
    case Format::kLz4:
      return compress_lz4(input, to);
    case Format::kZstd:
      return append_at_most(to, ZSTD_compressBound(input.size()), [&](MutableBytes room) {
        return ZSTD_compress(room.data(), room.size(), input.data(), input.size(), zstd_level);
      });
    default:
      return compress_zlib(format, input, to);
  }
}

uint32_t crc32(ByteView bytes) { return static_cast<uint32_t>(crc32_z(0, bytes.data(), bytes.size())); }

ZstdReader::ZstdReader(ByteView input) : input_(input), context_(ZSTD_createDCtx(), ZSTD_freeDCtx) {
  STROM_CHECK(context_ != nullptr, "failed to allocate a zstd context");
}

bool ZstdReader::read(size_t count, Buffer& to) {
  constexpr size_t kOutputStep = 64 << 10;
  const size_t end = to.size() + count;
  while (to.size() < end) {
    const size_t start = to.size();
    to.resize(std::min(end, start + kOutputStep));
    ZSTD_inBuffer input{input_.data(), input_.size(), 0};
    ZSTD_outBuffer output{to.data(), to.size(), start};
    if (ZSTD_isError(ZSTD_decompressStream(context_.get(), &output, &input)) != 0) return false;
    input_ = input_.subspan(input.pos);
    to.resize(output.pos);
    if (input.pos == 0 && output.pos == start) break;
  }
  return true;
}

}  // namespace strom::codec
