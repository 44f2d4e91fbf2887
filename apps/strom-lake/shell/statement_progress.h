// StatementProgress: a line on standard error that shows how far the running statement is. It appears only on
// a terminal, and only for a statement that takes a while. It is drawn by a thread of its own.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>

#include "async/thread_worker.h"
#include "sql/sql_engine.h"

namespace strom::app {

class StatementProgress {
 public:
  explicit StatementProgress(sql::SqlEngine& engine);
  ~StatementProgress() { stop(); }

  // Removes the line, and returns once nothing more will be drawn.
  void stop();

 private:
  void draw_until_stopped();

  sql::SqlEngine& engine_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stopped_ = false;
  std::optional<async::ThreadWorker> thread_;
};

}  // namespace strom::app
