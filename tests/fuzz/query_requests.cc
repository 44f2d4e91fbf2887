#include "tests/fuzz/query_requests.h"

#include "process/envelope.h"
#include "serve/workers/frames.h"
#include "serve/workers/request.h"
#include "sql/flight/messages.h"
#include "sql/query_errors.h"

namespace strom::fuzz {

void query_requests(ByteView input) {
  const std::string_view text = as_text(input);
  if (const auto command = sql::parse_flight_command(text); command.ok()) {
    STROM_CHECK(
        text.contains(command->sql) && text.contains(command->handle) && text.contains(command->table),
        "a field is not part of the command");
    (void)sql::matches_like_pattern(command->table, command->database);
  }
  if (const auto handle = sql::StatementHandle::parse(text); handle.ok()) {
    const std::string encoded = sql::parse_flight_command(sql::encode_ticket(*handle))->handle;
    STROM_CHECK(*sql::StatementHandle::parse(encoded) == *handle, "a ticket has changed its handle");
  }
  (void)process::read_response(text, process::response_status);
  (void)serve::parse_worker_error(text);
  const auto request = serve::WorkerRequest::parse_json(text);
  if (!request.ok()) return;
  const std::string written = request->to_json();
  if (written.size() > serve::kMaxWorkerRequestBytes) return;
  check_same(as_bytes(written), as_bytes(serve::WorkerRequest::parse_json(written)->to_json()),
             "a query request");
}

std::vector<Buffer> query_request_seeds() {
  const auto field = [](char key, const std::string& value) {
    return std::string{key, static_cast<char>(value.size())} + value;
  };
  const auto command = [&](const std::string& name, const std::string& fields) {
    return seed({},
                field(0x0a, "type.googleapis.com/arrow.flight.protocol.sql." + name) + field(0x12, fields));
  };
  const sql::StatementHandle handle{
      .user = "ada", .sql = "SELECT ?", .parameters = "rows", .changed_rows = 3};
  serve::WorkerRequest request{.sql = "SELECT 1", .server = "localhost:9123"};
  request.options.set("s3.region", "north");
  return {command("CommandStatementQuery", field(0x0a, "SELECT 1")),
          command("CommandGetSqlInfo", field(0x0a, "\x01\x02") + "\x08\x03"),
          command("CommandGetTables",
                  field(0x12, "o%\\_") + field(0x1a, "our_") + field(0x22, "TABLE") + "\x28\x01"),
          command("CommandStatementIngest", field(0x0a, "\x08\x01\x10\x02") + field(0x12, "t") + "\xc2" +
                                                field(0x3e, field(0x0a, "key") + field(0x12, "value"))),
          seed({}, handle.encode()),
          seed({}, sql::encode_ticket(handle)),
          seed({}, request.to_json()),
          seed({}, R"({"error_code":7,"message":"gone"})"),
          seed({}, serve::worker_error_json({sql::kQueryInvalid, "no such table"}))};
}

// The frames are a prefix of the input, however it arrives.
void worker_frames(ByteView input) {
  const std::string_view text = as_text(input);
  const auto parsed_in_parts = [text](size_t part_bytes) {
    serve::WorkerFrameParser parser;
    std::string written;
    for (size_t at = 0; at < text.size(); at += part_bytes) {
      parser.feed(text.substr(at, part_bytes));
      for (auto frame = parser.next(); frame.ok() && *frame; frame = parser.next())
        serve::append_worker_frame(written, (*frame)->kind, (*frame)->payload);
    }
    STROM_CHECK(parser.empty() == (written.size() == text.size()), "the parser has lost bytes");
    return written;
  };
  const std::string whole = parsed_in_parts(text.size());
  STROM_CHECK(text.starts_with(whole), "the frames differ from the input");
  STROM_CHECK(whole == parsed_in_parts(1 + text.size() % 7), "the frames depend on how the input arrives");
}

std::vector<Buffer> worker_frame_seeds() {
  using Kind = serve::WorkerFrame::Kind;
  std::string response;
  serve::append_worker_frame(response, Kind::kAccepted, "");
  serve::append_worker_frame(response, Kind::kWarning, "some rows are missing");
  serve::append_worker_frame(response, Kind::kData, std::string(300, 'x'));
  serve::append_worker_frame(response, Kind::kEnd, "SELECT 1");
  return {seed({}, response)};
}

}  // namespace strom::fuzz
