// ShopWriter: writes the shop's changes to its tables. A table's rows are acknowledged before those of the
// next table are sent, so foreign keys are valid whenever the process ends. Lives on: the command's thread.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "client/append_writer.h"
#include "client/upsert_writer.h"
#include "strom/demo/tables.h"
#include "text/progress.h"

namespace strom::app::demo {

class ShopWriter {
 public:
  explicit ShopWriter(Session& session) : session_(session) {}
  ShopWriter(const ShopWriter&) = delete;
  ShopWriter& operator=(const ShopWriter&) = delete;
  ~ShopWriter();

  // `timeout` is how long a write is retried while the server is unavailable.
  Status open(const Tables& tables, Millis timeout);
  // Returns when all changes are acknowledged. After text::interrupted(), it waits only a few more seconds.
  Status write(std::vector<Change> changes);
  // From now on, write() keeps a progress line up to date, if standard error is a terminal.
  void start_progress() { progress_.emplace("written"); }
  void clear_progress() {
    if (progress_) progress_->clear();
  }

  const PerTable<uint64_t>& acknowledged() const { return acknowledged_; }

 private:
  async::Task<Status> send(Table table, std::vector<Change> changes, async::Deadline deadline);
  Status flush(Table table);

  Session& session_;
  Millis timeout_{0};
  std::array<std::unique_ptr<client::UpsertWriter>, kPageViews> keyed_;
  std::unique_ptr<client::AppendWriter> page_views_;
  PerTable<uint64_t> acknowledged_{};
  std::optional<text::Progress> progress_;
  uint64_t live_rows_ = 0;  // acknowledged since start_progress()
};

}  // namespace strom::app::demo
