#include "ingest/postgres/session.h"

#include <algorithm>

#include <poll.h>
#include <postgresql/libpq-fe.h>

#include "base/display_text.h"

namespace strom::ingest::postgres {

namespace {

// These take precedence over the settings of the server, the database and the role.
constexpr std::string_view kSessionSettings =
    "-c DateStyle=ISO,YMD -c IntervalStyle=postgres -c TimeZone=UTC -c extra_float_digits=3 "
    "-c bytea_output=hex -c search_path=pg_catalog -c quote_all_identifiers=off -c row_security=off "
    "-c default_transaction_read_only=off -c default_transaction_isolation=read\\ committed "
    "-c synchronous_commit=local -c jit=off -c statement_timeout=120s -c lock_timeout=10s "
    "-c idle_in_transaction_session_timeout=0 -c wal_sender_timeout=60s";
constexpr std::chrono::seconds kResponseTimeout{150};

using QueryResult = std::unique_ptr<PGresult, void (*)(PGresult*)>;

std::string one_line(const char* message) {
  std::string line;
  for (const char c : std::string_view(message != nullptr ? message : "")) {
    if (c != '\n' && c != '\t' && c != ' ') {
      line += c;
    } else if (!line.ends_with(' ')) {
      line += ' ';
    }
  }
  if (line.ends_with(' ')) line.pop_back();
  return excerpt(line, 1000);
}

Result<model::Properties> connection_parameters(const SourceOptions& options) {
  namespace setting = model::pipeline_setting;
  const model::SourceUrl& url = options.url;
  if (url.user.empty() || url.database.empty())
    return make_error(ErrorCode::kInvalidConfig, "expected --from postgres://USER@HOST[:PORT]/DATABASE");
  // Without a path, libpq would use credentials from the home directory of the server's user.
  constexpr std::string_view kNoFile = "/dev/null/none";
  model::Properties parameters{
      {"user", url.user},
      {"dbname", url.database},
      {"password", options.password},
      {"passfile", std::string(kNoFile)},
      {"sslmode", options.pipeline.settings.contains(setting::kCaFile) ? "verify-full" : "prefer"},
      {"sslrootcert", options.pipeline.setting(setting::kCaFile, kNoFile)},
      {"sslcert", options.pipeline.setting(setting::kCertificateFile, kNoFile)},
      {"sslkey", options.pipeline.setting(setting::kKeyFile, kNoFile)},
      {"gssencmode", "disable"},
      {"application_name", options.pipeline.slot_name()},
      {"client_encoding", "UTF8"},
      {"options", std::string(kSessionSettings)},
      {"connect_timeout", "8"},
      {"keepalives_idle", "15"},
      {"keepalives_interval", "5"},
      {"tcp_user_timeout", "60000"},
      {"replication", "false"}};
  for (const auto& [key, value] : url.parameters) {
    if (key == "sslmode" || key == "channel_binding") {
      parameters.set(key, value);
    } else if (key != "publication") {
      return make_error(
          ErrorCode::kInvalidConfig,
          "unknown parameter '{}' in --from; valid values: sslmode, channel_binding, publication",
          excerpt(key));
    }
  }
  if (parameters.find("sslmode")->starts_with("verify") &&
      !options.pipeline.settings.contains(setting::kCaFile))
    return make_error(ErrorCode::kInvalidConfig, "this sslmode needs the server's CA; give it with --{}",
                      setting::kCaFile);
  return parameters;
}

// libpq has no code for a failed connection.
Error connect_error(const std::string& reason, const model::Properties& parameters) {
  std::string remedy;
  if (reason.contains("password")) {
    remedy = "; check the user, and give its password with --password-file";
  } else if (reason.contains("pg_hba.conf")) {
    remedy = fmt::format("; add `host {} {} ADDRESS scram-sha-256` to pg_hba.conf",
                         *parameters.find("dbname"), *parameters.find("user"));
  }
  return make_error(remedy.empty() ? ErrorCode::kNetwork : ErrorCode::kAuthenticate,
                    "failed to connect to PostgreSQL: {}{}", reason, remedy);
}

void append_records(const PGresult* result, std::vector<Record>& records) {
  const auto names = std::make_shared<std::vector<std::string>>();
  for (int column = 0; column < PQnfields(result); ++column) names->emplace_back(PQfname(result, column));
  for (int row = 0; row < PQntuples(result); ++row) {
    std::vector<std::string> values;
    values.reserve(names->size());
    for (int column = 0; column < PQnfields(result); ++column)
      values.emplace_back(PQgetvalue(result, row, column));
    records.emplace_back(names, std::move(values));
  }
}

}  // namespace

std::string quote_name(std::string_view name) {
  std::string quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

std::string quote_text(std::string_view text) {
  std::string quoted = "E'";
  for (const char c : text) quoted.append(c == '\'' || c == '\\' ? 2 : 1, c);
  return quoted + '\'';
}

std::string Record::text(std::string_view column) const {
  const auto found = std::ranges::find(*names_, column);
  return found == names_->end() ? "" : values_[static_cast<size_t>(found - names_->begin())];
}

Session::Session() : connection_(nullptr, PQfinish), message_(nullptr, PQfreemem) {}

Result<Session> Session::open(const SourceOptions& options) {
  model::Properties parameters = STROM_TRY(connection_parameters(options));
  // libpq takes an empty parameter from the environment, whose password is not meant for this server.
  if (options.password.empty() && std::getenv("PGPASSWORD") != nullptr)
    return make_error(
        ErrorCode::kInvalidConfig,
        "pipelines do not use the server's PGPASSWORD; give --password-file, or unset the variable");
  Error failure{ErrorCode::kNetwork, ""};
  for (const auto& host : options.url.hosts) {
    parameters.set("host", host.name);
    parameters.set("port", std::to_string(host.port));
    Result<Session> session = connect(parameters);
    if (session.ok()) return session;
    if (session.code() != ErrorCode::kNetwork) failure.code = session.code();
    failure.message += (failure.message.empty() ? "" : "; ") + session.error().message;
  }
  return failure;
}

Result<Session> Session::open_another(Mode mode) {
  model::Properties parameters = parameters_;
  parameters.set("replication", mode == Mode::kReplication ? "database" : "false");
  Session other = STROM_TRY(connect(std::move(parameters)));
  const Record ours = STROM_TRY(
      query_one("SELECT current_setting('lc_monetary') AS locale, pg_postmaster_start_time() AS started"));
  const Record theirs = STROM_TRY(
      other.query_one(fmt::format("SET lc_monetary = {}; SELECT pg_postmaster_start_time() AS started",
                                  quote_text(ours.text("locale")))));
  if (theirs.text("started") != ours.text("started"))
    return make_error(ErrorCode::kNetwork, "the source's address now leads to another server; reconnecting");
  return other;
}

Result<Session> Session::connect(model::Properties parameters) {
  std::vector<const char*> keys;
  std::vector<const char*> values;
  for (const auto& [key, value] : parameters) {
    keys.push_back(key.c_str());
    values.push_back(value.c_str());
  }
  keys.push_back(nullptr);
  values.push_back(nullptr);
  Session session;
  PGconn* connection = PQconnectdbParams(keys.data(), values.data(), 0);
  session.connection_.reset(connection);
  if (PQstatus(connection) != CONNECTION_OK)
    return connect_error(one_line(PQerrorMessage(connection)), parameters);
  PQsetNoticeProcessor(connection, [](void*, const char*) {}, nullptr);
  // Such a server would end the stream at a value that is not UTF-8, without naming its row.
  if (one_line(PQparameterStatus(connection, "server_encoding")) == "SQL_ASCII")
    STROM_TRY(session.query("SET client_encoding = 'SQL_ASCII'"));
  // A server is a standby for a moment during a switchover, so this error is retried.
  if (STROM_TRY(session.query_one("SELECT pg_is_in_recovery() AS standby")).flag("standby")) {
    return make_error(ErrorCode::kNetwork, "the source is a standby at {}:{}; --from must name the primary",
                      *parameters.find("host"), *parameters.find("port"));
  }
  session.parameters_ = std::move(parameters);
  return session;
}

int Session::major_version() const { return PQserverVersion(connection_.get()) / 10'000; }

Error Session::connection_error() const {
  return make_error(ErrorCode::kNetwork, "the connection to PostgreSQL failed: {}",
                    one_line(PQerrorMessage(connection_.get())));
}

Result<bool> Session::read_input(Millis wait) {
  pollfd socket{PQsocket(connection_.get()), POLLIN, 0};
  if (socket.fd < 0) return connection_error();
  const bool readable = poll(&socket, 1, static_cast<int>(wait.count())) != 0;
  if (readable && PQconsumeInput(connection_.get()) == 0) return connection_error();
  return readable;
}

Status Session::await_input() {
  if (STROM_TRY(read_input(kResponseTimeout))) return {};
  return make_error(ErrorCode::kNetwork, "a query to PostgreSQL timed out after {} s",
                    kResponseTimeout.count());
}

// Returns the size of the message, 0 if none has arrived, and a negative number at the end.
int Session::next_copy_data() {
  char* data = nullptr;
  const int size = PQgetCopyData(connection_.get(), &data, 1);
  message_.reset(data);
  return size;
}

Result<std::span<char>> Session::read_line() {
  while (true) {
    const int size = next_copy_data();
    if (size > 0) return std::span(message_.get(), static_cast<size_t>(size));
    if (size == -1) return std::span<char>();
    if (size < 0) return connection_error();
    STROM_TRY(await_input());
  }
}

Status Session::read_copy(const LineReader& copied) {
  while (true) {
    const std::span<char> line = STROM_TRY(read_line());
    if (line.empty()) return {};
    copied(line);
  }
}

Status Session::start_copy(const std::string& query) {
  STROM_TRY(this->query(fmt::format("COPY ({}) TO STDOUT", query)));
  return {};
}

Result<std::span<char>> Session::next_line() {
  const std::span<char> line = STROM_TRY(read_line());
  if (line.empty()) STROM_TRY(read_results(nullptr));  // An error also ends the lines.
  return line;
}

Result<std::vector<Record>> Session::read_results(const LineReader& copied) {
  std::vector<Record> records;
  std::optional<Error> failure;
  while (true) {
    while (PQisBusy(connection_.get()) != 0) {
      if (const Status read = await_input(); !read.ok()) return failure.value_or(read.error());
    }
    const QueryResult result(PQgetResult(connection_.get()), PQclear);
    const ExecStatusType status = PQresultStatus(result.get());
    if (!result || status == PGRES_COPY_BOTH || status == PGRES_COPY_IN) break;
    if (status == PGRES_COPY_OUT && !copied) break;
    if (status == PGRES_COPY_OUT) STROM_TRY(read_copy(copied));
    if (status == PGRES_TUPLES_OK) append_records(result.get(), records);
    if (status == PGRES_FATAL_ERROR && !failure) {
      state_ = one_line(PQresultErrorField(result.get(), PG_DIAG_SQLSTATE));
      const std::string reason = one_line(PQresultErrorField(result.get(), PG_DIAG_MESSAGE_PRIMARY));
      const ErrorCode code = state_ == "42501" ? ErrorCode::kInvalidConfig : ErrorCode::kNetwork;
      failure = reason.empty() ? connection_error() : make_error(code, "PostgreSQL: {}", reason);
    }
  }
  if (failure) return *failure;
  return records;
}

Result<std::vector<Record>> Session::query(const std::string& sql, const LineReader& copied) {
  state_.clear();
  if (PQsendQuery(connection_.get(), sql.c_str()) == 0) return connection_error();
  return read_results(copied);
}

Result<Record> Session::query_one(const std::string& sql) {
  std::vector<Record> records = STROM_TRY(query(sql));
  if (records.size() == 1) return std::move(records.front());
  return make_error(ErrorCode::kNetwork, "expected one row from PostgreSQL for `{}`, found {}", excerpt(sql),
                    records.size());
}

Result<ByteView> Session::receive(Millis wait) {
  int size = next_copy_data();
  while (size == 0) {
    if (!STROM_TRY(read_input(wait))) return ByteView();
    size = next_copy_data();
  }
  if (size > 0) return as_bytes({message_.get(), static_cast<size_t>(size)});
  STROM_TRY(read_results(nullptr));
  return make_error(ErrorCode::kNetwork, "PostgreSQL ended the replication stream");
}

Status Session::send(ByteView message) {
  const std::string_view bytes = as_text(message);
  if (PQputCopyData(connection_.get(), bytes.data(), static_cast<int>(bytes.size())) != 1 ||
      PQflush(connection_.get()) != 0)
    return connection_error();
  return {};
}

Result<LogPosition> flush_wal(Session& session) {
  // The empty message makes this transaction's commit wait for the flush.
  const Record end = STROM_TRY(session.query_one(R"(
      SELECT CASE WHEN written <= pg_current_wal_flush_lsn() THEN written
                  ELSE pg_logical_emit_message(true, 'strom', '') END - '0/0' AS lsn
      FROM pg_current_wal_insert_lsn() written)"));
  return end.number<LogPosition>("lsn");
}

}  // namespace strom::ingest::postgres
