#include "rpc/metrics.h"

#include <array>

namespace strom::rpc {
namespace {

// Fluss names six kinds of requests; the last group has all others.
constexpr std::array kGroupNames = {"produceLog",       "putKv",        "lookup",   "fetchLogClient",
                                    "fetchLogFollower", "prefixLookup", "metadata", "other"};

size_t group_of(int16_t api_key, bool from_follower) {
  switch (static_cast<ApiKey>(api_key)) {
    case ApiKey::kProduceLog:
      return 0;
    case ApiKey::kPutKv:
    case ApiKey::kPutIf:
      return 1;
    case ApiKey::kLookup:
      return 2;
    case ApiKey::kFetchLog:
      return from_follower ? 4 : 3;
    case ApiKey::kPrefixLookup:
      return 5;
    case ApiKey::kGetMetadata:
      return 6;
    default:
      return 7;
  }
}

}  // namespace

RequestMetrics::RequestMetrics(const MetricScope& scope)
    : requests(scope.rate("requestsPerSecond", "Number of requests received.")),
      errors(scope.rate("errorsPerSecond", "Number of requests that returned a request-level error.")),
      bytes(scope.distribution("requestBytes", "Size of the request body, in bytes.")),
      queue_ms(scope.distribution(
          "requestQueueTimeMs", "Time that a request waits for memory before it is read, in milliseconds.")),
      process_ms(
          scope.distribution("requestProcessTimeMs",
                             "Time from the start of request processing to the response, in milliseconds.")),
      total_ms(scope.distribution("totalTimeMs",
                                  "Time from the arrival of a request to its response, in milliseconds.")) {}

RpcMetrics::RpcMetrics() : groups_(kGroupNames.size()) {}

RpcMetrics::RpcMetrics(const MetricScope& server) {
  MetricScope network = server.child("network");
  connections = network.gauge("connections", "Number of open connections from clients and servers.");
  moves =
      network.counter("connectionMoves", "Number of connections moved to the shard that owns their buckets.");
  requests_in_progress = network.gauge("requestsInProgress", "Number of in-flight requests.");
  bytes_in = network.rate("bytesInPerSecond", "Bytes received in request frames.");
  bytes_out = network.rate("bytesOutPerSecond", "Bytes sent in response frames.");
  for (const char* name : kGroupNames) groups_.emplace_back(server.child("request", {{"request", name}}));
}

const RequestMetrics& RpcMetrics::of(int16_t api_key, bool from_follower) const {
  return groups_[group_of(api_key, from_follower)];
}

}  // namespace strom::rpc
