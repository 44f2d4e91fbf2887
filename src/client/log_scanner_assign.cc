// How a LogScanner assigns its buckets to fetches and downloads. A round visits only the buckets that are in
// no fetch, so its cost does not grow with the quiet ones.
#include <algorithm>
#include <utility>

#include "client/log_scanner.h"
#include "client/log_scanner_source.h"

namespace strom::client {

using async::Deadline;
using async::Instant;
using async::Task;

namespace {

// Requests that may be open to one server: while one waits for new records, others fetch.
constexpr size_t kFetchesPerServer = 4;
constexpr size_t kMaxOpenDownloads = 4;

}  // namespace

Task<void> LogScanner::run() {
  while (!scope_.stopping() && !failed_) {
    woken_ = false;
    const Instant wake = start_fetches();
    if (!woken_) co_await work_.wait(Deadline{wake, &scope_.stop_source()});
  }
}

// Returns when there may be work without a call of wake().
Instant LogScanner::start_fetches() {
  if (ready_bytes_ >= static_cast<size_t>(options_.request_bytes)) return Instant::never();  // until poll()
  for (const auto& one : fetches_) {
    if (!one->running && one->placements != placements_) release_moved(*one);
  }
  const Instant now = connection_.loop().now();
  Instant wake = Instant::never();
  std::erase_if(unassigned_, [&](Bucket* bucket) { return assign(*bucket, now, wake); });
  for (const auto& one : fetches_) {
    // A request without buckets closes the session.
    if (one->running || (one->buckets.empty() && !one->requester.is_open())) continue;
    one->running = true;
    scope_.spawn(fetch(one.get()));
  }
  return wake;
}

// Returns true if the bucket has joined a fetch or has ended. Otherwise it may advance `wake`.
bool LogScanner::assign(Bucket& bucket, Instant now, Instant& wake) {
  if (bucket.fetching) return false;
  if (bucket.done()) return true;
  if (bucket.retry_at > now) {
    wake = std::min(wake, bucket.retry_at);
  } else if (bucket.download) {
    if (open_downloads_ >= kMaxOpenDownloads) return false;
    ++open_downloads_;
    bucket.fetching = true;
    scope_.spawn(download(&bucket));
  } else if (const auto leader = leader_of(bucket)) {
    Fetch* idle = idle_fetch(*leader);
    if (idle == nullptr) return false;
    bucket.fetching = true;
    idle->buckets.emplace(bucket.key, &bucket);
    want(*idle, bucket);
    return true;
  } else if (!std::exchange(bucket.source.locating, true)) {
    scope_.spawn(locate(&bucket.source));
  }
  return false;
}

LogScanner::Fetch* LogScanner::idle_fetch(model::ServerId leader) {
  size_t running = 0;
  for (const auto& one : fetches_) {
    if (one->leader != leader) continue;
    if (!one->running) return one.get();
    ++running;
  }
  if (running >= kFetchesPerServer) return nullptr;
  // Other scanners share the connection, and so the space of session IDs.
  const auto session = static_cast<int64_t>((connection_.random() >> 1) | 1);
  fetches_.push_back(std::make_unique<Fetch>(
      Fetch{.leader = leader, .requester = rpc::FetchRequester(session), .placements = placements_}));
  return fetches_.back().get();
}

void LogScanner::want(Fetch& fetch, const Bucket& bucket) const {
  fetch.requester.want(table_.table_id, {.partition = bucket.key.partition,
                                         .bucket = bucket.key.bucket,
                                         .fetch_offset = bucket.next,
                                         .max_fetch_bytes = options_.bucket_bytes,
                                         .routing_bucket_count = bucket.source.bucket_count});
}

void LogScanner::release(Fetch& fetch, Bucket& bucket) {
  fetch.buckets.erase(bucket.key);
  fetch.requester.drop(bucket.key);
  bucket.fetching = bucket.awaited = false;
  unassigned_.push_back(&bucket);
}

// A server that is cut off from the coordinator does not know that it has lost a bucket.
void LogScanner::release_moved(Fetch& fetch) {
  fetch.placements = placements_;
  for (auto next = fetch.buckets.begin(); next != fetch.buckets.end();) {
    Bucket& bucket = *(next++)->second;
    if (bucket.done() || (bucket.source.placement && leader_of(bucket) != fetch.leader))
      release(fetch, bucket);
  }
}

std::optional<model::ServerId> LogScanner::leader_of(const Bucket& bucket) {
  return bucket.source.placement ? bucket.source.placement->leader(bucket.key.bucket) : std::nullopt;
}

Task<void> LogScanner::locate(Source* source) {
  connection_.metadata().forget(source->path);
  auto placement = co_await connection_.metadata().placement(source->path, table_.table_id,
                                                             connection_.attempt(scope_.until_stopped()));
  if (placement.ok() && (*placement)->partition != source->buckets.front()->key.partition) {
    placement = make_error(ErrorCode::kPartitionNotExists, "{} was dropped and recreated", source->path);
  }
  source->placement = placement.ok() ? *placement : nullptr;
  // Old partitions go while a log is followed.
  source->gone = options_.follow && placement.code() == ErrorCode::kPartitionNotExists;
  const Error missing = placement.ok()
                            ? make_error(ErrorCode::kLeaderNotAvailable, "the bucket has no leader")
                            : placement.error();
  for (auto& bucket : source->buckets) {
    if (source->gone) bucket->end = bucket->next;
    if (!bucket->fetching && !bucket->done() && !leader_of(*bucket)) retry(*bucket, missing, false);
  }
  source->locating = false;
  ++placements_;
  wake();
}

}  // namespace strom::client
