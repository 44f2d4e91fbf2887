// FETCH_LOG: whole batches of many buckets in one answer, or a wait until there are some. With a filter each
// look goes on where the one before ended, and the answer tells the client how far that was. A follower gets
// all that its leader has, and says by its offsets what it has itself. A request in a fetch session is read
// by session_reader.h.
#include "rpc/messages/fetch_log.h"

#include <algorithm>

#include "base/object_stores.h"
#include "rpc/typed.h"
#include "server/access/client_tokens.h"
#include "server/core/client_errors.h"
#include "server/core/costs.h"
#include "server/core/handlers.h"
#include "server/tablet/fetch_reader.h"
#include "server/tablet/fetch_tally.h"
#include "server/tablet/fetch_turns.h"
#include "server/tablet/session_reader.h"

namespace strom::server {

using async::Task;
using rpc::FetchLogRequest;
using rpc::FetchLogResponse;

namespace {

constexpr async::Duration kDefaultWait = std::chrono::milliseconds(100);

bool has_downloads(const FetchPartAnswers& answers) {
  return std::ranges::any_of(answers,
                             [](const FetchPartAnswer& part) { return part.answer.remote.has_value(); });
}

}  // namespace

// The fetches of one shard's connections.
class FetchLogHandler {
 public:
  explicit FetchLogHandler(Services& services)
      : services_(services), filters_(services), layouts_(services), reader_(services), sessions_(services) {}

  Task<Result<FetchLogResponse>> fetch(rpc::RequestContext context, FetchLogRequest request) {
    // The Rust and Python clients drop the session token, so their downloads from a store would fail.
    if (context.connection->client_software == "fluss-rust" &&
        is_object_uri(services_.facts().remote_data_dir))
      request.read_through = true;
    if (auto session = FetchSession::join(services_, context, request))
      return fetch_in_session(std::move(context), std::move(request), std::move(session));
    // A response that does not confirm the session makes the reader send a full request.
    if (request.session.is_incremental) return async::ready<Result<FetchLogResponse>>(FetchLogResponse());
    return fetch_all(std::move(context), std::move(request));
  }

 private:
  Task<Result<FetchLogResponse>> fetch_in_session(rpc::RequestContext context, FetchLogRequest request,
                                                  std::shared_ptr<FetchSession> session) {
    if (layouts_.is_due(context, request)) {
      const Status verified = co_await layouts_.verify(context, request);
      if (!verified.ok()) {
        session->close();
        co_return verified.error();
      }
    }
    const SessionReader::Terms terms{.min_bytes = min_bytes_of(request),
                                     .until = wait_until(context, request)};
    FetchPartAnswers answers = STROM_CO_TRY(co_await sessions_.read(context, *session, request, terms));
    if (request.follower == model::kNoServer) finish_for_client(answers);
    count_rack_traffic(request.follower, answers);
    FetchLogResponse response;
    for (FetchPartAnswer& part : answers) {
      if (response.tables.empty() || response.tables.back().table != part.part.key.table)
        response.tables.push_back({.table = part.part.key.table});
      response.tables.back().buckets.push_back(std::move(part.answer));
    }
    if (request.follower == model::kNoServer) adapt_errors(response);
    if (!session->is_closed()) response.session_epoch = request.session.epoch;
    co_return response;
  }

  Task<Result<FetchLogResponse>> fetch_all(rpc::RequestContext context, FetchLogRequest request) {
    if (layouts_.is_due(context, request)) STROM_CO_TRY(co_await layouts_.verify(context, request));
    const std::vector<FetchFilters::Filter> filters = STROM_CO_TRY(co_await filters_.of(request));
    const async::Instant until = wait_until(context, request);
    const int32_t at_most = std::max(1, request.max_bytes);
    const size_t min_bytes = min_bytes_of(request);
    const size_t first = turns_.next(context.connection->id, request);
    FetchTally tally;
    bool last_look = false;
    while (true) {
      // The last look asks every shard, so a response that is short of min_bytes is never out of date.
      last_look = last_look || min_bytes == 0 || services_.loop().now() >= until;
      if (last_look) tally = {};
      auto answers = STROM_CO_TRY(
          co_await reader_.read(context, request, filters, first, !last_look, nullptr, {}, &tally));
      if (!request.read_through && request.follower == model::kNoServer && has_downloads(answers) &&
          !co_await token_covers_remote_logs(services_, context.connection->session)) {
        request.read_through = true;
        context.memory->release();
        continue;
      }
      size_t bytes = 0;
      bool can_wait = request.min_bytes.has_value() && answers.size() == bucket_count(request);
      bool can_grow = false;  // some bucket was read to its end
      bool unread = false;
      for (const FetchPartAnswer& part : answers) {
        bytes += part.available();
        can_wait = can_wait && part.can_wait && !part.answer_full;
        can_grow = can_grow || (!part.answer.error && !part.held_back);
        unread = unread || part.unread;
        if (part.part.filter && !part.part.count_from && !part.answer.error)
          bucket_of(request, part.part).fetch_offset = part.next;
      }
      const bool late = last_look || context.deadline.stopped();
      if (bytes >= min_bytes || !can_wait || !can_grow || late) {
        last_look = true;
        if (tally.is_counting()) continue;
        STROM_CO_TRY(co_await reader_.add_last_batches(context, answers, static_cast<size_t>(at_most)));
        if (request.follower == model::kNoServer) finish_for_client(answers);
        count_rack_traffic(request.follower, answers);
        co_return assemble(request, std::move(answers));
      }
      for (FetchPartAnswer& part : answers) tally.add(part);
      if (unread) continue;
      context.memory->release();
      last_look = !co_await wait_for_data(context, answers, until);
    }
  }

  // More than fits is never there.
  static size_t min_bytes_of(const FetchLogRequest& request) {
    return static_cast<size_t>(std::clamp(request.min_bytes.value_or(0), 0, std::max(1, request.max_bytes)));
  }

  // Traffic is counted here, because a long poll may read the same records twice.
  void finish_for_client(FetchPartAnswers& answers) const {
    for (FetchPartAnswer& part : answers) {
      if (part.bytes() == 0) continue;
      // An empty batch does not move the Rust client's batch scanner, which would never pass an aborted run.
      const MetadataCache::Table* table = services_.metadata().find(part.part.key.table);
      if (table != nullptr && table->info->is_topic()) part.answer.filtered_end_offset = part.read_end;
      replica::Traffic& traffic = *services_.tablet().replicas.traffic().of(part.part.key.table);
      traffic.bytes_out += static_cast<int64_t>(part.bytes());
      traffic.rows_out += part.rows;
    }
  }

  void count_rack_traffic(model::ServerId follower, const FetchPartAnswers& answers) {
    size_t bytes = 0;
    for (const FetchPartAnswer& part : answers) bytes += part.bytes();
    if (follower == model::kNoServer) {
      racks_.sent_to_client("", bytes);
    } else {
      racks_.sent_to_follower(follower, bytes);
    }
  }

  async::Instant wait_until(const rpc::RequestContext& context, const FetchLogRequest& request) const {
    if (!request.min_bytes) return services_.loop().now();
    const async::Duration wait = request.max_wait ? async::Duration(*request.max_wait) : kDefaultWait;
    return std::min(services_.loop().now() + std::max(wait, async::Duration(0)), context.deadline.at);
  }

  // False: the time is up, or the server stops.
  Task<bool> wait_for_data(const rpc::RequestContext& context, const FetchPartAnswers& answers,
                           async::Instant until) {
    std::vector<replica::FetchPosition> positions;
    positions.reserve(answers.size());
    for (const FetchPartAnswer& part : answers) {
      if (part.answer.error) continue;
      // With data at hand that is less than asked for, only more data counts.
      const model::Offset seen = std::max(part.next, part.high_watermark);
      positions.push_back(
          {part.part.key, seen, part.part.follower ? part.answer.high_watermark : std::nullopt});
    }
    return services_.tablet().waits.wait(std::move(positions), {until, context.deadline.stop});
  }

  static FetchLogRequest::Bucket& bucket_of(FetchLogRequest& request, const FetchPart& part) {
    return request.tables[part.table].buckets[part.bucket];
  }

  static size_t bucket_count(const FetchLogRequest& request) {
    size_t count = 0;
    for (const auto& table : request.tables) count += table.buckets.size();
    return count;
  }

  FetchLogResponse assemble(const FetchLogRequest& request, FetchPartAnswers answers) const {
    FetchLogResponse response;
    for (const auto& table : request.tables) {
      response.tables.push_back({table.table, std::vector<FetchLogResponse::Bucket>(table.buckets.size())});
    }
    const bool all_answered = answers.size() == bucket_count(request);
    for (size_t t = 0; !all_answered && t < request.tables.size(); ++t) {
      for (size_t b = 0; b < request.tables[t].buckets.size(); ++b) {
        const auto& asked = request.tables[t].buckets[b];
        response.tables[t].buckets[b] = {
            .partition = asked.partition, .bucket = asked.bucket, .error = Services::stopping()};
      }
    }
    for (FetchPartAnswer& part : answers)
      response.tables[part.part.table].buckets[part.part.bucket] = std::move(part.answer);
    if (request.follower == model::kNoServer) adapt_errors(response);
    return response;
  }

  void adapt_errors(FetchLogResponse& response) const {
    for (auto& table : response.tables) {
      for (auto& bucket : table.buckets) {
        if (!bucket.error) continue;
        bucket.error =
            error_for_scanner(services_.metadata().with_table_name(*std::move(bucket.error), table.table));
      }
    }
  }

  Services& services_;
  FetchFilters filters_;
  LayoutVerifier layouts_;
  FetchReader reader_;
  SessionReader sessions_;
  FetchTurns turns_;
  RackTraffic racks_{services_};
};

void serve_fetch_log(rpc::Dispatcher& dispatcher, Services& services) {
  auto handler = std::make_shared<FetchLogHandler>(services);
  rpc::serve_as<FetchLogRequest, FetchLogResponse>(
      dispatcher, rpc::ApiKey::kFetchLog, [handler](rpc::RequestContext context, FetchLogRequest request) {
        return handler->fetch(std::move(context), std::move(request));
      });
}

}  // namespace strom::server
