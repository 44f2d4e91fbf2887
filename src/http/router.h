// Router: from a request's method and path to the coroutine that handles it. Lives on: the HTTP loop. Routes
// are added before the first request.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "async/stop.h"
#include "async/task.h"
#include "http/message.h"

namespace strom::http {

// Both arguments outlive the task. `stop` fires when the response is no longer needed.
using Handler = std::function<async::Task<Response>(const Request& request, async::StopSource& stop)>;

// Which checks of gate.h apply to a route. kCatalog also accepts a bearer token, and the handler of kLogin
// checks the login itself.
enum class Access { kOpen, kMetrics, kPage, kApi, kCatalog, kLogin };

// Whether a route's handler applies the parameter `dry-run`. If not, the router refuses a request that has
// it.
enum class DryRun { kRefused, kSupported };

// Returns the response to a request that must not reach its handler.
using Guard = std::function<async::Task<std::optional<Response>>(Request& request, Access access)>;

class Router {
 public:
  explicit Router(Guard guard) : guard_(std::move(guard)) {}

  // `pattern` is a path in which a segment `{name}` matches any non-empty segment. GET includes HEAD.
  void add(std::string method, std::string_view pattern, Access access, Handler handler);

  // Adds a POST route of the API whose handler reads a body of any size from Request::upload.
  void add_upload(std::string_view pattern, Handler handler, DryRun dry_run = DryRun::kRefused);
  bool is_upload(const Request& request) const;

  // Passes the error responses of the router and its guard through `restate`, for clients that expect another
  // body. With `root`, this applies only to paths that start with that segment.
  void restate_refusals(Response (*restate)(Response), std::string root = {}) {
    restate_ = restate;
    restated_root_ = std::move(root);
  }

  // 404 for an unknown path, 405 for another method, 400 for a dry run that the route does not support.
  async::Task<Response> dispatch(Request request, async::StopSource& stop) const;

 private:
  struct Route {
    std::string method;
    std::vector<std::string> segments;
    Access access;
    Handler handler;
    bool upload = false;
    DryRun dry_run = DryRun::kRefused;
  };

  Response restated(const Request& request, Response refusal) const;

  Guard guard_;
  Response (*restate_)(Response) = [](Response refusal) { return refusal; };
  std::string restated_root_;
  std::vector<Route> routes_;
};

}  // namespace strom::http
