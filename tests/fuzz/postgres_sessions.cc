#include "tests/fuzz/postgres_sessions.h"

#include "pg/session_testing.h"

namespace strom::fuzz {

namespace {

void check_postgres_login(std::string_view body) {
  (void)pgwire::decode_sasl_initial(body);
  (void)pgwire::decode_row_description(body);
  (void)pgwire::decode_parameter_description(body);
  (void)pgwire::decode_diagnostic(body);
  const Result<pgwire::Startup> startup = pgwire::decode_startup(body);
  if (!startup.ok()) return;
  pg::Settings settings(std::make_shared<const pg::SessionFacts>());
  const std::vector<pg::NamedValue> parameters(startup->parameters.begin(), startup->parameters.end());
  if (!settings.set_from_startup(parameters))
    STROM_CHECK(settings.bytes() <= pg::Settings::kMaxBytes, "settings of {} bytes", settings.bytes());
}

void check_postgres_session(std::string_view input, size_t piece) {
  const std::string output = pg::scripted::respond(input, piece);
  for (std::string_view rest = output; !rest.empty();) {
    const std::optional<size_t> size = pgwire::message_size(rest).value();
    STROM_CHECK(size && *size <= rest.size(), "the output ends inside a message");
    const std::string_view body = rest.substr(pgwire::kHeaderBytes, *size - pgwire::kHeaderBytes);
    if (rest.front() == 'E')
      STROM_CHECK(pgwire::decode_diagnostic(body).value().sqlstate.size() == 5, "an error has no SQLSTATE");
    if (rest.front() == 'T') STROM_CHECK(pgwire::decode_row_description(body).ok(), "invalid RowDescription");
    rest.remove_prefix(*size);
  }
}

}  // namespace

// The second kind keeps the framing right, so that mutations reach the parsers of statements.
void postgres_sessions(ByteView input) {
  Choices choices(input);
  const size_t kind = choices.below(3);
  const size_t piece = 1 + choices.byte();
  const std::string_view text = as_text(choices.rest());
  if (kind == 0) check_postgres_session(text, piece);
  if (kind == 1) check_postgres_session(pg::scripted::query(text), piece);
  if (kind == 2) check_postgres_login(text);
}

std::vector<Buffer> postgres_session_seeds() {
  using namespace pg::scripted;
  using namespace std::string_view_literals;
  return {
      seed({0, 3}, pg::scripted::query("BEGIN") + parse("a", "SELECT ##! FROM t") + message('D', {"Sa"}) +
                       bind_portal("p", "a") + message('D', {"Pp"}) + execute("p", 1) + message('S') +
                       execute("p") + message('C', {"Sa"}) + message('H') + message('S') + message('X')),
      seed({0, 200}, parse("", "SELECT set_config('a.b', $1, $2)") +
                         message('B', {"", ""}, "\0\1\0\1\0\2\0\0\0\1x\0\0\0\1\1\0\1\0\1"sv) + execute("") +
                         message('S')),
      seed({1, 5},
           "BEGIN ISOLATION LEVEL REPEATABLE READ; DECLARE c BINARY CURSOR WITH HOLD FOR SELECT ### FROM t; "
           "FETCH FORWARD 1 FROM c; COMMIT; MOVE c; FETCH ALL c; LOCK t IN ACCESS SHARE MODE"),
      seed({1, 5},
           "COPY (SELECT ## FROM t) TO STDOUT (FORMAT csv, HEADER, NULL '1', FORCE_QUOTE (n)); COPY a.\"#\" "
           "(n) TO "
           "STDOUT WITH DELIMITER AS '|' BINARY"),
      seed({1, 9},
           "START TRANSACTION ISOLATION LEVEL READ COMMITTED, READ ONLY; SAVEPOINT a; SET LOCAL search_path "
           "TO 'A', b; SET TIME ZONE INTERVAL '-08:00' HOUR TO MINUTE; ROLLBACK TO a; COMMIT AND CHAIN"),
      seed({1, 9},
           "SET statement_timeout = '1.5s'; SET DateStyle = ISO, DMY; SET application_name = E'a\\\\b'; "
           "SHOW ALL; RESET ALL; SELECT version(), current_setting('jit', true) AS j, 1; DISCARD ALL"),
      seed({1, 9},
           "PREPARE q(int, text[]) AS SELECT $1, # FROM t; EXECUTE q(-1, NULL); DEALLOCATE q; COPY t"),
      seed({2, 0}, "\0\3\0\0options\0-c search_path=\"a\"\"b\",c --lock-timeout=1min\0TimeZone\0UTC\0\0"sv)};
}

}  // namespace strom::fuzz
