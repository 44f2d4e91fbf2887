// Prefetcher: remembers where the readers of a shard's remote logs have got to, and holds the blocks that
// were requested ahead of them. All readers of a server get equal shares of the read-ahead part of its
// fs::TransferBudget, and none waits for it. Lives on: one shard. read_ahead.h chooses the blocks.
// Rationale: docs/decisions/0095-concurrent-transfers.md. Fluss has no counterpart.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "async/scope.h"
#include "log/log_reader.h"
#include "remote/log_store.h"

namespace strom::remote {

// A reader is forgotten, and its blocks are released, when it has not read for this long.
inline constexpr async::Duration kReaderLifetime = std::chrono::seconds(10);

// The number of a server's readers that want blocks ahead. Any thread.
using ReaderCount = std::atomic<size_t>;

// A block of a segment's file.
struct BlockRange {
  std::string key;  // as in a BlockCache
  std::string file;
  uint64_t position = 0;
  uint64_t size = 0;
};

// What a read has covered.
struct ReadExtent {
  std::string segment;       // its ID
  model::Offset from;        // as requested
  log::BatchPosition first;  // the batch that contains `from`
  log::BatchPosition next;
  uint64_t streak = 0;  // the bytes that the same reader had read in sequence before
};

class Prefetcher {
 public:
  struct Block;
  // Requests do not identify their reader, so a read belongs to the cursor whose last read it continues.
  class Cursor {
   public:
    Cursor() = default;
    Cursor(const Cursor&) = delete;
    Cursor& operator=(const Cursor&) = delete;
    ~Cursor() { count_in(nullptr); }

    // This is empty until the first read has succeeded.
    const std::optional<ReadExtent>& last() const { return last_; }
    // Returns how many bytes the reader has read in sequence before `from`; 0 for a seek or a repetition.
    uint64_t streak_at(model::Offset from) const;

   private:
    friend class Prefetcher;
    void count_in(ReaderCount* count);

    std::optional<ReadExtent> last_;
    async::Instant used_at_;
    std::vector<std::shared_ptr<Block>> blocks_;  // in the order of reading
    ReaderCount* count_ = nullptr;
  };

  // `store` outlives it. The prefetchers of a server share `readers`.
  Prefetcher(LogStore& store, std::shared_ptr<ReaderCount> readers)
      : store_(store), readers_(std::move(readers)), scope_(store.loop()) {}
  // Must have finished before it is destroyed. Later reads get no read-ahead.
  async::Task<void> stop();
  // Owns the shard's remote reads that no caller waits for.
  async::TaskScope& scope() { return scope_; }

  // Returns the cursor that a read of the log in `directory` continues, or else a new one.
  std::shared_ptr<Cursor> cursor_for(const std::string& directory, model::Offset from);
  // Makes the cursor hold the leading blocks of `wanted` that its share and the budget allow, and no others.
  void request(Cursor& cursor, std::span<const BlockRange> wanted);
  // Records a read of `file`, and releases the blocks that it has passed.
  void advance(const std::string& directory, const std::shared_ptr<Cursor>& cursor, const std::string& file,
               ReadExtent read);

  bool has(const std::string& key) const { return blocks_.contains(key); }
  // Waits for a requested block, which is short if its file is. Returns nothing if the block was not
  // requested, or failed before the call.
  async::Task<Result<std::optional<Slice>>> await(std::string key);
  // Makes later reads fetch this block again.
  void forget(const std::string& key) { blocks_.erase(key); }

 private:
  uint64_t share() const;
  std::shared_ptr<Block> start(const BlockRange& range);
  async::Task<void> download(std::shared_ptr<Block> block);
  async::Task<void> expire_cursors();
  void shrink_to_share(Cursor& cursor) const;

  LogStore& store_;
  const std::shared_ptr<ReaderCount> readers_;
  std::unordered_map<std::string, Block*> blocks_;  // A block removes itself when its last holder has gone.
  std::map<std::string, std::vector<std::shared_ptr<Cursor>>> cursors_;  // by directory
  bool is_expiring_ = false;
  async::TaskScope scope_;
};

}  // namespace strom::remote
