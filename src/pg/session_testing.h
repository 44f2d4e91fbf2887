// Runs a session on a scripted connection, without threads or a cluster. For unit tests and the fuzz target.
#pragma once

#include <algorithm>
#include <deque>

#include "async/join.h"
#include "pg/session.h"

namespace strom::pg::scripted {

// Its time stands still.
class Loop final : public async::EventLoop {
 public:
  void post(async::Callback work) override { queue_.push_back(std::move(work)); }
  async::TimerId schedule(async::Instant, async::Callback) override { return 1; }
  void cancel(async::TimerId) override {}
  async::Instant now() const override { return {}; }
  bool is_current() const override { return true; }

  void run() {
    for (; !queue_.empty(); queue_.pop_front()) queue_.front()();
  }

 private:
  std::deque<async::Callback> queue_;
};

// Delivers the input in pieces, and then ends.
class Client final : public async::Connection {
 public:
  Client(std::string_view input, size_t piece, std::string& output)
      : input_(input), piece_(piece), output_(output) {}

  async::Task<Result<size_t>> read(MutableBytes into, async::Deadline) override {
    const size_t count = input_.copy(reinterpret_cast<char*>(into.data()), std::min(into.size(), piece_));
    input_.remove_prefix(count);
    co_return count;
  }
  async::Task<Status> write(std::vector<Slice> parts, async::Deadline) override {
    for (const Slice& part : parts) output_ += as_text(part.view());
    co_return Status();
  }
  void close() override {}
  std::unique_ptr<async::Connection> move_to(async::EventLoop&) override { return nullptr; }
  std::string peer() const override { return "127.0.0.1:1"; }

 private:
  std::string_view input_;
  const size_t piece_;
  std::string& output_;
};

// A query returns one row for each `#` in its text, and then fails if the text has a `!`.
class CountingQueries final : public Queries {
 public:
  bool has_account() override { return true; }
  async::Task<Failure> describe(Statement& statement, const QueryCall&) override {
    statement.infer_types({});
    statement.fields = fields_;
    co_return std::nullopt;
  }
  async::Task<void> start(Portal& portal, const QueryCall&) override {
    if (Failure mismatch = portal.accept_fields(fields_)) portal.finish(std::move(mismatch));
    co_return;
  }
  async::Task<void> fetch(Portal& portal, const QueryCall&) override {
    const std::string& sql = portal.statement->sql;
    for (ptrdiff_t row = 1, count = std::ranges::count(sql, '#'); row <= count; ++row)
      pgwire::MessageWriter(portal.rows.back(), 'D').int16(1).value(std::to_string(row));
    portal.finish(sql.contains('!') ? Failure(diagnostic("22012", "division by zero")) : std::nullopt);
    co_return;
  }

 private:
  const SharedFields fields_ =
      std::make_shared<const std::vector<pgwire::Field>>(1, pgwire::field_of("n", {pgwire::oid::kText}));
};

inline constexpr size_t kMessageBytes = 1 << 20;
inline constexpr size_t kMemoryBytes = 4 << 20;

inline async::Task<bool> converse(MessageStream& stream, Session& session) {
  Failure fatal = co_await session.run();
  co_await stream.close(std::move(fatal));
  co_return true;
}

// Returns all that the session sends for `input`, which starts after the login.
inline std::string respond(std::string_view input, size_t piece = SIZE_MAX) {
  std::string output;
  PortMemory port{.limit = kMemoryBytes};
  {
    Loop loop;
    async::StopSource stop;
    SessionMemory memory(port);
    MessageStream stream(loop, std::make_unique<Client>(input, piece, output), stop, memory,
                         {.message_bytes = kMessageBytes, .io_timeout = Millis(1)});
    CountingQueries queries;
    const PortMetrics metrics;
    const ManualClock clock;
    const auto facts = std::make_shared<const SessionFacts>(
        SessionFacts{.user = "alice", .database = "shop", .schema = "shop", .version = "1"});
    Session session({stream, memory, queries, metrics, clock, {Millis(1), Millis(1)}},
                    std::make_shared<const Settings>(facts));
    const auto done = async::start(loop, converse(stream, session));
    loop.run();
    STROM_CHECK(done.done(), "the session waits after the end of its input");
  }
  STROM_CHECK(port.used == 0, "{} bytes stay charged after the session", port.used);
  return output;
}

// A client's message of NUL-terminated strings, followed by `rest`.
inline std::string message(char type, std::initializer_list<std::string_view> strings = {},
                           std::string_view rest = "") {
  std::string bytes;
  {
    pgwire::MessageWriter writer(bytes, type);
    for (const std::string_view text : strings) writer.string(text);
    writer.bytes(rest);
  }
  return bytes;
}
inline std::string query(std::string_view sql) { return message('Q', {sql}); }
inline std::string parse(std::string_view name, std::string_view sql) {
  return message('P', {name, sql}, std::string(2, '\0'));
}
inline std::string bind_portal(std::string_view portal, std::string_view statement) {
  return message('B', {portal, statement}, std::string(6, '\0'));
}
inline std::string execute(std::string_view portal, char rows = 0) {
  return message('E', {portal}, std::string(3, '\0') + rows);
}

}  // namespace strom::pg::scripted
