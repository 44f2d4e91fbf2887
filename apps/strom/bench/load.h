// What the loads of `strom bench` share: their options, their tables and their rows. Written down in
// docs/reference/command-line.md.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cli/session.h"
#include "client/writer_options.h"
#include "format/row/value.h"
#include "strom/bench/figures.h"
#include "strom/bench/loads.h"

namespace strom::app::bench {

struct Arguments {
  ServerArguments server;
  Output output = Output::kTable;
  std::vector<int> processes;  // of the servers, as far as they run on this machine
};

// A table that is made unless it is there, and its rows.
struct TableArguments : Arguments {
  std::string table;
  int32_t buckets = 1;
  int32_t replicas = 0;               // of each bucket; 0: as many as the servers make by themselves
  std::vector<std::string> settings;  // key=value
  size_t row_bytes = 200;             // of the values of a row
  size_t columns = 2;                 // of a log table: a number, and texts
};

struct WriterArguments {
  int32_t acks = -1;
  size_t writers = 1;
};

// `Loaded` has the arguments of the load, with these defaults.
template <class Loaded>
Subcommand add_load(CLI::App& bench, std::shared_ptr<Loaded> arguments, const std::string& name,
                    const std::string& description, Status (*load)(const Loaded&, Session&)) {
  CLI::App* command = bench.add_subcommand(name, description);
  add_options(*command, *arguments);
  return with_session(command, std::move(arguments), load);
}

// --output, --pid, --server, --timeout.
void add_options(CLI::App& command, Arguments& arguments);
// TABLE
void add_table_name(CLI::App& command, std::string& table);
// TABLE, and how it is made.
void add_table_options(CLI::App& command, TableArguments& arguments);
void add_writer_options(CLI::App& command, WriterArguments& arguments);
// --seconds
void add_time_option(CLI::App& command, int64_t& seconds);
client::WriterOptions writer_options(const WriterArguments& arguments);

// A writer, scanner or lookuper of the client, which is closed when it goes away.
template <class T>
class Opened {
 public:
  template <class Options>
  static Result<Opened> open(Session& session, const model::TablePath& path, const Options& options) {
    return Opened(&session, STROM_TRY(session.run([&](async::Deadline until) {
      return T::open(session.connection(), path, options, until);
    })));
  }
  Opened(Opened&&) noexcept = default;
  ~Opened() {
    if (opened_ != nullptr) session_->run([&](async::Deadline) { return opened_->close(); });
  }

  T* get() const { return opened_.get(); }
  T* operator->() const { return get(); }

 private:
  Opened(Session* session, std::unique_ptr<T> opened) : session_(session), opened_(std::move(opened)) {}

  Session* session_;
  std::unique_ptr<T> opened_;
};

// Runs all of them at once on the session's loop, to their ends; the first failure.
Status run_all(Session& session, const std::function<async::Task<Status>(size_t)>& task_of, size_t count);

// For a load at a steady rate: waits until number `i` of so many a second is due, and returns when that was.
async::Task<async::Instant> wait_until_due(async::EventLoop* loop, async::Instant begin, int64_t i,
                                           int64_t rate);

// Makes database and table unless they are there; the table as it is asked for.
Status create_table(Session& session, const model::TablePath& path, model::TableDescriptor table,
                    const TableArguments& arguments);
// A log table: `number` BIGINT, `text` STRING, and with more columns `text_2`, `text_3`, ...
Status create_log_table(Session& session, const model::TablePath& path, const TableArguments& arguments);

// A row of such a table, whose values have this size together. No two are alike; they compress to a little
// over half.
format::RowValue make_row(int64_t number, size_t bytes, size_t columns = 2);

}  // namespace strom::app::bench
