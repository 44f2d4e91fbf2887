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

class Download;
class Upload;

using Fields = std::vector<std::pair<std::string, std::string>>;

// The last login that was accepted on a connection. The gate does not check the same header again until the
// users change.
struct KnownLogin {
  std::string authorization;
  uint64_t generation = 0;
  std::shared_ptr<const auth::Session> user;
};

struct Request {
  std::string method;
  std::vector<std::string> segments;  // of the path, percent-decoded: "/a/b" is {"a", "b"}, "/" is {""}
  Fields query;                       // percent-decoded, in order
  Fields headers;                     // names in lower case
  std::string body;
  bool keep_alive = false;
  bool takes_chunks = true;                            // It is false for HTTP/1.0.
  std::map<std::string, std::string> path_parameters;  // set by the router
  std::string peer;                                    // the client's address, set by the server
  std::shared_ptr<const auth::Session> user;           // set by the gate; null where no login is needed
  Upload* upload = nullptr;                            // It takes the place of `body` in an upload route.
  Download* download = nullptr;                        // The server sets it for every POST.
  KnownLogin* known_login = nullptr;                   // It belongs to the connection.
  mutable uint64_t read_parameters =
      0;  // parameter() sets a bit for each of the first 64 entries of `query`.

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

// Adds a Strom-Warning header for each text, in printable ASCII with percent-encoding. They take at most
// about 3 KB, which proxies accept; the last one counts those that are left out.
void add_warning_headers(Response& response, const std::vector<std::string>& warnings);

enum class Framing : uint8_t { kLength, kChunked };

// The status line and the headers, including the framing and the security headers of every response.
std::string response_head(const Response& response, bool keep_alive, Framing framing = Framing::kLength);

}  // namespace strom::http
