// The JSON lines that a server exchanges with its children, as docs/formats/lake-children.md describes them.
// Parent and child may be of different releases. Any thread.
#pragma once

#include <functional>

#include "json/json.h"

namespace strom::process {

using Message = json::Sorted;
// Returns the members of a successful response, which may be none. It may throw nlohmann's exceptions.
using Responder = std::function<Result<Message>(const Message& request)>;

// Returns the response to a request. A malformed request yields kInvalidConfig.
Message respond(std::string_view request, const Responder& responder);
// These use the child's standard input and output. Sending fails if the parent has closed the pipe.
std::string receive_line();
bool send_response(const Message& response);
// Responds to one request, and returns the child's exit status.
int serve_call(const Responder& responder);

// Returns the error that the child reported, if any.
Status response_status(const Message& response);

// Returns what `read` makes of the first line of a child's output. A missing or mistyped member is an error.
template <class Read>
std::invoke_result_t<Read, Message> read_response(std::string_view output, Read read) {
  try {
    return read(json::parse_or_null(output.substr(0, output.find('\n'))));
  } catch (const Message::exception& malformed) {
    return make_error(ErrorCode::kUnknownServerError, "malformed response of strom-lake: {}",
                      malformed.what());
  }
}

}  // namespace strom::process
