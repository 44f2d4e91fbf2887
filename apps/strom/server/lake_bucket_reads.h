// LakeBucketReads: reads whole buckets of lake tables with `strom-lake bucket-rows` child processes, one at a
// time and page by page. Lives on: the loop of shard 0. The messages are described in
// docs/formats/lake-children.md.
#pragma once

#include <string>

#include "async/runtime.h"
#include "async/turns.h"
#include "coordinator/lake/ports.h"
#include "process/descriptor.h"

namespace strom::app {

class LakeBucketReads {
 public:
  // `executable` is strom.lake.executable; empty selects the default.
  LakeBucketReads(async::Runtime& runtime, std::string executable);

  // See coordinator::LakePort::read_bucket().
  async::Task<Status> read(coordinator::LakeBucketRead read, model::Properties options,
                           coordinator::LakePageSink sink);
  void stop();

 private:
  async::Runtime& runtime_;
  const std::string executable_;
  const process::Descriptor stop_event_;
  async::Turns turns_;
  bool stopped_ = false;
};

}  // namespace strom::app
