// DiskGuard: keeps a data disk from filling up. Above one share of use it refuses the writes of clients, with
// an error that they retry; reads and deletions go on; below another share writes are taken again.
// WriteAllowance: what one shard may take of them until the disk is looked at again, so that the limit holds
// for fast writers, too. Pure; live on: the home shard; each shard. Upstream counterpart:
// server/storage/LocalDiskManager (write limit), which knows what it saw at the last look.
#pragma once

#include <functional>

#include "async/disk.h"

namespace strom::server {

class DiskGuard {
 public:
  struct Limits {
    double limit = 1;    // server.data-disk.write-limit-ratio
    double recover = 1;  // server.data-disk.write-recover-ratio
  };

  // Takes a look at the disk; true when what locked() says has changed.
  bool update(const async::DiskSpace& space, const Limits& limits);
  bool locked() const { return locked_; }
  double used() const { return used_; }  // share of the disk, 0 to 1
  // Bytes that may be written before the limit is reached.
  uint64_t room() const { return room_; }

 private:
  double used_ = 0;
  uint64_t room_ = 0;
  bool locked_ = false;
};

class WriteAllowance {
 public:
  // `look` asks for a renewal; it is called when half is used up, once for each renewal.
  void renew_by(std::function<void()> look) { look_ = std::move(look); }
  void renew(bool locked, uint64_t bytes);
  // False: the disk is full or may be, and the write is refused. The last write that is taken may be larger
  // than what was left.
  bool take(uint64_t bytes);
  bool locked() const { return allowed_ == 0; }

 private:
  std::function<void()> look_;
  uint64_t allowed_ = UINT64_MAX;
  uint64_t taken_ = 0;
  bool asked_ = false;
};

}  // namespace strom::server
