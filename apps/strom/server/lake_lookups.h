// LakeLookups: a pool of `strom-lake historical-lookup` child processes, which find keys in the lake for
// historical partitions. A process starts when it is needed and exits when it is idle. Lives on: the loop of
// shard 0. The messages are described in docs/formats/lake-children.md.
#pragma once

#include <memory>
#include <vector>

#include "async/runtime.h"
#include "async/wait_list.h"
#include "coordinator/lake/ports.h"
#include "process/descriptor.h"
#include "process/run.h"

namespace strom::app {

class LakeLookups {
 public:
  // `executable` is strom.lake.executable; empty selects the default.
  LakeLookups(async::Runtime& runtime, std::string executable, size_t max_processes);

  // See coordinator::LakePort.
  async::Task<Result<coordinator::LakeRows>> look_up(coordinator::LakeLookup lookup,
                                                     model::Properties options, async::Instant deadline);
  void stop();

 private:
  struct Slot {
    std::unique_ptr<process::ResidentChild> child;  // used on `thread` while the slot is busy
    std::unique_ptr<async::Worker> thread;
    bool busy = false;
  };
  async::Task<Result<Slot*>> take_slot(async::Instant deadline);
  Result<std::string> ask(Slot& slot, const std::string& request, Millis timeout) const;

  async::Runtime& runtime_;
  const std::string executable_;
  const process::Descriptor stop_event_;
  std::vector<Slot> slots_;
  async::WaitList freed_;
  size_t waiting_ = 0;
  bool stopped_ = false;
};

}  // namespace strom::app
