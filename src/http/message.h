// HTTP requests and responses as values. Any thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace strom::auth {
struct Session;
}  // namespace strom::auth

namespace strom::http {

class Upload;

using Fields = std::vector<std::pair<std::string, std::string>>;

struct Request {
  std::string method;
  std::vector<std::string> segments;  // of the path, percent-decoded: "/a/b" is {"a", "b"}, "/" is {""}
  Fields query;                       // percent-decoded, in order
  Fields headers;                     // names in lower case
  std::string body;
  bool keep_alive = false;
  std::map<std::string, std::string> path_parameters;  // set by the router
  std::string peer;                                    // the client's address, set by the server
  std::shared_ptr<const auth::Session> user;           // set by the gate; null where no login is needed
  Upload* upload = nullptr;                            // It takes the place of `body` in an upload route.

  // Sets `segments` and `query`. A target that does not start with a slash has no segments.
  void set_target(std::string_view target);
  // The first one of that name.
  std::optional<std::string_view> header(std::string_view lower_case_name) const;
  std::optional<std::string_view> parameter(std::string_view name) const;

  friend bool operator==(const Request&, const Request&) = default;
};

// Returns the request's Content-Type in lower case and without parameters, or an empty string.
std::string media_type(const Request& request);

struct Response {
  int status = 200;
  std::string content_type = "application/json";
  std::string body;
  Fields headers;  // must not hold text from the request
};

// The body is {"error": {"status": ..., "message": ...}}.
Response error_response(int status, std::string_view message);
// Returns the message that error_response() was given.
std::string error_message(const Response& response);

// The status line and the headers, including Content-Length and the security headers of every response.
std::string response_head(const Response& response, bool keep_alive);

}  // namespace strom::http
