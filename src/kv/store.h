// Store: the newest value of each key of one bucket, ordered by the bytes of the keys. It survives the
// process without a log of its own: the changelog is that (INV-9). Stores: what the stores of a process
// share, and where they come from. Implementations: RocksStores; MemoryStores, for the simulator, which loses
// what was not flushed. Both pass the tests of store_test.cc. Upstream counterpart: kv/rocksdb/RocksDBKv.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "kv/hashed_key.h"
#include "kv/state_mark.h"

namespace strom::kv {

// Of the big-endian number before each value in the tagged layout: value_codec.h.
inline constexpr size_t kValueTagSize = sizeof(int64_t);

struct StoreChange {
  HashedKey key;
  std::optional<ByteView> value;  // nothing: the key is removed
};

// The changes of one put, or of one batch of the changelog, in memory of their own: ChangeCopier makes them.
struct BufferedPut {
  std::shared_ptr<const void> memory;  // that `changes` look into; a value lies directly behind its key
  size_t memory_bytes;
  std::vector<StoreChange> changes;  // the last one of a key counts
  StateMark mark;                    // of a state that has them

  size_t bytes() const { return memory_bytes + changes.capacity() * sizeof(StoreChange); }
};

// In the order of the keys asked for; nothing where there is no such key.
using StoredValues = std::vector<std::optional<Slice>>;

// Copies them to one piece of memory.
StoredValues copy_values(std::span<const std::optional<ByteView>> values);

// Receives a cursor's values where they are stored, so that they need not be copied on the way.
class RowVisitor {
 public:
  virtual ~RowVisitor() = default;
  // `value` is valid only during the call. Returns whether to go on.
  virtual bool visit(ByteView value) = 0;
};

// Steps through a store as it was when the cursor was made, whatever is written since. Its calls may wait for
// the disk: for workers. May outlive the store's use, not the store.
class StoreCursor {
 public:
  virtual ~StoreCursor() = default;
  // What it shows.
  virtual const StateMark& mark() const = 0;
  // Moves to the next entry, at first to the one that seek() chose, or the first of all; false behind the
  // last.
  virtual Result<bool> next() = 0;
  // Like repeated next(), up to the first key without `prefix`; call seek() to read past that. Returns true
  // if the visitor stopped it, and the cursor then stands on the row that was visited last.
  virtual Result<bool> visit(ByteView prefix, RowVisitor& visitor);
  // The next entry is the first whose key is not before `key`.
  virtual void seek(ByteView key) = 0;
  // Moves to the last entry before `key`; false if there is none. Call seek() to read forward again.
  virtual Result<bool> move_before(ByteView key) = 0;
  // Lets go of memory and files until the next call: for a scan whose reader takes its time.
  virtual void pause() = 0;
  // Valid until next(), seek() or pause().
  virtual ByteView key() const = 0;
  virtual ByteView value() const = 0;
};

// How long a cursor will be there. One that waits for its reader between pages should not hold much memory.
// kSweep is one call that bypasses the block cache.
enum class CursorUse : uint8_t { kOneCall, kScan, kSweep };

// Progress of a scrub, which verifies one file per step. A default value is the start.
struct StoreScrubStep {
  uint64_t file = 0;       // the number of the file that this step verified
  uint64_t last_file = 0;  // the newest file at the start; later ones are left to the next scrub
  uint64_t bytes = 0;      // read by this step
  bool done = false;
};

// Progress of a purge, which rewrites one range of keys per step. A default value is the start.
struct StorePurgeStep {
  std::optional<uint64_t> version = std::nullopt;  // of the files at the start
  std::string from = {};                           // the first key of the next step
  bool waits = false;  // The step did nothing, because a cursor from before the start is still open.
  bool done = false;
};

class Store {
 public:
  // Closes it, which may wait for the disk; what was not flushed is lost, as after a crash. No call is
  // running and no cursor is left.
  virtual ~Store() = default;

  // What it held when it was opened: the changelog has to be applied from there on.
  virtual const StateMark& opened_at() const = 0;

  // --- on the bucket's shard: never wait
  // All changes or none; then the store holds what the put's mark says. It may keep the put's memory.
  // kStorageBackpressure: it can't take more now, and nothing was changed. kKvStorage: it is broken, until it
  // is opened anew.
  virtual Status apply(const BufferedPut& put) = 0;
  // From 0, all is well, to 1: apply() refuses.
  virtual float pressure() const = 0;
  // Of its SST files and its active memtable.
  virtual uint64_t size_bytes() const = 0;
  // Puts the values that can be had without the disk into their places of `values`, which has one for each
  // key. The positions of the other keys.
  virtual std::vector<size_t> get_cached(std::span<const HashedKey> keys, StoredValues& values) const = 0;
  virtual std::unique_ptr<StoreCursor> cursor(CursorUse use) = 0;
  // `handler` is called once when the store is found corrupt, on any thread; at once if it already is. It
  // must not use the store.
  virtual void on_corruption(std::function<void(const Error&)> handler) = 0;

  // --- on workers: may wait
  // Of keys that get_cached() has left over: what the files have.
  virtual Result<StoredValues> get(std::span<const ByteView> keys) const = 0;
  // Brings to the disk all that was applied before the call.
  virtual Status flush() = 0;
  // Makes `directory`, which must not exist, with a copy that needs no more space where files can be shared,
  // and that any RocksDB since 6.20 opens. Returns what exactly the copy holds; apply() goes on meanwhile.
  virtual Result<StateMark> checkpoint(const std::string& directory) = 0;
  // Verifies the next file on the disk. A corrupt file makes the store corrupt.
  virtual Result<StoreScrubStep> scrub(StoreScrubStep last) = 0;
  // After the last step, no file has a key or value that was deleted or replaced before the first.
  virtual Result<StorePurgeStep> purge(StorePurgeStep last) = 0;
  // Fails all further writes and checkpoints; the next open discards the store.
  virtual void mark_corrupt(std::string_view reason) = 0;
};

class Stores {
 public:
  virtual ~Stores() = default;

  // Of all stores together.
  struct Memory {
    size_t write_buffers = 0;  // changes that are not in files yet, or are still read by cursors
    size_t cache = 0;
  };
  virtual Memory memory() const = 0;
  // How much flushes and compactions write at most, from now on.
  virtual void limit_writing(int64_t bytes_per_second) = 0;
  // Begins to bring to the disk the stores that nobody has written to since the last call: after a crash they
  // need not be replayed, and their memory is free. On a worker.
  virtual void flush_idle() = 0;

  // Opens the store in `directory`, or makes an empty one. `log_end`: where the changelog ends. A store that
  // may hold changes from there on, because a power loss took the end of the log but not the store's, is
  // emptied, and so is one whose files are damaged; the reason is logged. Blocks.
  virtual Result<std::unique_ptr<Store>> open(const std::string& directory, model::Offset log_end) = 0;
  // Makes `directory`, which holds what a checkpoint had, a store that is ready for open() with this mark.
  // Blocks.
  virtual Status adopt(const std::string& directory, const StateMark& mark) = 0;
  // Verifies the checksums within an SST file of a checkpoint. kCorruptRecord: they don't match. Other
  // errors: it could not be read. Blocks.
  virtual Status verify_file(const std::string& path) const = 0;
  // Deletes a store that is not open. Blocks.
  virtual Status remove(const std::string& directory) = 0;
};

}  // namespace strom::kv
