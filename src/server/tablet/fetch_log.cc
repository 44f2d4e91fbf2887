// FETCH_LOG: whole batches of many buckets in one answer, or a wait until there are some. With a filter each
// look goes on where the one before ended, and the answer tells the client how far that was. A follower gets
// all that its leader has, and says by its offsets what it has itself.
#include "rpc/messages/fetch_log.h"

#include <algorithm>
#include <map>

#include "async/join.h"
#include "rpc/typed.h"
#include "server/handlers.h"
#include "server/tablet/client_errors.h"
#include "server/tablet/fetch_reader.h"
#include "server/tablet/fetch_turns.h"

namespace strom::server {

using async::Task;
using rpc::FetchLogRequest;
using rpc::FetchLogResponse;

namespace {

constexpr async::Duration kDefaultWait = std::chrono::milliseconds(100);

Task<bool> wait_on(TabletShard& shard, replica::FetchWaitId id, std::vector<replica::FetchPosition> positions,
                   async::Instant until) {
  co_return co_await shard.waits.wait(id, std::move(positions), until);
}

}  // namespace

// The fetches of one shard's connections.
class FetchLogHandler {
 public:
  explicit FetchLogHandler(Services& services)
      : services_(services),
        filters_(services),
        reader_(services),
        next_wait_(uint64_t{services.shard()} << 48) {}

  Task<Result<FetchLogResponse>> fetch(rpc::RequestContext context, FetchLogRequest request) {
    // The Rust and Python clients drop the session token, so their downloads from S3 would never succeed.
    if (context.connection->client_software == "fluss-rust" &&
        services_.facts().remote_data_dir.starts_with("s3"))
      request.read_through = true;
    const std::vector<FetchFilters::Filter> filters = STROM_CO_TRY(co_await filters_.of(request));
    const async::Instant until = wait_until(context, request);
    // More than fits is never there.
    const int32_t at_most = std::max(1, request.max_bytes);
    const size_t min_bytes = static_cast<size_t>(std::clamp(request.min_bytes.value_or(0), 0, at_most));
    const size_t first = turns_.next(context.connection->id, request);
    bool last_look = false;
    while (true) {
      auto answers = STROM_CO_TRY(co_await reader_.read(context, request, filters, first));
      size_t bytes = 0;
      bool can_wait = request.min_bytes.has_value() && answers.size() == bucket_count(request);
      bool can_grow = false;  // some bucket was read to its end
      bool unread = false;
      for (const FetchPartAnswer& part : answers) {
        bytes += part.bytes();
        can_wait = can_wait && part.can_wait && !part.answer_full;
        can_grow = can_grow || (!part.answer.error && !part.held_back);
        unread = unread || part.unread;
        if (part.part.filter && !part.answer.error) bucket_of(request, part.part).fetch_offset = part.next;
      }
      const bool late = last_look || services_.loop().now() >= until || context.deadline.stopped();
      if (bytes >= min_bytes || !can_wait || !can_grow || late) {
        STROM_CO_TRY(co_await reader_.add_last_batches(context, answers, static_cast<size_t>(at_most)));
        if (request.follower == model::kNoServer) count_traffic(answers);
        co_return assemble(request, std::move(answers));
      }
      if (unread) continue;
      context.memory->release();
      for (FetchPartAnswer& part : answers) part.answer.records.reset();
      // A wait that ends early without news is on a shard that stops: another one would end at once, too.
      last_look = !co_await wait_for_data(context, answers, until);
    }
  }

 private:
  // Counted here, because a long poll may read the same records several times.
  void count_traffic(const FetchPartAnswers& answers) const {
    for (const FetchPartAnswer& part : answers) {
      if (part.bytes() == 0) continue;
      replica::Traffic& traffic = *services_.tablet().replicas.traffic().of(part.part.key.table);
      traffic.bytes_out += static_cast<int64_t>(part.bytes());
      traffic.rows_out += part.rows;
    }
  }

  async::Instant wait_until(const rpc::RequestContext& context, const FetchLogRequest& request) const {
    if (!request.min_bytes) return services_.loop().now();
    const async::Duration wait = request.max_wait ? async::Duration(*request.max_wait) : kDefaultWait;
    return std::min(services_.loop().now() + std::max(wait, async::Duration(0)), context.deadline.at);
  }

  Task<bool> wait_on_shard(size_t shard, replica::FetchWaitId id,
                           std::vector<replica::FetchPosition> positions, async::Instant until,
                           async::WaitList& ended) {
    bool news = co_await services_.tablet(
        shard,
        [id, positions = std::move(positions), until](TabletShard& tablet) mutable {
          return wait_on(tablet, id, std::move(positions), until);
        },
        false);
    ended.notify_all();
    co_return news;
  }

  // Waits on every shard that has one of the buckets, until the first has news. False: none had.
  Task<bool> wait_for_data(const rpc::RequestContext& context, const FetchPartAnswers& answers,
                           async::Instant until) {
    std::map<size_t, std::vector<replica::FetchPosition>> shards;
    for (const FetchPartAnswer& part : answers) {
      if (part.answer.error) continue;
      // With data at hand that is less than asked for, only more data counts.
      const model::Offset seen = std::max(part.next, part.answer.high_watermark.value_or(part.next));
      replica::FetchPosition position{part.part.key, seen};
      if (part.part.follower) position.known_watermark = part.answer.high_watermark;
      shards[services_.owner(part.part.key)].push_back(position);
    }
    const replica::FetchWaitId id = ++next_wait_;
    async::WaitList ended(services_.loop());
    std::vector<size_t> waiting;
    std::vector<async::Started<bool>> started;
    for (auto& [shard, positions] : shards) {
      waiting.push_back(shard);
      started.push_back(
          async::start(services_.loop(), wait_on_shard(shard, id, std::move(positions), until, ended)));
    }
    auto none_done = [&] {
      return std::ranges::none_of(started, [](const auto& one) { return one.done(); });
    };
    while (none_done()) {
      if (co_await ended.wait(context.deadline) != async::WaitResult::kReady) break;
    }
    for (size_t i = 0; i < started.size(); ++i) {
      if (!started[i].done()) co_await cancel(waiting[i], id);
    }
    bool news = false;
    for (auto& one : started) {
      if (co_await one.join()) news = true;
    }
    co_return news;
  }

  Task<void> cancel(size_t shard, replica::FetchWaitId id) {
    co_await services_.tablet(
        shard,
        [id](TabletShard& tablet) {
          tablet.waits.cancel(id);
          return true;
        },
        false);
  }

  static FetchLogRequest::Bucket& bucket_of(FetchLogRequest& request, const FetchPart& part) {
    return request.tables[part.table].buckets[part.bucket];
  }

  static size_t bucket_count(const FetchLogRequest& request) {
    size_t count = 0;
    for (const auto& table : request.tables) count += table.buckets.size();
    return count;
  }

  static FetchLogResponse assemble(const FetchLogRequest& request, FetchPartAnswers answers) {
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

  static void adapt_errors(FetchLogResponse& response) {
    for (auto& table : response.tables) {
      for (auto& bucket : table.buckets) {
        if (bucket.error) bucket.error = error_for_scanner(*std::move(bucket.error));
      }
    }
  }

  Services& services_;
  FetchFilters filters_;
  FetchReader reader_;
  replica::FetchWaitId next_wait_;
  FetchTurns turns_;
};

void serve_fetch_log(rpc::Dispatcher& dispatcher, Services& services) {
  auto handler = std::make_shared<FetchLogHandler>(services);
  rpc::serve_as<FetchLogRequest, FetchLogResponse>(
      dispatcher, rpc::ApiKey::kFetchLog, [handler](rpc::RequestContext context, FetchLogRequest request) {
        return handler->fetch(std::move(context), std::move(request));
      });
}

}  // namespace strom::server
