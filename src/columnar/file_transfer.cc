#include "columnar/file_transfer.h"

#include <arrow/io/file.h>

#include "columnar/arrow_status.h"
#include "columnar/temporary_file.h"

namespace strom::columnar {

namespace {

constexpr uint64_t kTransferPartBytes = uint64_t{8} << 20;

// The last part asks for one byte more, which reveals a file that is too long.
Result<Buffer> read_transfer_part(lake::Store& source, const FileMove& move, uint64_t offset) {
  const uint64_t length = std::min(kTransferPartBytes, move.bytes - offset);
  Buffer part =
      STROM_TRY(source.read_range(move.from, offset, length + (offset + length == move.bytes ? 1 : 0)));
  if (part.size() == length) return part;
  return make_error(ErrorCode::kCorruptRecord, "{} does not have the expected {} bytes", move.from,
                    move.bytes);
}

}  // namespace

Status copy_file(lake::Store& source, lake::Store& target, const FileMove& move) {
  if (move.bytes <= kTransferPartBytes)
    return target.write(move.to, STROM_TRY(read_transfer_part(source, move, 0)));
  const int fd = STROM_TRY(open_temporary_file());
  const auto spool = STROM_TRY(from_arrow(arrow::io::FileOutputStream::Open(fd)));
  for (uint64_t offset = 0; offset < move.bytes; offset += kTransferPartBytes) {
    const Buffer part = STROM_TRY(read_transfer_part(source, move, offset));
    STROM_TRY(from_arrow(spool->Write(part.data(), std::ssize(part))));
  }
  return target.upload(fmt::format("/proc/self/fd/{}", fd), move.to);
}

FileTransfer::FileTransfer(lake::Store& source, lake::Store& target)
    : source_(source), target_(target), threads_(kThreads, "lake-transfer") {}

Status FileTransfer::copy_unless_present(const FileMove& move) {
  if (move.bytes > 0) {
    const Result<Buffer> last_byte = target_.read_range(move.to, move.bytes - 1, 2);
    if (last_byte.ok() && last_byte->size() == 1) return {};
  }
  return copy_file(source_, target_, move);
}

Status FileTransfer::first_error() {
  const std::scoped_lock lock(mutex_);
  return result_;
}

Status FileTransfer::add(FileMove move) {
  STROM_TRY(first_error());
  free_threads_.acquire();
  threads_.submit([this, move = std::move(move)] {
    if (Status copied = copy_unless_present(move); !copied.ok()) {
      const std::scoped_lock lock(mutex_);
      if (result_.ok()) result_ = std::move(copied);
    }
    free_threads_.release();
  });
  return {};
}

Status FileTransfer::finish() {
  for (ptrdiff_t i = 0; i < kThreads; ++i) free_threads_.acquire();
  free_threads_.release(kThreads);
  return first_error();
}

}  // namespace strom::columnar
