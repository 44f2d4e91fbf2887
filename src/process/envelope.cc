#include "process/envelope.h"

#include <cstdio>
#include <iostream>

#include "json/object.h"

namespace strom::process {

Message respond(std::string_view request, const Responder& responder) {
  Result<Message> members = Message();
  try {
    members = responder(json::parse_or_null(request));
  } catch (const Message::exception& malformed) {
    members = make_error(ErrorCode::kInvalidConfig, "malformed request: {}", malformed.what());
  }
  // Older servers take any response with a message for a failure.
  Message response = members.ok() ? std::move(*members) : Message{{"message", members.error().message}};
  response["error_code"] = static_cast<int32_t>(members.code());
  return response;
}

std::string receive_line() {
  std::string line;
  std::getline(std::cin, line);
  return line;
}

bool send_response(const Message& response) {
  const std::string line = json::print(response) + '\n';
  return std::fwrite(line.data(), 1, line.size(), stdout) == line.size() && std::fflush(stdout) == 0;
}

int serve_call(const Responder& responder) {
  return send_response(respond(receive_line(), responder)) ? 0 : 1;
}

Status response_status(const Message& response) {
  const Message& code = json::member(response, "error_code");
  // Older children send no code for lookups and bucket rows.
  if (code.is_number_integer() ? code.get<int32_t>() == 0 : !response.contains("message")) return {};
  return Error{code.is_number_integer() ? ErrorCode(code.get<int32_t>()) : ErrorCode::kUnknownServerError,
               json::text_member(response, "message")};
}

}  // namespace strom::process
