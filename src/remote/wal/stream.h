// Stream: the directory of one write-ahead stream. No file in it ever changes. Lives on: one loop. Format:
// docs/formats/wal.md.
//     wal/STREAM/N          objects, numbered from 0
//     wal/STREAM/pack-N     copies of the small objects from N on
//     wal/STREAM/seal-N     seals, numbered without gaps; the writer creates the empty seal 0
//     wal/STREAM/start-N    objects before the highest N are no longer needed
#pragma once

#include <optional>
#include <string>

#include "fs/release_permit.h"
#include "remote/wal/object.h"

namespace strom::remote::wal {

struct StreamListing {
  std::map<uint64_t, uint64_t> objects;  // the size of each; they may include some before `start`
  std::map<uint64_t, uint64_t> packs;    // the size of each
  uint64_t seals = 0;                    // the number of the next seal; 0 if the stream does not exist
  uint64_t start = 0;
  std::vector<uint64_t> start_markers;

  // Returns the lowest number from `start` on that has no object.
  uint64_t first_gap() const;
};

// Where streams are. The references outlive it, and `deadline` applies to all calls.
struct Store {
  fs::FileSystem& files;
  async::EventLoop& loop;
  async::Deadline deadline = {};

  std::string directory() const { return files.root() + "/wal"; }
  async::Task<Result<std::vector<std::string>>> streams() const;
  // Fails with kInvalidConfig unless the store has conditional writes, and shows a write at once.
  async::Task<Status> check_guarantees(uint64_t random) const;
};

class Stream {
 public:
  Stream(Store store, std::string name) : store_(store), name_(std::move(name)) {}

  const Store& store() const { return store_; }
  const std::string& name() const { return name_; }
  std::string directory() const { return fmt::format("{}/{}", store_.directory(), name_); }
  std::string object_path(uint64_t number) const { return path("", number); }
  std::string pack_path(uint64_t number) const;
  std::string seal_path(uint64_t number) const;

  async::Task<Status> create() const;
  // Leaves out the objects before `from`. In a versioned bucket, each trimmed object leaves a delete marker,
  // which slows down the listings that pass it.
  async::Task<Result<StreamListing>> list(uint64_t from = 0) const;
  // Leaves out the objects that are no longer needed, at the cost of a second request.
  async::Task<Result<StreamListing>> list_live() const;
  // Returns nothing if that seal does not exist, and kCorruptRecord if it is corrupt.
  async::Task<Result<std::optional<Seal>>> read_seal(uint64_t number) const;
  // Adds a seal. A later listing has every object for which the writer acknowledges a covered batch. Does
  // nothing if the stream does not exist, since its writer then acknowledges nothing.
  async::Task<Status> seal(Seal seal) const;
  // Deletes the objects before `start` and their packs, but does not look for objects before `from`.
  async::Task<Status> trim(fs::ReleasePermit permit, uint64_t start, uint64_t from = 0) const;

 private:
  std::string path(std::string_view prefix, uint64_t number) const;

  Store store_;
  std::string name_;
};

}  // namespace strom::remote::wal
