// Scanner: reads the objects of a stream in order, many at a time, and finds out whether any that was stored
// is missing or corrupt. Packs save requests, but only the listing says which objects exist. Lives on: one
// loop.
#pragma once

#include <functional>

#include "remote/wal/stream.h"

namespace strom::remote::wal {

inline constexpr size_t kConcurrentScans = 96;  // requests of one scanner

struct ScannedObject {
  uint64_t number = 0;
  bool follows_gap = false;   // an earlier object is missing, so its offsets may skip some
  std::vector<Chunk> chunks;  // the batches of unwanted entries are empty; no CRC is checked yet
};

class Scanner {
 public:
  using Filter = std::function<bool(const Entry&)>;

  // The stream is known to have had `floor` objects. `wanted` chooses the batches to download.
  Scanner(Stream stream, uint64_t floor, Filter wanted)
      : stream_(std::move(stream)), floor_(floor), wanted_(std::move(wanted)) {}

  // Returns the next objects, or none at the end. After an error, a new scanner may succeed.
  async::Task<Result<std::vector<ScannedObject>>> next();
  // At the end: why acknowledged batches may be lacking, or an empty string.
  const std::string& damage() const { return damage_; }

 private:
  async::Task<Status> open();
  async::Task<void> load_packs();
  async::Task<Status> load_pack(uint64_t number, uint64_t size);
  async::Task<Status> read_some(std::vector<ScannedObject>& window, size_t& taken);
  async::Task<Status> read(ScannedObject& object);
  async::Task<Result<Slice>> read_range(uint64_t number, uint64_t from, uint64_t to) const;
  async::Task<Status> check_gap();

  const Stream stream_;
  uint64_t floor_;
  const Filter wanted_;
  StreamListing listing_;  // without the packs that have been requested
  PackedObjects packed_;   // of the objects that have not been read yet
  bool is_open_ = false;
  uint64_t gap_ = 0;
  uint64_t next_ = 0;
  std::string damage_;
};

}  // namespace strom::remote::wal
