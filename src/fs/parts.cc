#include "fs/parts.h"

#include <algorithm>
#include <bit>

#include "async/turns.h"
#include "base/crc32c.h"
#include "fs/concurrent.h"
#include "fs/limits.h"

namespace strom::fs {

using async::Deadline;
using async::Task;

namespace {

class PartCopy {
 public:
  PartCopy(async::EventLoop& loop, TransferBudget& budget, PartSource source, PartSink& sink)
      : loop_(loop),
        budget_(budget),
        source_(std::move(source)),
        sink_(sink),
        part_bytes_(sink.part_bytes(source_.size)),
        checksums_(source_.size == 0 ? 1 : (source_.size - 1) / part_bytes_ + 1) {}

  Task<Result<Content>> run(Deadline deadline) {
    if (checksums_.size() == 1) {
      Part whole = STROM_CO_TRY(co_await read(0, deadline));
      const Content content = STROM_CO_TRY(checked_content());
      STROM_CO_TRY(co_await sink_.put_whole(std::move(whole), deadline));
      co_return content;
    }
    STROM_CO_TRY(co_await sink_.begin(deadline));
    STROM_CO_TRY(co_await run_until_error(loop_, checksums_.size(), kPartsInFlight, deadline,
                                          std::bind_front(&PartCopy::copy, this)));
    const Content content = STROM_CO_TRY(checked_content());
    STROM_CO_TRY(co_await sink_.complete(deadline));
    co_return content;
  }

 private:
  uint64_t length_of(size_t index) const { return std::min(part_bytes_, source_.size - index * part_bytes_); }

  Task<Status> copy(size_t index, Deadline deadline) {
    Part part = STROM_CO_TRY(co_await read(index, deadline));
    co_return co_await sink_.put({index, index * part_bytes_}, std::move(part), deadline);
  }

  // Only one part of a file waits in the budget's queue, so that the files take turns.
  Task<Result<SharedBuffer>> next_buffer(size_t index, Deadline deadline) {
    const auto turn = co_await turns_.next();
    const uint64_t spare = index + 1 == checksums_.size() ? source_.spare_bytes : 0;
    co_return co_await bulk_buffer(loop_, budget_, source_.name, length_of(index) + spare, deadline);
  }

  Task<Result<Part>> read(size_t index, Deadline deadline) {
    Part part;
    if (index == 0 && source_.first) {
      part = *std::exchange(source_.first, std::nullopt);
    } else {
      SharedBuffer into = STROM_CO_TRY(co_await next_buffer(index, deadline));
      part = STROM_CO_TRY(co_await source_.read(index * part_bytes_, std::move(into), deadline));
    }
    STROM_CHECK(part.bytes.size() == length_of(index), "part {} of {} has {} bytes, expected {}", index,
                source_.name, part.bytes.size(), length_of(index));
    checksums_[index] = part.crc32c;
    co_return part;
  }

  Result<Content> checked_content() const {
    Content content{.size = source_.size};
    for (size_t index = 0; index < checksums_.size(); ++index)
      content.crc32c = joined_crc32c(content.crc32c, checksums_[index], length_of(index));
    if (source_.check) STROM_TRY(source_.check(content));
    return content;
  }

  async::EventLoop& loop_;
  TransferBudget& budget_;
  PartSource source_;
  PartSink& sink_;
  const uint64_t part_bytes_;
  std::vector<uint32_t> checksums_;  // of each part
  async::Turns turns_{loop_};
};

}  // namespace

Task<Result<SharedBuffer>> bulk_buffer(async::EventLoop& loop, TransferBudget& budget, std::string name,
                                       uint64_t bytes, Deadline deadline) {
  // Only buffers of equal size are reused.
  const uint64_t capacity = bytes < kDefaultPartBytes ? std::bit_ceil(bytes) : bytes;
  std::optional<Lease> lease = co_await budget.reserve(loop, capacity, Priority::kBulk, deadline);
  if (!lease) co_return interrupted(name, deadline);
  co_return SharedBuffer(budget.buffer_for(loop, *std::move(lease)).owner(), bytes);
}

Task<Result<Content>> copy_parts(async::EventLoop& loop, TransferBudget& budget, PartSource source,
                                 PartSink& sink, Deadline deadline) {
  // The size comes from a store or a document, and decides how many checksums are kept.
  if (source.size > kMaxTransferBytes) {
    co_return make_error(ErrorCode::kStorage, "{} has {} bytes, expected at most {}", source.name,
                         source.size, kMaxTransferBytes);
  }
  PartCopy copy(loop, budget, std::move(source), sink);
  Result<Content> content = co_await copy.run(deadline);
  if (!content.ok()) co_await sink.abort();
  co_return content;
}

}  // namespace strom::fs
