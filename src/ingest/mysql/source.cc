#include "ingest/mysql/source.h"

#include <random>

#include "ingest/mysql/binlog_decoder.h"
#include "ingest/mysql/prerequisites.h"
#include "ingest/mysql/table_copy.h"

namespace strom::ingest::mysql {
namespace {

// A lock request that waits holds up the table's writers, so it is not repeated at once.
constexpr std::chrono::seconds kLockRetryDelay{4};
// This bounds a call that reads only the changes of other tables.
constexpr size_t kMaxEventsPerCall = 20'000;
// Operators give their servers small IDs.
constexpr uint32_t kReplicaIdBase = 1U << 31;

class MySqlSource final : public Source {
 public:
  MySqlSource(Settings settings, Connection connection)
      : settings_(std::move(settings)), connection_(std::move(connection)) {}

  Status load() { return catalog_.load(); }

  Result<SourceFindings> check() override {
    const auto tables = STROM_TRY(describe());
    return SourceFindings{STROM_TRY(prerequisites_.server_problems(tables)), prerequisites_.warnings()};
  }

  Result<std::vector<SourceTable>> describe() override {
    STROM_TRY(prerequisites_.load());
    const auto found = STROM_TRY(catalog_.selected_tables());
    std::vector<SourceTable> tables;
    tables.reserve(found.size());
    for (const CatalogTable& table : found) {
      tables.push_back(STROM_TRY(inspect(table)));
      unlisted_.erase(table.name);
    }
    return tables;
  }

  Result<std::vector<Doubt>> verify(const SourceTable& table, const std::string& earlier_marker) override {
    STROM_TRY(expect_logged(table.name));
    const auto columns = STROM_TRY(catalog_.columns(table.name));
    STROM_TRY(verify_shapes(columns, earlier_marker));
    return std::vector<Doubt>();
  }

  Status check_resumable(const std::string& state) override {
    return History(connection_, settings_).resume(state);
  }

  Status create() override { return history_.create(); }
  Status resume(const std::string& state) override { return history_.resume(state); }
  std::string state() const override { return history_.state(); }

  // A transaction is in the binlog before its rows are visible. The lock waits for those that are in between.
  Result<std::optional<TableStart>> start_table(const SourceTable& table) override {
    STROM_TRY(expect_logged(table.name));
    std::optional<TableStart> start;
    if (now() < next_lock_attempt_[table.name]) return start;
    const Status locked = connection_.with_read_lock(table.name, [&]() -> Status {
      without_cascades_.erase(table.name);
      const CatalogTable present = STROM_TRY(catalog_.table(table.name));
      SourceTable described = STROM_TRY(inspect(present));
      if (!described.problem.empty()) return Error{kTableBroken, described.problem};
      const LogPosition position = STROM_TRY(history_.read_end());
      if (offset_of(position) != UINT32_MAX) start = TableStart{std::move(described), position};
      return {};
    });
    if (locked.code() == ErrorCode::kRequestTimeOut) {
      next_lock_attempt_[table.name] = now() + kLockRetryDelay;
    } else if (!locked.ok()) {
      return with_grant_advice(locked.error(), table.name);
    }
    return start;
  }

  Result<CopyPage> copy_page(const SourceTable& table, const std::vector<std::string>& after,
                             size_t max_bytes) override {
    auto page = read_copy_page(connection_, catalog_, table, after, max_bytes);
    if (!page.ok()) return with_grant_advice(page.error(), table.name);
    STROM_TRY(history_.read_end());  // A rollback to before this page must be noticed.
    return page;
  }

  Status start_stream(LogPosition from) override {
    decoder_.reset();
    stream_.reset();
    const LogPosition start = STROM_TRY(history_.first_retained(from));
    stream_ = STROM_TRY(history_.open_stream(start, kReplicaIdBase | std::random_device()()));
    decoder_.emplace(settings_.dialect, catalog_, start);
    last_event_ = now();
    first_events_.clear();
    if (start != from) {
      // By its position, this stops only the tables that are so far behind.
      first_events_.push_back({.kind = SourceEvent::Kind::kBreak,
                               .position = start - 1,
                               .reason = fmt::format("the source has purged the files before {}, which the "
                                                     "table needs; raise binlog_expire_logs_seconds",
                                                     history_.file_name(start))});
    }
    first_events_.push_back({.kind = SourceEvent::Kind::kBoundary, .position = start});
    return {};
  }

  Result<std::vector<SourceEvent>> next_events(Millis wait, size_t max_bytes) override {
    STROM_CHECK(decoder_.has_value(), "the stream was not started");
    if (!first_events_.empty()) return std::exchange(first_events_, {});
    const Millis deadline = now() + wait;
    for (size_t count = 0; count < kMaxEventsPerCall && decoder_->output_bytes() <= max_bytes; ++count) {
      if (decoder_->has_more()) {
        STROM_TRY(decoder_->decode_more());
        continue;
      }
      // The binlog has only whole transactions, so the rest of one is on its way.
      const Millis timeout = decoder_->output_bytes() > 0 ? Millis(0) : std::max(Millis(0), deadline - now());
      if (!decoder_->in_transaction() && !stream_->wait_readable(timeout)) {
        if (now() - last_event_ < kReadTimeout) break;
        return make_error(ErrorCode::kNetwork, "the binlog stream timed out after {} s",
                          kReadTimeout.count());
      }
      const ByteView event = STROM_TRY(stream_->read_event());
      last_event_ = now();
      STROM_TRY(decoder_->decode(event));
    }
    STROM_TRY(history_.advance(decoder_->boundary()));
    auto events = decoder_->take_output();
    const SourceTable* last = nullptr;
    for (const SourceEvent& event : events) {
      if (event.table && std::exchange(last, event.table.get()) != event.table.get())
        unlisted_.insert(last->name);
    }
    return events;
  }

  Result<LogPosition> current_position() override { return history_.read_end(); }
  Result<LogRetention> retention() override {
    LogRetention retention{.warnings = prerequisites_.warnings()};
    for (const SourceName& name : std::exchange(unlisted_, {})) {
      const Status readable = connection_.with_fixed_definition(name, [] { return Status(); });
      if (readable.code() != ErrorCode::kAuthorization) continue;
      unlisted_.insert(name);
      retention.warnings.push_back(
          {.code = "hidden_table",
           .message = fmt::format("table {} is selected, but not ingested", name.to_string()),
           .remedy = with_grant_advice(readable.error(), name).message,
           .urgent = true});
      break;
    }
    return retention;
  }
  std::string position_text(LogPosition position) const override {
    return fmt::format("{}:{}", history_.file_name(position), offset_of(position));
  }

  // The server stores nothing for a replica.
  Status confirm(LogPosition /*position*/) override { return {}; }
  Status clean_up() override { return {}; }

 private:
  static Millis now() { return Millis(SystemClock().monotonic_ns() / 1'000'000); }

  Result<SourceTable> inspect(const CatalogTable& found) {
    SourceTable table = found.to_source();
    // After a problem a table can resume, but changes that were not logged need a resync. verify() demands
    // it.
    if (!prerequisites_.logging_problem(table.name.schema).empty()) table.marker = "not logged";
    if (table.problem.empty() && !without_cascades_.contains(table.name)) {
      auto cascade = prerequisites_.cascade_problem(table.name);
      if (cascade.code() == kTableBroken || cascade.code() == ErrorCode::kAuthorization)
        cascade = with_grant_advice(cascade.error(), table.name).message;
      table.problem = STROM_TRY(std::move(cascade));
      if (table.problem.empty()) without_cascades_.insert(table.name);
    }
    if (!table.problem.empty())
      table.problem = fmt::format("table {}: {}", table.name.to_string(), table.problem);
    return table;
  }

  Status expect_logged(const SourceName& name) const {
    std::string problem = prerequisites_.logging_problem(name.schema);
    return problem.empty() ? Status() : Error{kTableBroken, std::move(problem)};
  }

  Error with_grant_advice(const Error& error, const SourceName& name) const {
    if (error.code != ErrorCode::kAuthorization) return error;
    return {kTableBroken,
            prerequisites_.missing_grant("SELECT, LOCK TABLES", quote_name(name.schema) + ".*")};
  }

  Settings settings_;
  Connection connection_;
  ServerCatalog catalog_{connection_, settings_};
  Prerequisites prerequisites_{connection_, settings_};
  History history_{connection_, settings_};
  std::set<SourceName> without_cascades_;  // The stream shows a foreign key that is added later.
  std::map<SourceName, Millis> next_lock_attempt_;

  std::optional<Connection> stream_;
  std::optional<BinlogDecoder> decoder_;
  Millis last_event_{0};
  std::vector<SourceEvent> first_events_;
  std::set<SourceName> unlisted_;  // selected tables that the binlog has, until the catalog shows them
};

}  // namespace

Result<std::unique_ptr<Source>> open_source(const SourceOptions& options) {
  Settings settings = STROM_TRY(Settings::parse(options));
  Connection connection = STROM_TRY(Connection::open(settings));
  settings.dialect.mariadb = connection.is_mariadb();
  if (const uint64_t version = connection.version();
      version < (connection.is_mariadb() ? 10'05'09 : 8'00'18)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the source has version {}.{}.{}; expected at least MySQL 8.0.18 or MariaDB 10.5.9",
                      version / 10'000, version / 100 % 100, version % 100);
  }
  auto source = std::make_unique<MySqlSource>(std::move(settings), std::move(connection));
  STROM_TRY(source->load());
  return std::unique_ptr<Source>(std::move(source));
}

}  // namespace strom::ingest::mysql
