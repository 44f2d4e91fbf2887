#include "format/arrow/codec.h"

#include <algorithm>
#include <memory>

#include <lz4frame.h>
#include <zstd.h>

#include "base/endian.h"

namespace strom::format::arrow {
namespace {

constexpr size_t kRawLengthSize = 8;
constexpr int64_t kStoredRaw = -1;
constexpr size_t kLeastFrame = 10;  // bytes of the shortest frame of either codec

// What ZSTD works in costs more to make than to compress a small buffer, so each thread keeps its own.
ZSTD_CCtx* zstd_context(int level) {
  thread_local const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context(ZSTD_createCCtx(),
                                                                                  ZSTD_freeCCtx);
  STROM_CHECK(context != nullptr, "out of memory creating a ZSTD context");
  const auto set = [](ZSTD_cParameter parameter, int value) {
    const size_t outcome = ZSTD_CCtx_setParameter(context.get(), parameter, value);
    STROM_CHECK(!ZSTD_isError(outcome), "ZSTD: {}", ZSTD_getErrorName(outcome));
  };
  ZSTD_CCtx_reset(context.get(), ZSTD_reset_session_and_parameters);
  set(ZSTD_c_compressionLevel, level);
  if (level == kDefaultZstdLevel) {
    // By itself this level looks for a second, longer match, and takes ones of 5 bytes, of which a column of
    // UUIDs, hashes or digits has many by chance. Columns get no smaller by that, but it takes twice the
    // time. Larger tables than these don't fit into the cache of a processor.
    set(ZSTD_c_strategy, ZSTD_fast);
    set(ZSTD_c_targetLength, 0);
    set(ZSTD_c_minMatch, 6);
    set(ZSTD_c_hashLog, 16);
  }
  return context.get();
}

Error corrupt(std::string_view what) {
  return make_error(ErrorCode::kCorruptRecord, "corrupt compressed Arrow buffer: {}", what);
}

Status decompress_lz4(ByteView in, MutableBytes out) {
  LZ4F_dctx* raw = nullptr;
  STROM_CHECK(!LZ4F_isError(LZ4F_createDecompressionContext(&raw, LZ4F_VERSION)),
              "out of memory creating an LZ4 context");
  std::unique_ptr<LZ4F_dctx, decltype(&LZ4F_freeDecompressionContext)> context(
      raw, &LZ4F_freeDecompressionContext);
  size_t read = 0;
  size_t written = 0;
  while (true) {
    size_t in_size = in.size() - read;
    size_t out_size = out.size() - written;
    size_t hint =
        LZ4F_decompress(context.get(), out.data() + written, &out_size, in.data() + read, &in_size, nullptr);
    if (LZ4F_isError(hint)) return corrupt(fmt::format("LZ4: {}", LZ4F_getErrorName(hint)));
    read += in_size;
    written += out_size;
    if (hint == 0) break;  // the frame is complete
    // No progress means that the input ends early or that more comes out than was declared.
    if (in_size == 0 && out_size == 0) return corrupt("LZ4: the frame does not match the declared length");
  }
  if (written != out.size()) return corrupt(fmt::format("LZ4: {} bytes, declared {}", written, out.size()));
  return {};
}

Status decompress_zstd(ByteView in, MutableBytes out) {
  size_t written = ZSTD_decompress(out.data(), out.size(), in.data(), in.size());
  if (ZSTD_isError(written)) return corrupt(fmt::format("ZSTD: {}", ZSTD_getErrorName(written)));
  if (written != out.size()) return corrupt(fmt::format("ZSTD: {} bytes, declared {}", written, out.size()));
  return {};
}

// As Fluss's frame writer: independent blocks of 64 KiB, no content size, no checksums (its reader knows only
// these).
LZ4F_preferences_t lz4_preferences() {
  LZ4F_preferences_t preferences = LZ4F_INIT_PREFERENCES;
  preferences.frameInfo.blockSizeID = LZ4F_max64KB;
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;
  return preferences;
}

// What a frame takes at most.
size_t frame_bound(Compression compression, size_t size) {
  if (compression == Compression::kZstd) return ZSTD_compressBound(size);
  const LZ4F_preferences_t preferences = lz4_preferences();
  return LZ4F_compressFrameBound(size, &preferences);
}

// Compresses into one frame; returns its size.
size_t compress(Compression compression, int level, ByteView in, MutableBytes out) {
  if (compression == Compression::kZstd) {
    const size_t size = ZSTD_compress2(zstd_context(level), out.data(), out.size(), in.data(), in.size());
    STROM_CHECK(!ZSTD_isError(size), "ZSTD: {}", ZSTD_getErrorName(size));
    return size;
  }
  const LZ4F_preferences_t preferences = lz4_preferences();
  const size_t size = LZ4F_compressFrame(out.data(), out.size(), in.data(), in.size(), &preferences);
  STROM_CHECK(!LZ4F_isError(size), "LZ4: {}", LZ4F_getErrorName(size));
  return size;
}

}  // namespace

Status decompress(Compression compression, ByteView in, MutableBytes out) {
  STROM_CHECK(compression != Compression::kNone);
  return compression == Compression::kLz4Frame ? decompress_lz4(in, out) : decompress_zstd(in, out);
}

Result<ByteView> decode_buffer(Compression compression, ByteView stored, size_t& budget, Buffer& storage) {
  if (compression == Compression::kNone || stored.empty()) return stored;
  if (stored.size() < kRawLengthSize) return corrupt(fmt::format("only {} bytes", stored.size()));
  int64_t length = load_le<int64_t>(stored.data());
  ByteView bytes = stored.subspan(kRawLengthSize);
  if (length == kStoredRaw) return bytes;
  // Before the codec: an empty buffer has no frame at all.
  if (length == 0) return ByteView();
  if (length < 0 || static_cast<uint64_t>(length) > budget) {
    return corrupt(fmt::format("it would decompress to {} bytes, the limit is {}", length, budget));
  }
  budget -= static_cast<size_t>(length);
  storage.resize(static_cast<size_t>(length));
  STROM_TRY(decompress(compression, bytes, storage));
  return ByteView(storage);
}

size_t append_encoded_buffer(RawBuffer& to, Compression compression, int level, ByteView raw) {
  if (compression == Compression::kNone) {
    to.append(raw);
    return raw.size();
  }
  if (raw.empty()) {
    to.append_zeros(kRawLengthSize);
    return kRawLengthSize;
  }
  const size_t start = to.size();
  const size_t bound = std::max(frame_bound(compression, raw.size()), raw.size());
  const MutableBytes stored(to.extend(kRawLengthSize + bound), kRawLengthSize + bound);
  const MutableBytes frame = stored.subspan(kRawLengthSize);
  size_t size = raw.size() >= kLeastFrame ? compress(compression, level, raw, frame) : 0;
  const bool shrinks = size > 0 && size <= raw.size();
  if (!shrinks) {
    std::ranges::copy(raw, frame.begin());
    size = raw.size();
  }
  store_le(stored.data(), shrinks ? static_cast<int64_t>(raw.size()) : kStoredRaw);
  to.truncate(start + kRawLengthSize + size);
  return kRawLengthSize + size;
}

void append_encoded_zeros(RawBuffer& to, Compression compression, size_t size) {
  if (compression == Compression::kNone) return to.append_zeros(size);
  if (compression != Compression::kZstd || size == 0) {
    append_encoded_buffer(to, compression, kDefaultZstdLevel, Buffer(size));
    return;
  }
  // A frame of run-length blocks (RFC 8878), with a 4-byte content size and a window of 128 KiB.
  constexpr uint8_t kFrameStart[] = {0x28, 0xb5, 0x2f, 0xfd, 0x80, 0x38};
  constexpr size_t kMaxBlock = 128 << 10;
  constexpr uint32_t kRunLengthBlock = 2;
  store_le(to.extend(kRawLengthSize), static_cast<int64_t>(size));
  to.append(kFrameStart);
  store_le(to.extend(4), static_cast<uint32_t>(size));
  while (size > 0) {
    const size_t block = std::min(size, kMaxBlock);
    size -= block;
    // Three bytes of block header, then the byte to repeat.
    store_le(to.extend(4), static_cast<uint32_t>(block << 3) | kRunLengthBlock | (size == 0 ? 1U : 0U));
  }
}

}  // namespace strom::format::arrow
