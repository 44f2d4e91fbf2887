// StreamFloors: how many objects each write-ahead stream has committed. Nothing in the object store shows
// that a stream's last objects are gone, as after a rollback, so the metadata store has the count. Lives on:
// the home shard.
#pragma once

#include <map>

#include "async/turns.h"
#include "metastore/metastore.h"

namespace strom::server {

class StreamFloors {
 public:
  StreamFloors(async::EventLoop& loop, metastore::Metastore& store) : store_(store), turns_(loop) {}

  // Notes the count of one of this process's streams.
  void raise(const std::string& stream, uint64_t objects) { own_[stream].committed = objects; }
  // Stores the counts that have changed. The next call repeats what fails.
  async::Task<void> record();
  // Returns the highest known count of any server's stream.
  async::Task<Result<uint64_t>> read(std::string stream) const;

 private:
  struct Floor {
    uint64_t committed = 0;
    uint64_t recorded = 0;
  };

  metastore::Metastore& store_;
  async::Turns turns_;
  std::map<std::string, Floor> own_;  // Entries are never erased, because record() suspends on them.
};

}  // namespace strom::server
