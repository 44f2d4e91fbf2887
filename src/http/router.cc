#include "http/router.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/display_text.h"
#include "base/options_value.h"

namespace strom::http {

namespace {

bool segment_matches(const std::string& pattern, const std::string& segment) {
  return pattern.starts_with('{') ? !segment.empty() : pattern == segment;
}

// Other APIs spell it `dry_run` or `dryRun`, and whoever sends those expects no change either.
bool asks_for_dry_run(const Request& request) {
  return std::ranges::any_of(request.query, [](const auto& parameter) {
    const std::string name = to_lower(parameter.first);
    return (name == "dry-run" || name == "dry_run" || name == "dryrun") && parameter.second != "false";
  });
}

std::string path_text(const Request& request) { return fmt::format("/{}", fmt::join(request.segments, "/")); }

// Version 1 accepts parameters that it does not know, so a misspelled filter would go unnoticed.
void warn_of_unread_parameters(const Request& request, Response& response) {
  if (response.status >= 400 || request.segments.front() != "api") return;
  std::vector<std::string> warnings;
  for (size_t i = 0; i < std::min<size_t>(request.query.size(), 64); ++i) {
    if (((request.read_parameters >> i) & 1) == 0 && request.query[i].first != "dry-run")
      warnings.push_back(fmt::format("ignored parameter '{}'", excerpt(request.query[i].first)));
  }
  add_warning_headers(response, warnings);
}

}  // namespace

void Router::add(std::string method, std::string_view pattern, Access access, Handler handler) {
  Request parsed;
  parsed.set_target(pattern);
  routes_.push_back({std::move(method), std::move(parsed.segments), access, std::move(handler)});
}

void Router::add_upload(std::string_view pattern, Handler handler, DryRun dry_run) {
  add("POST", pattern, Access::kApi, std::move(handler));
  routes_.back().upload = true;
  routes_.back().dry_run = dry_run;
}

bool Router::is_upload(const Request& request) const {
  const auto found = std::ranges::find_if(routes_, [&](const Route& route) {
    return route.method == request.method &&
           std::ranges::equal(route.segments, request.segments, segment_matches);
  });
  return found != routes_.end() && found->upload;
}

Response Router::restated(const Request& request, Response refusal) const {
  const bool below_root = !request.segments.empty() && request.segments.front() == restated_root_;
  if (restated_root_.empty() || below_root) return restate_(std::move(refusal));
  return refusal;
}

async::Task<Response> Router::dispatch(Request request, async::StopSource& stop) const {
  const std::string method = request.method == "HEAD" ? "GET" : request.method;
  std::vector<std::string> allowed;
  for (const Route& route : routes_) {
    if (!std::ranges::equal(route.segments, request.segments, segment_matches)) continue;
    if (route.method != method) {
      allowed.push_back(route.method == "GET" ? "GET, HEAD" : route.method);
      continue;
    }
    if (auto refusal = co_await guard_(request, route.access))
      co_return restated(request, *std::move(refusal));
    if (route.dry_run == DryRun::kRefused && asks_for_dry_run(request)) {
      co_return restated(
          request, error_response(400, fmt::format("dry-run is not supported by {} {}; nothing was changed",
                                                   request.method, path_text(request))));
    }
    for (size_t i = 0; i < route.segments.size(); ++i) {
      const std::string& name = route.segments[i];
      if (name.starts_with('{'))
        request.path_parameters[name.substr(1, name.size() - 2)] = request.segments[i];
    }
    Response response = co_await route.handler(request, stop);
    if (!route.upload) warn_of_unread_parameters(request, response);
    co_return response;
  }
  const std::string path = path_text(request);
  if (allowed.empty())
    co_return restated(request, error_response(404, fmt::format("path {} not found", path)));
  const std::string methods = fmt::format("{}", fmt::join(allowed, ", "));
  Response response = error_response(
      405, fmt::format("method {} is not allowed for {}; valid methods: {}", request.method, path, methods));
  response.headers.emplace_back("Allow", methods);
  co_return restated(request, std::move(response));
}

}  // namespace strom::http
