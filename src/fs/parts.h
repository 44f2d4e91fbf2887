// Copies a file in parts, several at once and within a TransferBudget, so that neither memory nor the time
// spent on round trips grows with its size. A store supplies only a PartSource or a PartSink. Lives on: the
// loop of the transfer.
#pragma once

#include <functional>

#include "fs/file_system.h"
#include "fs/transfer_budget.h"

namespace strom::fs {

// Of one file.
inline constexpr size_t kPartsInFlight = 8;
inline constexpr uint64_t kDefaultPartBytes = uint64_t{8} << 20;

struct Part {
  Slice bytes;
  uint32_t crc32c = 0;  // of these bytes alone
};

struct PartPosition {
  size_t index = 0;
  uint64_t offset = 0;
};

// A file that does not exist until it is complete and durable. It gets either one put_whole(), or begin(),
// concurrent calls of put() in any order, and complete(). After an error, abort() follows the last call.
class PartSink {
 public:
  virtual ~PartSink() = default;

  // The size of all parts but the last, for a file of `size` bytes.
  virtual uint64_t part_bytes(uint64_t /*size*/) const { return kDefaultPartBytes; }
  virtual async::Task<Status> put_whole(Part content, async::Deadline deadline) = 0;
  virtual async::Task<Status> begin(async::Deadline) { co_return Status(); }
  virtual async::Task<Status> put(PartPosition position, Part part, async::Deadline deadline) = 0;
  virtual async::Task<Status> complete(async::Deadline deadline) = 0;
  // Removes what was written, as far as that works, also after the deadline.
  virtual async::Task<void> abort() = 0;
};

struct PartSource {
  std::string name;  // for errors
  uint64_t size = 0;
  // Returns exactly the bytes of the part at `offset`, usually in `into`, which has the part's size. It is
  // called concurrently, and also for an empty file.
  std::function<async::Task<Result<Part>>(uint64_t offset, SharedBuffer into, async::Deadline)> read;
  // The last part's buffer is larger by this much, for a source that looks past its expected end.
  uint64_t spare_bytes = 0;
  // The first part, if it has been read already.
  std::optional<Part> first = std::nullopt;
  // Sees the size and checksum before the file is created, and prevents that with an error.
  std::function<Status(const Content&)> check = nullptr;
};

// The first error cancels the other parts, and is returned once they have ended and the sink has aborted.
async::Task<Result<Content>> copy_parts(async::EventLoop& loop, TransferBudget& budget, PartSource source,
                                        PartSink& sink, async::Deadline deadline);

// Waits for a buffer of a bulk transfer. `name` is for errors.
async::Task<Result<SharedBuffer>> bulk_buffer(async::EventLoop& loop, TransferBudget& budget,
                                              std::string name, uint64_t bytes, async::Deadline deadline);

}  // namespace strom::fs
