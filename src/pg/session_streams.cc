// The part of Session that runs COPY and cursors, which wrap the portal of a query.
#include "base/display_text.h"
#include "pg/session.h"
#include "pgwire/numbers.h"
#include "pgwire/sqlstate.h"

namespace strom::pg {

using async::Task;

namespace {

// The worker has written the row as text, before the client chose the formats.
Failure write_in_formats(std::string& out, std::string_view row, const std::vector<pgwire::Field>& fields,
                         std::span<const int16_t> formats, const pgwire::ValueStyle& style) {
  std::string values;
  row.remove_prefix(2);
  for (size_t i = 0; i < fields.size(); ++i) {
    const std::string_view before = row;
    const std::optional<std::string_view> text = take_row_value(row);
    if (!text || !pgwire::is_binary(formats, i)) {
      values += before.substr(0, before.size() - row.size());
      continue;
    }
    if (pgwire::is_text(fields[i].type) || fields[i].type == pgwire::oid::kJson ||
        fields[i].type == pgwire::oid::kJsonb) {
      const std::string_view version = fields[i].type == pgwire::oid::kJsonb ? "\1" : "";
      pgwire::append_be(values, static_cast<uint32_t>(version.size() + text->size()));
      values.append(version).append(*text);
      continue;
    }
    if (pgwire::element_of(fields[i].type) != 0 &&
        pgwire::most_array_elements(*text, false) > pgwire::kMaxListenerElements)
      return diagnostic(sqlstate::kLimitExceeded,
                        "a binary FETCH returns arrays of up to {} elements; fetch text, or use SELECT",
                        pgwire::kMaxListenerElements);
    const Result<format::Value> value = pgwire::decode(*text, fields[i].type, false, style);
    if (!value.ok()) return pgwire::diagnostic_of(value.error());
    pgwire::write_column(values, *value, fields[i].type, true, style);
  }
  pgwire::MessageWriter(out, 'D').int16(static_cast<int16_t>(fields.size())).bytes(values);
  return std::nullopt;
}

}  // namespace

Task<Failure> Session::run_copy(Portal& portal, const CopyOptions& options, const QueryCall& call) {
  portal.result_formats.assign(1, options.format == CopyOptions::Format::kBinary ? 1 : 0);
  if (Failure failure = co_await start(portal, call)) co_return failure;
  CopyWriter writer(options);
  if (Failure failure = writer.begin(stream_.out(), *portal.fields)) co_return failure;
  const RowWriter add = [&](std::string_view rows) -> Failure {
    writer.add(stream_.out(), rows);
    return std::nullopt;
  };
  size_t sent = 0;
  if (Failure failure = co_await pass_rows(portal, SIZE_MAX, add, call, sent)) co_return failure;
  writer.end(stream_.out());
  pgwire::write_command_complete(stream_.out(), fmt::format("COPY {}", sent));
  co_return std::nullopt;
}

// The query starts now, so that the cursor does not see later writes.
Task<Failure> Session::run_declare(Portal& portal, const CursorOptions& options, const QueryCall& call) {
  const std::string& name = portal.statement->command.name;
  portal.started = true;
  if (!options.with_hold && !transaction_.in_block() && !more_statements_) {
    co_return diagnostic(sqlstate::kNoTransaction,
                         "DECLARE CURSOR can only be used in transaction blocks, unless it has WITH HOLD");
  }
  if (Failure failure = portals_.admit(name)) co_return failure;
  const auto cursor = std::make_shared<Portal>(portal.statement, memory_);
  cursor->cursor = Cursor{options, transaction_.next_serial(), call.settings->style().extra_float_digits < 1};
  cursor->values = std::move(portal.values);
  cursor->value_formats = std::move(portal.value_formats);
  if (Failure failure = co_await start(*cursor, call)) co_return failure;
  portals_.add(name, cursor);
  if (Failure failure = portals_.park(*cursor)) co_return failure;
  pgwire::write_command_complete(stream_.out(), "DECLARE CURSOR");
  co_return std::nullopt;
}

Task<Failure> Session::run_fetch(Portal& portal, size_t max_rows, bool with_fields, const QueryCall& call) {
  const Command& command = portal.statement->command;
  const bool moves = command.kind == Command::Kind::kMove;
  std::shared_ptr<Portal> cursor;
  if (Failure failure = portals_.find_cursor(command.name, cursor)) co_return failure;
  if (!cursor->cursor)
    co_return diagnostic(sqlstate::kNotSupported, "{} needs a cursor from DECLARE", command.tag);
  if (with_fields && cursor->cursor->options.is_binary) portal.result_formats = {1};
  if (Failure failure = portal.accept_fields(cursor->fields)) co_return failure;
  if (with_fields && !moves)
    pgwire::write_row_description(stream_.out(), *portal.fields, portal.result_formats);
  const RowWriter discard = [](std::string_view) { return Failure(); };
  RowWriter write;
  if (moves) {
    write = discard;
  } else if (std::ranges::count(portal.result_formats, 1) > 0) {
    if (cursor->cursor->rounds_floats)
      co_return diagnostic(sqlstate::kNotSupported,
                           "a binary FETCH needs a cursor that was declared with extra_float_digits above 0");
    write = [&](std::string_view rows) {
      Failure failure;
      while (!rows.empty() && !failure)
        failure = write_in_formats(stream_.out(), take_row(rows), *portal.fields, portal.result_formats,
                                   call.settings->style());
      return failure;
    };
  }
  Cursor& state = *cursor->cursor;
  const bool resumes = std::exchange(portal.started, true);
  if (resumes && portal.fetch_serial != 0 && portal.fetch_serial != state.reserved_for)
    co_return diagnostic(sqlstate::kWrongState,
                         "another FETCH has moved the cursor past the rest of this one");
  const size_t left = !resumes ? command.count : portal.fetch_serial != 0 ? state.reserved_rows : 0;
  const size_t wanted = max_rows == 0 || moves ? left : std::min(left, max_rows);
  size_t skipped = 0;
  size_t sent = 0;
  Failure failure;
  if (!resumes) failure = co_await pass_rows(*cursor, state.reserved_rows, discard, call, skipped);
  if (!failure) failure = co_await pass_rows(*cursor, wanted, write, call, sent);
  if (!failure) failure = co_await suspend(*cursor, call);
  if (failure) {
    cursor->fail(failure);
    co_return failure;
  }
  const bool is_suspended = sent == wanted && wanted < left;
  if (left > 0) {
    state.reserved_rows = is_suspended ? left - sent : 0;
    state.reserved_for = portal.fetch_serial = is_suspended ? transaction_.next_serial() : 0;
  }
  if (is_suspended) {
    pgwire::write_signal(stream_.out(), pgwire::Signal::kPortalSuspended);
  } else {
    pgwire::write_command_complete(stream_.out(), fmt::format("{} {}", command.tag, sent));
  }
  co_return std::nullopt;
}

}  // namespace strom::pg
