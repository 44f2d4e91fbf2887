#include "server/tablet/fetch_reader.h"

#include <algorithm>
#include <ranges>

#include "async/join.h"
#include "replica/visible_start.h"
#include "server/core/fetch_session_pool.h"
#include "server/tablet/fetch_quota.h"
#include "server/tablet/fetch_tally.h"
#include "server/tablet/remote_fetch.h"
#include "server/tablet/routing.h"

namespace strom::server {

using async::Task;
using rpc::FetchLogRequest;

// Of one look at all shards. The lead is the one bucket that may exceed the limits of the request.
struct FetchLimits {
  std::shared_ptr<FetchQuota> quota;
  size_t lead = 0;  // its `turn`
  size_t lead_claim = 0;
  size_t lead_largest = 0;                              // of its first batch
  std::optional<replica::FetchWaits::Address> watcher;  // if the fetch may wait
};

namespace {

// So much memory is waited for, unless a batch needs more.
constexpr size_t kLeastAnswer = 16 << 10;
// The first batch may be larger than the limits of the request: so much more is reserved, if it is there.
constexpr size_t kUsualBatch = 4 << 20;
// Of one bucket, whatever the request says, unless a batch is larger: a shard serves nobody else while it
// reads.
constexpr int32_t kMostOfBucket = 4 << 20;

// Other errors end a wait at once; these only mean that the client's metadata is old, or that one of two
// servers has not heard yet who leads (D-26).
bool is_soft(ErrorCode code) {
  return code == ErrorCode::kNotLeaderOrFollower || code == ErrorCode::kUnknownTableOrBucket ||
         code == ErrorCode::kFencedLeaderEpoch;
}

FetchPartAnswer failed(FetchPartAnswer part, Error error) {
  part.can_wait = is_soft(error.code);
  part.answer.error = std::move(error);
  return part;
}

Error nothing_there(const FetchPart& part, const replica::LeaderLog& log) {
  return make_error(ErrorCode::kLogOffsetOutOfRange, "bucket {} has offsets {} to {}; {} is out of range",
                    part.key, log.start, log.end, part.from);
}

// What cannot be measured ends the wait.
void count_copy(log::Log& log, FetchPartAnswer& done) {
  const std::optional<log::BatchExtent> extent =
      log.measure({.from = done.part.position(), .upper_bound = done.next, .max_bytes = SIZE_MAX});
  done.counted = done.part.counted + (extent ? extent->bytes : 0);
  done.answer_full = !extent || extent->next_offset < done.next;
}

Task<FetchPartAnswer> read_copy(std::shared_ptr<replica::Replica> replica, FetchPartAnswer done,
                                size_t budget, size_t largest_first) {
  const FetchPart& part = done.part;
  auto copy = co_await replica->copy({.follower = *part.follower,
                                      .from = part.from,
                                      .max_bytes = part.count_from ? 0 : std::min(part.max_bytes, budget),
                                      .largest_batch = largest_first,
                                      .accepts_file_ranges = part.accepts_file_ranges,
                                      .subscription = part.subscription});
  if (!copy.ok()) co_return failed(std::move(done), std::move(copy).error());
  done.answer.high_watermark = copy->high_watermark;
  done.answer.log_start_offset = copy->leader.start;
  done.answer.leader_start = copy->leader.epoch_start;
  done.answer.leader_end = copy->leader.end;
  done.answer.min_retain_offset = copy->min_retain;
  if (copy->refused) {
    if (!copy->writers.empty()) done.answer.writer_snapshot = Slice::own(std::move(copy->writers));
    const Error error = nothing_there(part, copy->leader);
    co_return failed(std::move(done), error);
  }
  done.can_wait = !copy->is_news;
  done.is_settled = copy->is_settled;
  done.next = done.read_end = copy->leader.end;
  if (part.count_from) count_copy(replica->log(), done);
  done.too_large = copy->too_large;
  done.answer.records = std::move(copy->records);
  done.answer.records->add(std::move(copy->range));
  co_return done;
}

Task<FetchPartAnswer> read_remote_info(replica::Replica& replica, FetchPartAnswer done,
                                       model::SchemaId schema) {
  auto info = co_await remote_fetch_info(replica, done.next, schema);
  if (!info.ok()) co_return failed(std::move(done), std::move(info).error());
  done.answer.high_watermark = replica.readable_end();
  done.answer.log_start_offset = model::Offset(0);
  done.answer.remote = std::move(*info);
  done.can_wait = false;
  co_return done;
}

// `is_rationed`: the bucket got less of the whole answer than its own limit.
void answer_with(FetchPartAnswer& done, replica::FetchAnswer&& read, bool is_rationed) {
  done.answer.high_watermark = done.part.read != nullptr ? read.high_watermark : read.last_stable;
  done.answer.log_start_offset = read.log_start;
  done.too_large = read.too_large;
  done.read_replica = read.read_replica;
  done.rows = read.next - read.first;
  done.counted = done.part.counted + read.measured;
  done.read_end = read.next;
  done.high_watermark = read.high_watermark;
  done.last_stable = read.last_stable;
  done.aborted = std::move(read.aborted);
  const bool more = read.next < read.end;
  done.unread = more && read.records.empty() && read.measured == 0 && read.next > done.next;
  if (!done.unread) (is_rationed ? done.answer_full : done.held_back) = more;
  if (done.part.filter) {
    done.answer.filtered_end_offset = read.next;
    done.last_left_out = read.last_left_out;
    done.next = read.records.empty() ? read.last_left_out.value_or(read.first) : read.first;
  }
  // Present even when empty: Java clients fail on a bucket without records, and lose those of the others.
  done.answer.records = std::move(read.records);
}

// A first batch above the budget is read if it is no larger than `largest_first`.
Task<FetchPartAnswer> read_part(TabletShard& shard, const FetchPart& part, size_t budget,
                                size_t largest_first) {
  FetchPartAnswer done{
      part, {.partition = part.key.partition, .bucket = part.key.bucket}, part.position(), true};
  if (part.count_from) largest_first = 0;
  auto replica = shard.replicas.find(part.key);
  if (!replica.ok()) co_return failed(std::move(done), std::move(replica).error());
  if (part.follower) {
    co_return co_await read_copy(std::move(*replica), std::move(done), budget, largest_first);
  }
  if (part.subscription != nullptr) (*replica)->subscribe(part.subscription);
  if (Status routed = check_routing(shard, **replica, part.routing_bucket_count); !routed.ok())
    co_return failed(std::move(done), std::move(routed).error());
  if (Status current = check_reader_layout(shard.metadata, part.key.table, part.origin); !current.ok())
    co_return failed(std::move(done), std::move(current).error());
  const model::SchemaId schema = part.origin.schema.value_or((*replica)->table().schema_id);
  if (done.next == rpc::kFetchFromEarliest && (*replica)->is_leader()) {
    const auto start = co_await (*replica)->readable_start();
    if (!start.ok()) co_return failed(std::move(done), start.error());
    done.next = *start;
  }
  if (done.next < (*replica)->log().start_offset() && !part.read_through && !shard.read_through &&
      (*replica)->is_leader() && !(*replica)->table().is_topic() &&
      done.next >= replica::visible_start(**replica,
                                          (*replica)->table().options.topic.start_offset(part.key.bucket))) {
    const auto download = co_await clients_download((*replica)->tiers(), done.next, schema);
    if (!download.ok()) co_return failed(std::move(done), download.error());
    if (*download) co_return co_await read_remote_info(**replica, std::move(done), schema);
  }
  replica::FetchSpec spec{.from = done.next,
                          .max_bytes = std::min(part.max_bytes, budget),
                          .at_least_one_batch = largest_first > 0,
                          .largest_batch = largest_first,
                          .projection = part.projection ? *part.projection : std::vector<int32_t>(),
                          .project = part.project,
                          .filter = part.filter,
                          .schema = schema,
                          .accepts_file_ranges = part.accepts_file_ranges,
                          .rack_reader = part.rack_reader,
                          .counts_only = part.count_from.has_value(),
                          .leader_epoch = part.leader_epoch,
                          .reads_kept = part.reads_kept};
  auto reading =
      part.read != nullptr ? part.read(shard, *replica, std::move(spec)) : (*replica)->fetch(std::move(spec));
  auto read = co_await std::move(reading);
  if (!read.ok()) co_return failed(std::move(done), std::move(read).error());
  answer_with(done, *std::move(read), budget < part.max_bytes);
  co_return done;
}

size_t bytes_of(const FetchPartAnswers& parts) {
  size_t bytes = 0;
  for (const FetchPartAnswer& part : parts) bytes += part.bytes();
  return bytes;
}

// The first batch of a shard may exceed its bucket's limit, if the quota has room for it.
Task<FetchPartAnswer> read_within(TabletShard& shard, const FetchPart& part, const FetchLimits& limits,
                                  bool first) {
  const bool leads = part.turn == limits.lead;
  size_t claim = leads ? limits.lead_claim : limits.quota->claim(0, part.max_bytes);
  const size_t largest = leads ? limits.lead_largest : first ? std::max<size_t>(claim, 1) : 0;
  FetchPartAnswer done = co_await read_part(shard, part, claim, largest);
  if (const size_t size = done.too_large; size > claim && !leads) {
    if (limits.quota->claim(size - claim, size - claim) > 0) {
      const bool can_wait = done.can_wait;  // a follower is told of a new high watermark only once
      claim = size;
      done = co_await read_part(shard, part, size, size);
      done.can_wait = done.can_wait && can_wait;
    }
  }
  limits.quota->settle(claim, done.bytes());
  co_return done;
}

Task<FetchPartAnswers> read_parts(TabletShard& shard, std::vector<FetchPart> parts, FetchLimits limits) {
  FetchPartAnswers answers;
  answers.reserve(parts.size());
  bool first = true;
  for (const FetchPart& part : parts) {
    answers.push_back(co_await read_within(shard, part, limits, first));
    first = first && answers.back().bytes() == 0 && answers.back().too_large == 0;
  }
  if (!limits.watcher) co_return answers;
  // Only now, so that the messages reach the connection's shard together with the result.
  for (const FetchPartAnswer& done : answers) {
    using Reader = replica::Replica::Reader;
    if (const auto replica = shard.replicas.find(done.part.key); replica.ok())
      limits.watcher->watch(**replica, done.part.follower ? Reader::kFollower : Reader::kClient,
                            done.part.rack_reader != nullptr && !done.answer.error);
  }
  co_return answers;
}

// What read_part() returns at the high watermark.
FetchPartAnswer idle_answer(const FetchPart& part) {
  const model::Offset end = part.position();
  FetchPartAnswer done{part, {.partition = part.key.partition, .bucket = part.key.bucket}, end, true};
  done.answer.high_watermark = done.high_watermark = done.last_stable = done.read_end = end;
  done.counted = part.counted;
  if (part.read == nullptr) done.answer.log_start_offset = model::Offset(0);
  if (part.filter) done.answer.filtered_end_offset = end;
  done.answer.records.emplace();
  return done;
}

// The parts in the order in which they are looked at, from the `first` on.
std::vector<FetchPart> parts_in_turn(const rpc::RequestContext& context, const FetchLogRequest& request,
                                     const std::vector<FetchFilters::Filter>& filters, size_t first) {
  std::vector<FetchPart> parts;
  for (size_t t = 0; t < request.tables.size(); ++t) {
    const auto& table = request.tables[t];
    std::shared_ptr<const std::vector<int32_t>> projection;
    if (!table.projected_fields.empty())
      projection = std::make_shared<const std::vector<int32_t>>(table.projected_fields);
    for (size_t b = 0; b < table.buckets.size(); ++b) {
      const auto& bucket = table.buckets[b];
      parts.push_back({t,
                       b,
                       {table.table, bucket.partition, bucket.bucket},
                       bucket.fetch_offset,
                       static_cast<size_t>(std::clamp(bucket.max_fetch_bytes, 0, kMostOfBucket)),
                       table.projection_enabled,
                       projection,
                       filters[t]});
      parts.back().accepts_file_ranges = context.accepts_file_ranges;
      parts.back().read_through = request.read_through;
      parts.back().reads_kept = request.reads_kept;
      parts.back().routing_bucket_count = bucket.routing_bucket_count;
      parts.back().leader_epoch = bucket.leader_epoch;
      parts.back().origin = {context.connection->opened, table.reader_schema};
      if (request.follower != model::kNoServer) {
        parts.back().follower = {request.follower, request.follower_incarnation, bucket.leader_epoch};
      }
    }
  }
  std::ranges::rotate(parts, parts.begin() + static_cast<ptrdiff_t>(first));
  for (size_t turn = 0; turn < parts.size(); ++turn) parts[turn].turn = turn;
  return parts;
}

// A bucket whose turn it is gets its batch, and so does one when there is nothing else to answer with.
const FetchPartAnswer* short_of_memory(const FetchPartAnswers& answers) {
  if (answers.empty()) return nullptr;
  // A leader redirects a reader only once, so its answer must not be dropped.
  if (std::ranges::any_of(answers, [](const auto& part) { return part.read_replica.has_value(); }))
    return nullptr;
  if (answers.front().too_large > 0) return &answers.front();
  if (std::ranges::any_of(answers, [](const auto& part) { return part.bytes() > 0; })) return nullptr;
  auto large = std::ranges::find_if(answers, [](const auto& part) { return part.too_large > 0; });
  return large == answers.end() ? nullptr : &*large;
}

// Records beyond the limit of the whole answer stay for the next fetch.
void cut_to(FetchPartAnswers& answers, size_t max_bytes) {
  size_t bytes = 0;
  for (FetchPartAnswer& part : answers) {
    const size_t size = part.bytes();
    if (bytes > 0 && size > 0 && bytes + size > max_bytes) {
      part.answer.records.emplace();
      part.answer_full = true;
      part.last_left_out.reset();
      if (part.part.filter) part.answer.filtered_end_offset = part.next;
    } else {
      bytes += size;
    }
  }
}

// `batch`: the size of the lead's first batch, if an earlier look had no room for it.
FetchLimits divide(size_t memory, size_t max_bytes, const FetchPart& lead, size_t batch) {
  const size_t total = std::max(std::min(max_bytes, memory), batch);
  const size_t claim = std::max(std::min(total, lead.max_bytes), batch);
  return {std::make_shared<FetchQuota>(total - claim), lead.turn, claim, claim + memory - total,
          std::nullopt};
}

}  // namespace

Task<Result<FetchPartAnswers>> FetchReader::read(
    const rpc::RequestContext& context, const FetchLogRequest& request,
    const std::vector<FetchFilters::Filter>& filters, size_t first, bool may_wait,
    std::shared_ptr<const replica::RackReader> rack_reader,
    std::span<const std::shared_ptr<replica::Subscription>> subscriptions, const FetchTally* tally) {
  const size_t max_bytes = static_cast<size_t>(std::max(0, request.max_bytes));
  const replica::FetchWaits& waits = services_.tablet().waits;
  std::optional<FetchPart> lead;
  size_t batch = 0;
  while (true) {
    std::vector<FetchPart> parts = parts_in_turn(context, request, filters, first);
    FetchPartAnswers idle;
    size_t asked = 0;
    size_t kept = 0;
    for (FetchPart& part : parts) {
      part.read = read_;
      part.rack_reader = rack_reader;
      if (!subscriptions.empty())
        part.subscription = subscriptions[(first + part.turn) % subscriptions.size()];
      if (tally != nullptr) tally->prepare(part);
      // A follower's fetch is also its heartbeat for each bucket.
      if (may_wait && !part.follower && waits.is_idle_at(part.key, part.position(), part.leader_epoch)) {
        idle.push_back(idle_answer(part));
      } else {
        asked += part.max_bytes;
        if (!idle.empty()) parts[kept] = std::move(part);
        ++kept;
      }
    }
    parts.resize(kept);
    services_.facts().fetch_sessions->bucket_reads.add(static_cast<double>(parts.size() + idle.size()));
    if (parts.empty()) co_return idle;
    const size_t least = std::max(kLeastAnswer, batch);
    const size_t most = std::max(least, std::min(max_bytes, asked) + kUsualBatch);
    const size_t memory = STROM_CO_TRY(co_await context.memory->reserve(least, most, context.deadline));
    FetchLimits limits = divide(memory, max_bytes, lead ? *lead : parts.front(), batch);
    if (may_wait) limits.watcher = waits.address();
    FetchPartAnswers answers = co_await read_on_owners(context, std::move(parts), std::move(limits));
    if (const FetchPartAnswer* large = short_of_memory(answers)) {
      lead = large->part;
      batch = large->too_large;
      continue;
    }
    cut_to(answers, max_bytes);
    std::ranges::move(idle, std::back_inserter(answers));
    co_return answers;
  }
}

// The answers in turn.
Task<FetchPartAnswers> FetchReader::read_on_owners(const rpc::RequestContext& context,
                                                   std::vector<FetchPart> parts, FetchLimits limits) {
  std::vector<std::pair<size_t, std::vector<FetchPart>>> shards;  // in the order of their first turns
  const auto owner_of = [this](const FetchPart& part) -> size_t { return services_.owner(part.key); };
  if (const size_t first = owner_of(parts.front()); std::ranges::all_of(
          parts | std::views::drop(1), [&](const FetchPart& part) { return owner_of(part) == first; })) {
    shards.emplace_back(first, std::move(parts));
  } else {
    for (FetchPart& part : parts) {
      const size_t owner = owner_of(part);
      auto found = std::ranges::find(shards, owner, [](const auto& one) { return one.first; });
      if (found == shards.end()) found = shards.emplace(found, owner, std::vector<FetchPart>());
      found->second.push_back(std::move(part));
    }
  }
  std::vector<Task<FetchPartAnswers>> reads;
  for (auto& [shard, own] : shards) {
    context.goes_to(shard);
    reads.push_back(services_.tablet(
        shard,
        [own = std::move(own), limits](TabletShard& tablet) mutable {
          return read_parts(tablet, std::move(own), std::move(limits));
        },
        FetchPartAnswers()));
  }
  if (reads.size() == 1) co_return co_await std::move(reads.front());
  std::vector<FetchPartAnswers> read = co_await async::when_all(services_.loop(), std::move(reads));
  std::vector<FetchPartAnswer*> in_turn;
  for (FetchPartAnswers& of_shard : read) {
    for (FetchPartAnswer& done : of_shard) in_turn.push_back(&done);
  }
  std::ranges::sort(in_turn, {}, [](const FetchPartAnswer* done) { return done->part.turn; });
  FetchPartAnswers answers;
  answers.reserve(in_turn.size());
  for (FetchPartAnswer* done : in_turn) answers.push_back(std::move(*done));
  co_return answers;
}

Task<Status> FetchReader::add_last_batches(const rpc::RequestContext& context, FetchPartAnswers& answers,
                                           size_t max_bytes) {
  size_t bytes = bytes_of(answers);
  for (FetchPartAnswer& part : answers) {
    if (!part.last_left_out) continue;
    const rpc::Payload last = STROM_CO_TRY(co_await read_last_batch(context, part, bytes, max_bytes));
    if (!last.empty()) {
      part.answer.records->add(last);
      bytes += last.size();
    } else {
      part.answer.filtered_end_offset = part.last_left_out;  // the next fetch brings it
    }
  }
  co_return Status();
}

// Empty when there is no room for it behind the `bytes` of the others.
Task<Result<rpc::Payload>> FetchReader::read_last_batch(const rpc::RequestContext& context,
                                                        const FetchPartAnswer& part, size_t bytes,
                                                        size_t max_bytes) {
  FetchPart last = part.part;
  last.from = *part.last_left_out;
  last.max_bytes = 1;  // no other batch
  last.filter = nullptr;
  const size_t reserved = context.memory->reserved();
  const size_t room = bytes == 0 ? reserved : std::min(reserved, max_bytes);
  size_t memory = room - std::min(room, bytes);
  while (true) {
    FetchPartAnswers read = co_await read_on_owners(context, std::vector{last}, divide(memory, 1, last, 0));
    if (read.empty()) co_return rpc::Payload();
    FetchPartAnswer& answer = read.front();
    if (answer.too_large == 0 || bytes > 0)
      co_return std::move(answer.answer.records).value_or(rpc::Payload());
    memory =
        STROM_CO_TRY(co_await context.memory->reserve(answer.too_large, answer.too_large, context.deadline));
  }
}

}  // namespace strom::server
