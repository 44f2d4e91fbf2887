// Transport: signs and sends one HTTP request, without retries or timeouts. Implementations: the AWS Common
// Runtime (aws_transport.h) and SimulatedStore. Any thread; callbacks run on any thread, perhaps at once.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "objectstore/address.h"

namespace strom::objectstore {

// An OAuth 2.0 token has only `session_token`.
struct Credentials {
  std::string access_key;
  std::string secret_key;
  std::string session_token;
  std::optional<int64_t> expires_ms;  // since the epoch
};

// Names are in lower case.
using Headers = std::map<std::string, std::string>;

struct Request {
  std::string service = "s3";  // for every object store, and "sts" for every token service
  Endpoint endpoint;
  std::string method;
  std::string target;  // path and query, percent-encoded
  Headers headers;
  Slice body;
  std::optional<Credentials> credentials;  // for Signature Version 4, which is left out without them
  // It is small, and two attempts at once do no harm. That rules out conditional writes and overwrites.
  bool may_hedge = false;
  // Idle connections may share the fault of a slow one. At most kMaxHedges such requests run at once.
  bool new_connection = false;
  // Part of a file transfer or of read-ahead. Such requests have connections and threads of their own.
  bool background = false;
  // It aborts an upload, and is therefore sent also after a shutdown or while the store looks unavailable.
  bool is_cleanup = false;
  // A transport may write the body of a response with status 206 here, until it is done or cancelled.
  SharedBuffer into = {};
  bool is_listing = false;
  std::string region = {};  // of the signature; by default the one that the transport was made for
  // These enclose `body`, which therefore need not be copied.
  std::string body_prefix = {};
  std::string body_suffix = {};
  // Client calls it before each attempt, for a signature that has a time or a nonce.
  std::function<void(Request&)> sign = nullptr;

  size_t body_size() const { return body_prefix.size() + body.size() + body_suffix.size(); }
};

inline constexpr size_t kMaxHedges = 4;

struct Response {
  int status = 0;
  Headers headers;
  Buffer body;
  size_t bytes_in_place = 0;  // of a body that is in Request::into instead

  bool succeeded() const { return status / 100 == 2; }
  // Empty if there is none.
  std::string header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? std::string() : found->second;
  }
};

// A larger Response::body is an error.
inline constexpr size_t kMaxResponseBytes = size_t{16} << 20;

class Transport {
 public:
  template <class T>
  using Done = std::function<void(Result<T>)>;
  using Cancel = std::function<void()>;

  virtual ~Transport() = default;
  // Calls `done` at most once; an error means that no complete response arrived.
  virtual Cancel send(Request request, Done<Response> done) = 0;
  // Asks the standard AWS credential chain. May block.
  virtual void find_credentials(Done<Credentials> done) = 0;
};

}  // namespace strom::objectstore
