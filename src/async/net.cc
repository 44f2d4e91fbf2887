#include "async/net.h"

#include "async/disk.h"

namespace strom::async {

Error file_ends_early(uint64_t position) {
  return make_error(ErrorCode::kLogStorage, "a file ends at byte {}, inside a range that is being sent",
                    position);
}

Task<Result<size_t>> Connection::send_file(const File& file, uint64_t offset, size_t size,
                                           Deadline deadline) {
  constexpr size_t kMaxCopyBytes = 256 << 10;
  const SharedBuffer buffer(std::min(size, kMaxCopyBytes));
  const size_t count = STROM_CO_TRY(file.read(offset, buffer.bytes()));
  if (count < buffer.size()) co_return file_ends_early(offset + count);
  std::vector<Slice> parts{Slice(buffer)};
  STROM_CO_TRY(co_await write(std::move(parts), deadline));
  co_return count;
}

}  // namespace strom::async
