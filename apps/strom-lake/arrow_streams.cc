#include "arrow_streams.h"

#include <arrow/buffer.h>
#include <arrow/io/compressed.h>
#include <arrow/io/file.h>
#include <arrow/util/compression.h>
#include <unistd.h>

#include "columnar/arrow_status.h"
#include "columnar/temporary_file.h"

namespace strom::app {

namespace {

constexpr int64_t kStreamChunkBytes = int64_t{256} << 10;

class StreamOfBytes final : public arrow::io::InputStream {
 public:
  explicit StreamOfBytes(std::unique_ptr<text::ByteStream> bytes) : bytes_(std::move(bytes)) {}
  const text::ByteStream& bytes() const { return *bytes_; }

  // NOLINTBEGIN(readability-identifier-naming)
  arrow::Result<std::string_view> Peek(int64_t count) override {
    while (std::ssize(buffer_) - start_ < count && !ended_) {
      const Result<std::string_view> chunk = bytes_->next();
      if (!chunk.ok()) return arrow::Status::IOError(chunk.error().message);
      buffer_.erase(0, static_cast<size_t>(std::exchange(start_, 0))) += *chunk;
      ended_ = chunk->empty();
    }
    return std::string_view(buffer_).substr(static_cast<size_t>(start_), static_cast<size_t>(count));
  }
  // Allocates only what the input really has, whatever size a corrupt header claims.
  arrow::Result<std::shared_ptr<arrow::Buffer>> Read(int64_t count) override {
    ARROW_ASSIGN_OR_RAISE(const std::string_view available, Peek(count));
    ARROW_ASSIGN_OR_RAISE(std::shared_ptr<arrow::Buffer> copy, arrow::AllocateBuffer(std::ssize(available)));
    ARROW_RETURN_NOT_OK(Read(copy->size(), copy->mutable_data()));
    return copy;
  }
  arrow::Result<int64_t> Read(int64_t count, void* out) override {
    ARROW_ASSIGN_OR_RAISE(const std::string_view available, Peek(count));
    std::ranges::copy(available, static_cast<char*>(out));
    start_ += std::ssize(available);
    position_ += std::ssize(available);
    return std::ssize(available);
  }
  arrow::Result<int64_t> Tell() const override { return position_; }
  arrow::Status Close() override { return arrow::Status::OK(); }
  bool closed() const override { return false; }
  // NOLINTEND(readability-identifier-naming)

 private:
  const std::unique_ptr<text::ByteStream> bytes_;
  std::string buffer_;
  int64_t start_ = 0;
  int64_t position_ = 0;
  bool ended_ = false;
};

struct DecompressedBytes final : text::ByteStream {
  Result<std::string_view> next() override {
    auto read = plain->Read(kStreamChunkBytes);
    if (!read.ok()) return make_error(ErrorCode::kStorage, "cannot decompress: {}", read.status().message());
    chunk = *std::move(read);
    return std::string_view(*chunk);
  }
  std::optional<double> progress() const override { return compressed->bytes().progress(); }

  std::unique_ptr<arrow::util::Codec> codec;
  std::shared_ptr<StreamOfBytes> compressed;
  std::shared_ptr<arrow::io::InputStream> plain;
  std::shared_ptr<arrow::Buffer> chunk;
};

}  // namespace

std::shared_ptr<arrow::io::InputStream> arrow_stream_of(std::unique_ptr<text::ByteStream> bytes) {
  return std::make_shared<StreamOfBytes>(std::move(bytes));
}

Result<std::unique_ptr<text::ByteStream>> decompress_bytes(std::unique_ptr<text::ByteStream> bytes,
                                                           load::FileCompression compression) {
  auto stream = std::make_unique<DecompressedBytes>();
  stream->codec = STROM_TRY(columnar::from_arrow(arrow::util::Codec::Create(
      compression == load::FileCompression::kGzip ? arrow::Compression::GZIP : arrow::Compression::ZSTD)));
  stream->compressed = std::make_shared<StreamOfBytes>(std::move(bytes));
  stream->plain = STROM_TRY(
      columnar::from_arrow(arrow::io::CompressedInputStream::Make(stream->codec.get(), stream->compressed)));
  return std::unique_ptr<text::ByteStream>(std::move(stream));
}

Result<std::shared_ptr<arrow::io::RandomAccessFile>> spool_to_file(arrow::io::InputStream& stream) {
  const int fd = STROM_TRY(columnar::open_temporary_file());
  const auto out = STROM_TRY(columnar::from_arrow(arrow::io::FileOutputStream::Open(fd)));
  while (true) {
    const auto chunk = STROM_TRY(columnar::from_arrow(stream.Read(kStreamChunkBytes)));
    if (chunk->size() == 0) break;
    STROM_TRY(columnar::from_arrow(out->Write(chunk)));
  }
  return std::shared_ptr<arrow::io::RandomAccessFile>(
      STROM_TRY(columnar::from_arrow(arrow::io::ReadableFile::Open(dup(fd)))));
}

}  // namespace strom::app
