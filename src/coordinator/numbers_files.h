// NumbersFiles: the files of leases and producers in the remote directory, which their nodes name. A change
// writes new ones and then the node; those that the node names no more are garbage. Lives on: the
// coordinator's loop. Upstream counterparts: coordinator/lease/KvSnapshotLeaseMetadataManager,
// coordinator/producer/ProducerOffsetsStore.
#pragma once

#include <set>
#include <string>

#include "async/runtime.h"
#include "async/wait_list.h"
#include "coordinator/state.h"
#include "fs/release_permit.h"
#include "model/bucket_numbers.h"

namespace strom::coordinator {

// kUnknownServerError means that the file is lost or damaged, and any other error that it can't be read now.
async::Task<Result<model::BucketNumbers>> read_numbers(fs::FileSystem& files, async::EventLoop& loop,
                                                       model::NumbersKind kind, std::string path);

// When something ends that lasts for `duration` from `now` on.
model::Timestamp expiration(model::Timestamp now, async::Duration duration);

class NumbersFiles {
 public:
  // All outlive it.
  NumbersFiles(async::Runtime& runtime, async::EventLoop& loop, fs::FileSystem& files)
      : runtime_(runtime), loop_(loop), files_(files), freed_(loop) {}

  // Whoever changes or deletes files of a lease or a producer takes a turn first, and holds it to the end.
  class Turn {
   public:
    Turn(NumbersFiles& files, std::string key) : files_(&files), key_(std::move(key)) {}
    Turn(Turn&& other) noexcept : files_(std::exchange(other.files_, nullptr)), key_(std::move(other.key_)) {}
    Turn& operator=(Turn&&) = delete;
    ~Turn();

   private:
    NumbersFiles* files_;
    std::string key_;
  };
  async::Task<Turn> take_turn(model::NumbersKind kind, std::string owner);

  // Writes a file for each table of which there are `numbers`; their URIs.
  async::Task<Result<std::map<model::TableId, std::string>>> write(model::NumbersKind kind, std::string owner,
                                                                   model::BucketNumbers numbers);
  async::Task<Result<model::BucketNumbers>> read(model::NumbersKind kind, std::string path) {
    return read_numbers(files_, loop_, kind, std::move(path));
  }
  // Deletes the files of `owner` that `state` does not name.
  async::Task<Status> delete_unused(fs::ReleasePermit permit, const State& state, model::NumbersKind kind,
                                    std::string owner);

 private:
  async::Runtime& runtime_;
  async::EventLoop& loop_;
  fs::FileSystem& files_;
  std::set<std::string> taken_;
  async::WaitList freed_;
};

}  // namespace strom::coordinator
