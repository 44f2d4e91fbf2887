#include "kafka/compression.h"

#include <algorithm>
#include <memory>

#include <lz4frame.h>
#include <snappy.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "base/endian.h"

namespace strom::kafka {
namespace {

constexpr int kGzipWindow = 15 + 16;  // the 16 selects gzip's header and checksum
// A magic, the format version, and the oldest compatible version.
constexpr uint8_t kSnappyJavaHeader[] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1};
constexpr size_t kSnappyJavaMagicBytes = 8;
constexpr size_t kSnappyJavaBlock = 32 << 10;

Error undecodable(std::string_view codec) {
  return error(Code::kInvalidRecord, "the records of a batch are not valid {} data", codec);
}

Error expands_too_much(size_t max_bytes) {
  return error(Code::kMessageTooLarge,
               "the records of a batch decompress to more than {} bytes; send smaller batches", max_bytes);
}

// Most batches expand by less than this factor, and memory that is not written costs nothing.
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
Status run_stream(std::string_view codec, ByteView input, size_t max_bytes, RawBuffer& out, Step step) {
  size_t capacity = first_capacity(input, max_bytes);
  while (true) {
    const size_t size = out.size();
    if (size == capacity) capacity = std::min(capacity * 2, max_bytes + 1);
    const StreamStep done = step(input, MutableBytes(out.extend(capacity - size), capacity - size));
    out.truncate(size + done.produced);
    if (out.size() > max_bytes) return expands_too_much(max_bytes);
    if (done.failed) return undecodable(codec);
    input = input.subspan(done.consumed);
    if (done.at_frame_end && input.empty()) return {};
    if (done.consumed == 0 && done.produced == 0) return undecodable(codec);
  }
}

Status decompress_gzip(ByteView input, size_t max_bytes, RawBuffer& out) {
  z_stream stream{};
  STROM_CHECK(inflateInit2(&stream, kGzipWindow) == Z_OK, "failed to initialize zlib");
  Status status = run_stream("gzip", input, max_bytes, out, [&stream](ByteView in, MutableBytes room) {
    stream.next_in = const_cast<uint8_t*>(in.data());
    stream.avail_in = static_cast<uInt>(in.size());
    stream.next_out = room.data();
    stream.avail_out = static_cast<uInt>(room.size());
    const int result = inflate(&stream, Z_NO_FLUSH);
    const StreamStep step{in.size() - stream.avail_in, room.size() - stream.avail_out, result == Z_STREAM_END,
                          result != Z_OK && result != Z_STREAM_END};
    if (step.at_frame_end) inflateReset(&stream);
    return step;
  });
  inflateEnd(&stream);
  return status;
}

Status decompress_lz4(ByteView input, size_t max_bytes, RawBuffer& out) {
  LZ4F_dctx* context = nullptr;
  STROM_CHECK(!LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION)),
              "out of memory creating an LZ4 context");
  Status status = run_stream("LZ4", input, max_bytes, out, [context](ByteView in, MutableBytes room) {
    size_t consumed = in.size();
    size_t produced = room.size();
    const size_t hint = LZ4F_decompress(context, room.data(), &produced, in.data(), &consumed, nullptr);
    if (LZ4F_isError(hint) != 0) return StreamStep{.failed = true};
    return StreamStep{consumed, produced, hint == 0};
  });
  LZ4F_freeDecompressionContext(context);
  return status;
}

// The streaming decoder would allocate whatever window a frame declares. This one needs none, but has to
// start again if the output does not fit.
Status decompress_zstd(ByteView input, size_t max_bytes, RawBuffer& out) {
  // Creating a context costs more than decompressing a small batch.
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(),
                                                                                  ZSTD_freeDCtx);
  STROM_CHECK(context != nullptr, "out of memory creating a ZSTD context");
  if (input.empty()) return undecodable("Zstandard");
  size_t capacity = std::min(first_capacity(input, max_bytes) * 4, max_bytes + 1);
  while (true) {
    out.truncate(0);
    const size_t size =
        ZSTD_decompressDCtx(context.get(), out.extend(capacity), capacity, input.data(), input.size());
    if (ZSTD_isError(size) == 0) {
      out.truncate(size);
      return size <= max_bytes ? Status() : expands_too_much(max_bytes);
    }
    if (ZSTD_getErrorCode(size) != ZSTD_error_dstSize_tooSmall) return undecodable("Zstandard");
    if (capacity > max_bytes) return expands_too_much(max_bytes);
    capacity = std::min(capacity * 8, max_bytes + 1);
  }
}

Status append_snappy_block(ByteView block, size_t max_bytes, RawBuffer& out) {
  const std::string_view data = as_text(block);
  size_t size = 0;
  if (!snappy::GetUncompressedLength(data.data(), data.size(), &size)) return undecodable("Snappy");
  if (size > max_bytes - out.size()) return expands_too_much(max_bytes);
  if (!snappy::RawUncompress(data.data(), data.size(), reinterpret_cast<char*>(out.extend(size))))
    return undecodable("Snappy");
  return {};
}

Status decompress_snappy(ByteView input, size_t max_bytes, RawBuffer& out) {
  out.reserve(first_capacity(input, max_bytes));
  if (input.size() < sizeof(kSnappyJavaHeader) ||
      !std::equal(kSnappyJavaHeader, kSnappyJavaHeader + kSnappyJavaMagicBytes, input.begin())) {
    return append_snappy_block(input, max_bytes, out);
  }
  for (input = input.subspan(sizeof(kSnappyJavaHeader)); !input.empty();) {
    if (input.size() < 4) return undecodable("Snappy");
    const size_t size = load_be<uint32_t>(input.data());
    if (size > input.size() - 4) return undecodable("Snappy");
    STROM_TRY(append_snappy_block(input.subspan(4, size), max_bytes, out));
    input = input.subspan(4 + size);
  }
  return {};
}

// `write(room)` fills the start of `bound` new bytes and returns their number.
template <class Write>
void append_at_most(Buffer& to, size_t bound, Write write) {
  const size_t start = to.size();
  to.resize(start + bound);
  const size_t size = write(MutableBytes(to).subspan(start));
  STROM_CHECK(size <= bound, "failed to compress a record batch");
  to.resize(start + size);
}

void compress_gzip(ByteView input, Buffer& to) {
  z_stream stream{};
  STROM_CHECK(
      deflateInit2(&stream, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kGzipWindow, 8, Z_DEFAULT_STRATEGY) == Z_OK,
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

void compress_snappy(ByteView input, Buffer& to) {
  append(to, kSnappyJavaHeader);
  do {
    const std::string_view block = as_text(input.first(std::min(input.size(), kSnappyJavaBlock)));
    append_at_most(to, 4 + snappy::MaxCompressedLength(block.size()), [block](MutableBytes room) {
      size_t size = 0;
      snappy::RawCompress(block.data(), block.size(), reinterpret_cast<char*>(room.data() + 4), &size);
      store_be(room.data(), static_cast<uint32_t>(size));
      return 4 + size;
    });
    input = input.subspan(block.size());
  } while (!input.empty());
}

// Java clients read only independent blocks.
void compress_lz4(ByteView input, Buffer& to) {
  LZ4F_preferences_t preferences = LZ4F_INIT_PREFERENCES;
  preferences.frameInfo.blockSizeID = LZ4F_max64KB;
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;
  append_at_most(to, LZ4F_compressFrameBound(input.size(), &preferences), [&](MutableBytes room) {
    return LZ4F_compressFrame(room.data(), room.size(), input.data(), input.size(), &preferences);
  });
}

}  // namespace

Result<ByteView> decompress(Compression compression, ByteView input, size_t max_bytes, RawBuffer& storage) {
  if (compression == Compression::kNone) return input;
  STROM_CHECK(input.size() <= INT32_MAX && max_bytes <= INT32_MAX);
  constexpr Status (*kDecoders[])(ByteView, size_t, RawBuffer&) = {decompress_gzip, decompress_snappy,
                                                                   decompress_lz4, decompress_zstd};
  storage.truncate(0);
  STROM_TRY(kDecoders[static_cast<size_t>(compression) - 1](input, max_bytes, storage));
  return ByteView(storage.data(), storage.size());
}

void compress(Compression compression, ByteView input, Buffer& to) {
  switch (compression) {
    case Compression::kNone:
      return append(to, input);
    case Compression::kGzip:
      return compress_gzip(input, to);
    case Compression::kSnappy:
      return compress_snappy(input, to);
    case Compression::kLz4:
      return compress_lz4(input, to);
    case Compression::kZstd:
      return append_at_most(to, ZSTD_compressBound(input.size()), [input](MutableBytes room) {
        return ZSTD_compress(room.data(), room.size(), input.data(), input.size(), ZSTD_CLEVEL_DEFAULT);
      });
  }
}

}  // namespace strom::kafka
