#include "server/core/scanners.h"

#include <algorithm>
#include <charconv>

#include "base/logging.h"

namespace strom::server {

using async::Task;

namespace {

constexpr size_t kShardDigits = 4;
constexpr size_t kIdDigits = 32;  // as many as the ids of Fluss have

}  // namespace

void Scanners::configure(const ScannerLimits& limits, std::shared_ptr<ScannerCount> count) {
  limits_ = limits;
  count_ = std::move(count);
}

std::string Scanners::new_id() {
  return fmt::format("{:04x}{:012x}{:016x}", shard_, runtime_.random() >> 16, runtime_.random());
}

std::optional<size_t> Scanners::shard_of(std::string_view scanner) {
  size_t shard = 0;
  const char* end = scanner.data() + kShardDigits;
  if (scanner.size() != kIdDigits || std::from_chars(scanner.data(), end, shard, 16).ptr != end) {
    return std::nullopt;
  }
  return shard;
}

Status Scanners::take_place(const model::TableBucket& bucket) const {
  const auto in_bucket = static_cast<size_t>(std::ranges::count_if(
      sessions_, [&bucket](const auto& session) { return session.second->bucket == bucket; }));
  if (in_bucket >= limits_.per_bucket) {
    return make_error(ErrorCode::kTooManyScanners,
                      "bucket {} has reached the limit of {} open scanners (kv.scanner.max-per-bucket); "
                      "close one or retry later",
                      bucket, in_bucket);
  }
  if (count_->open.fetch_add(1) >= limits_.per_server) {
    count_->open.fetch_sub(1);
    return make_error(ErrorCode::kTooManyScanners,
                      "the server has reached the limit of {} open scanners (kv.scanner.max-per-server); "
                      "close one or retry later",
                      limits_.per_server);
  }
  count_->shown.add(1);
  return {};
}

Task<Result<ScannerPage>> Scanners::open(model::TableBucket bucket, std::shared_ptr<kv::Scan> scan,
                                         std::optional<int64_t> limit, size_t max_bytes) {
  if (Status place = take_place(bucket); !place.ok()) {
    co_await scan->end();
    co_return place.error();
  }
  std::string id = new_id();
  const bool limited = limit && *limit > 0;
  auto session = std::make_shared<Session>(
      Session{bucket, scan, limited ? *limit : std::numeric_limits<int64_t>::max()});
  sessions_.emplace(id, session);
  scan->when_ending([this, id] {
    if (take_out(id) != nullptr) remember_expired(id);
  });
  co_return co_await read(std::move(id), std::move(session), max_bytes);
}

std::optional<model::TableId> Scanners::table_of(std::string_view scanner) const {
  const auto found = sessions_.find(scanner);
  return found == sessions_.end() ? std::nullopt : std::optional(found->second->bucket.table);
}

Task<Result<ScannerPage>> Scanners::next(std::string scanner, int32_t call, size_t max_bytes) {
  auto found = sessions_.find(scanner);
  if (found == sessions_.end()) co_return unknown(scanner);
  auto session = found->second;
  if (session->reading) {
    co_return make_error(ErrorCode::kInvalidScanRequest,
                         "call {} of scanner {} arrived before call {} completed", call, scanner,
                         session->next_call);
  }
  if (call != session->next_call) {
    co_await close(scanner);
    co_return make_error(ErrorCode::kInvalidScanRequest,
                         "expected call {} of scanner {}, found {}; begin a new scan", session->next_call,
                         scanner, call);
  }
  co_return co_await read(std::move(scanner), std::move(session), max_bytes);
}

Task<Result<ScannerPage>> Scanners::read(std::string scanner, std::shared_ptr<Session> session,
                                         size_t max_bytes) {
  session->reading = true;
  auto page = co_await session->scan->next(
      {.bytes = std::min(max_bytes, limits_.page_bytes), .rows = session->rows_left});
  session->reading = false;
  session->last_use = now();
  if (page.ok()) {
    ++session->next_call;
    session->rows_left -= page->row_count;
    page->more = page->more && session->rows_left > 0;
  }
  if (!page.ok() || !page->more) co_await close(scanner);
  if (!page.ok()) co_return std::move(page).error();
  if (page->row_count == 0) scanner.clear();
  co_return ScannerPage{std::move(scanner), std::move(*page), session->scan->mark().applied};
}

Task<void> Scanners::close(std::string scanner) {
  if (auto session = take_out(scanner)) co_await session->scan->end();
}

Task<void> Scanners::expire() {
  const async::Instant time = now();
  std::erase_if(expired_, [&](const auto& entry) { return time - entry.second > 2 * limits_.ttl; });
  // Others come and go while one ends.
  auto find_silent = [&] {
    return std::ranges::find_if(sessions_, [&](const auto& entry) {
      return !entry.second->reading && time - entry.second->last_use > limits_.ttl;
    });
  };
  for (auto found = find_silent(); found != sessions_.end(); found = find_silent()) {
    const std::string id = found->first;
    auto session = take_out(id);
    log_info("server", "closed idle scanner id={} bucket={}", id, session->bucket);
    remember_expired(id);
    co_await session->scan->end();
  }
}

std::shared_ptr<Scanners::Session> Scanners::take_out(std::string_view scanner) {
  auto found = sessions_.find(scanner);
  if (found == sessions_.end()) return nullptr;
  auto session = std::move(found->second);
  sessions_.erase(found);
  count_->open.fetch_sub(1);
  count_->shown.add(-1);
  return session;
}

void Scanners::remember_expired(const std::string& scanner) { expired_.emplace(scanner, now()); }

Error Scanners::unknown(const std::string& scanner) const {
  if (expired_.contains(scanner)) {
    return make_error(ErrorCode::kScannerExpired,
                      "scanner {} expired: it was idle for longer than kv.scanner.ttl, or its bucket moved; "
                      "begin a new scan",
                      scanner);
  }
  return make_error(ErrorCode::kUnknownScannerId,
                    "scanner {} not found; it may have been closed, or the server was restarted", scanner);
}

}  // namespace strom::server
