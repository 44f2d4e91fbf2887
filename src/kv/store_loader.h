// StoreLoader: builds a KV store from rows that do not come from a changelog, and makes a checkpoint of it.
// Its memory does not depend on the number of rows. Lives on: one loop. Fluss has no counterpart.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "async/runtime.h"
#include "async/task.h"
#include "kv/store.h"
#include "kv/table.h"

namespace strom::kv {

// What a loader needs of a Table. Any thread.
struct StoreLayout {
  static StoreLayout of(const Table& table);

  std::shared_ptr<const TableRows> rows;
  std::shared_ptr<const ValueCodec> values;
  std::optional<size_t> id_position;  // of the auto-increment column in the newest schema
  bool counts_rows = false;
};

struct LoadedRow {
  ByteView key;
  ByteView value;            // a format::KvValue of the newest schema
  model::Timestamp written;  // where a row TTL without a time column starts
};

class StoreLoader {
 public:
  // `runtime`, `loop` and `stores` outlive it.
  StoreLoader(async::Runtime& runtime, async::EventLoop& loop, Stores& stores, StoreLayout layout)
      : runtime_(runtime), loop_(loop), stores_(stores), layout_(std::move(layout)) {}

  // `directory` does not exist. close() must follow.
  async::Task<Status> open(std::string directory);
  // No key comes twice. Rows that have expired are left out. kCorruptRecord, and the errors of the store.
  async::Task<Status> add(std::span<const LoadedRow> rows);
  // See Store::checkpoint(). Returns the mark of these rows as the state at `offset`.
  async::Task<Result<StateMark>> checkpoint(std::string directory, model::Offset offset);
  async::Task<void> close();

  // The highest value of the auto-increment column, expired rows included; 0 if there is none.
  int64_t highest_id() const { return highest_id_; }

 private:
  Result<BufferedPut> convert(std::span<const LoadedRow> rows);
  Status note_id(const StoredRow& row);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  Stores& stores_;
  const StoreLayout layout_;
  std::unique_ptr<Store> store_;
  model::Offset loaded_{0};  // stands in for the changelog offset: the number of stored rows
  int64_t highest_id_ = 0;
};

}  // namespace strom::kv
