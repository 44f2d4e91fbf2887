// Writer: appends the batches of all diskless buckets of a server to one stream.
//     collect -> PUT (many at once) -> all earlier objects stored -> read the next seal -> commit
// A batch commits only if no seal covered its term after its object was stored (INV-15). Failed requests are
// repeated without a time limit. Lives on: one loop. Rationale: docs/decisions/0075-diskless-tables.md.
#pragma once

#include "async/runtime.h"
#include "async/scope.h"
#include "async/turns.h"
#include "base/metrics.h"
#include "remote/wal/backlog.h"
#include "remote/wal/stream.h"

namespace strom::remote::wal {

inline constexpr size_t kObjectBytes = 8 << 20;  // an object may exceed it by one batch
// A new object is started only if it fits in this beside those that are not stored yet.
inline constexpr size_t kMaxBytesInFlight = 8 * kObjectBytes;
// An object vouches for all but this many of the earlier ones. Raising it would let more of the last
// acknowledged objects vanish unnoticed before the floor has them.
inline constexpr size_t kMaxUncommittedObjects = 16;

// The local logs, from which the writer takes batches as a follower would.
class Source {
 public:
  virtual ~Source() = default;
  // Roughly how many bytes wait to be collected. Writer::wake() announces the first, and kObjectBytes.
  virtual size_t waiting_bytes() const = 0;
  // Returns the next batches of the terms on that stream: about kObjectBytes at most, perhaps none.
  virtual async::Task<std::vector<Chunk>> collect(std::string stream) = 0;
  // The batches of `committed` may be acknowledged, and the terms that `sealed` covers have ended.
  virtual async::Task<void> commit(std::vector<Entry> committed, Seal sealed) = 0;
  // Makes collect() repeat the batches of these terms from these offsets on. Returns the terms that will.
  virtual async::Task<Backlog::Ends> rewind(Backlog::Ends from) = 0;
};

struct WriterMetrics {
  Counter puts;
  Counter bytes;
  Counter seal_checks;
};

class Writer {
 public:
  struct Config {
    std::string stream;        // it has been created
    async::Duration interval;  // between objects that are not full
    WriterMetrics metrics = {};
    // Gets the reason of each failed request, and an empty one when objects commit again.
    std::function<void(const std::string&)> on_failure = [](const std::string&) {};
  };
  // The references outlive it.
  Writer(async::Runtime& runtime, async::EventLoop& loop, fs::FileSystem& files, Source& source,
         Config config);
  void request_stop() { scope_.request_stop(); }
  async::Task<void> stop() { return scope_.stop(); }

  void wake() { changed_.notify_all(); }
  // Returns true if the term was unsealed at some time after the call, and false if it was not or `until`
  // has passed.
  async::Task<bool> is_current(Term term, async::Instant until);
  // Ends the stream if the store has lost or truncated any of its files.
  async::Task<Status> audit();
  // Starts to write the batches of these terms again, from these offsets on, so that they no longer need the
  // existing objects. Returns whether all of them can be copied. No round may be released during the call.
  async::Task<bool> copy_forward(Backlog::Ends from);
  // Gives up the stream.
  void end(std::string reason);

  const Stream& stream() const { return stream_; }
  Backlog& backlog() { return backlog_; }
  uint64_t committed_objects() const { return committed_; }
  // Why the stream can take no more batches; empty while it can.
  const std::string& end_reason() const { return end_reason_; }
  // Fails if an object has not committed within `patience`.
  Status check_progress(async::Duration patience) const;
  // Since when objects have been waiting without any commit.
  std::optional<async::Instant> waiting_since() const;

 private:
  struct Upload {
    std::vector<Entry> entries;
    uint64_t bytes = 0;
    async::Instant began;
    bool stored = false;
    Slice packable = {};  // the object, if it is stored and small
  };

  bool has_room() const;
  async::Task<void> make_objects();
  async::Task<void> upload(uint64_t number, std::vector<Chunk> chunks);
  async::Task<void> commit_objects();
  void add_to_pack(uint64_t number, Slice object);
  async::Task<void> write_pack(uint64_t number, PackedObjects objects);
  async::Task<Status> read_seals(Seal& news);
  async::Task<void> pause_after(Error failure);
  size_t stored_prefix() const;

  async::Runtime& runtime_;
  Source& source_;
  const Config config_;
  async::TaskScope scope_;
  const Stream stream_;
  std::deque<Upload> uploads_;  // the first has the number `committed_`
  uint64_t committed_ = 0;
  async::Instant last_commit_;
  Backlog backlog_;
  std::map<uint64_t, uint64_t> sizes_;  // of the committed objects that the last audit did not find trimmed
  PackedObjects pack_;                  // the committed part of the next one
  bool is_writing_pack_ = false;
  Seal sealed_;
  uint64_t next_seal_ = 1;
  uint64_t requested_checks_ = 0;
  uint64_t finished_checks_ = 0;
  std::string last_error_;
  std::string end_reason_;
  async::WaitList changed_;
  async::Turns collecting_{scope_.loop()};
};

}  // namespace strom::remote::wal
