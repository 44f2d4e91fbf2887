#include "server/tablet/fetch_reader.h"

#include <algorithm>

#include "async/join.h"
#include "server/tablet/remote_fetch.h"

namespace strom::server {

using async::Task;
using rpc::FetchLogRequest;

namespace {

// So much memory is waited for, unless a batch needs more.
constexpr size_t kLeastAnswer = 16 << 10;
// The first batch may be larger than the limits of the request: each shard may take so much, if it is there.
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

Task<FetchPartAnswer> read_copy(std::shared_ptr<replica::Replica> replica, FetchPartAnswer done,
                                size_t budget, size_t largest_first) {
  const FetchPart& part = done.part;
  auto copy = co_await replica->copy({.follower = *part.follower,
                                      .from = part.from,
                                      .max_bytes = std::min(part.max_bytes, budget),
                                      .largest_batch = largest_first});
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
  done.next = copy->leader.end;
  done.too_large = copy->too_large;
  done.answer.records = std::move(copy->records);
  co_return done;
}

Task<FetchPartAnswer> read_remote_info(replica::Replica& replica, FetchPartAnswer done) {
  auto info = co_await remote_fetch_info(replica, done.next);
  if (!info.ok()) co_return failed(std::move(done), std::move(info).error());
  done.answer.high_watermark = replica.high_watermark();
  done.answer.log_start_offset = model::Offset(0);
  done.answer.remote = std::move(*info);
  done.can_wait = false;
  co_return done;
}

// A first batch above the budget is read if it is no larger than `largest_first`.
Task<FetchPartAnswer> read_part(TabletShard& shard, FetchPart part, size_t budget, size_t largest_first) {
  FetchPartAnswer done{part, {.partition = part.key.partition, .bucket = part.key.bucket}, part.from, true};
  auto replica = shard.replicas.find(part.key);
  if (!replica.ok()) co_return failed(std::move(done), std::move(replica).error());
  if (part.follower) {
    co_return co_await read_copy(std::move(*replica), std::move(done), budget, largest_first);
  }
  if (part.from == rpc::kFetchFromEarliest && (*replica)->is_leader()) {
    const auto start = co_await (*replica)->tiers().start();
    if (!start.ok()) co_return failed(std::move(done), start.error());
    done.next = *start;
  }
  if (done.next < (*replica)->log().start_offset() && !part.read_through && !shard.read_through &&
      (*replica)->is_leader()) {
    const auto download = co_await clients_download((*replica)->tiers());
    if (!download.ok()) co_return failed(std::move(done), download.error());
    if (*download) co_return co_await read_remote_info(**replica, std::move(done));
  }
  replica::FetchSpec spec{.from = done.next,
                          .max_bytes = std::min(part.max_bytes, budget),
                          .at_least_one_batch = largest_first > 0,
                          .largest_batch = largest_first,
                          .projection = part.projection ? *part.projection : std::vector<int32_t>(),
                          .project = part.project,
                          .filter = part.filter};
  auto read = co_await (*replica)->fetch(std::move(spec));
  if (!read.ok()) co_return failed(std::move(done), std::move(read).error());
  done.answer.high_watermark = read->high_watermark;
  done.answer.log_start_offset = model::Offset(0);  // as all Fluss servers: clients ask LIST_OFFSETS
  done.too_large = read->too_large;
  done.rows = read->next - read->first;
  const bool more = read->next < read->high_watermark;
  done.unread = more && read->records.empty() && read->next > done.next;
  if (!done.unread) (budget < part.max_bytes ? done.answer_full : done.held_back) = more;
  if (part.filter) {
    done.answer.filtered_end_offset = read->next;
    done.last_left_out = read->last_left_out;
    done.next = read->records.empty() ? read->last_left_out.value_or(read->first) : read->first;
  }
  // Present even when empty: Java clients fail on a bucket without records, and lose those of the others.
  done.answer.records = std::move(read->records);
  co_return done;
}

size_t bytes_of(const FetchPartAnswers& parts) {
  size_t bytes = 0;
  for (const FetchPartAnswer& part : parts) bytes += part.bytes();
  return bytes;
}

Task<std::optional<FetchPartAnswers>> read_parts(TabletShard& shard, std::vector<FetchPart> parts,
                                                 size_t max_bytes, size_t memory) {
  FetchPartAnswers answers;
  size_t budget = std::min(max_bytes, memory);
  for (FetchPart& part : parts) {
    answers.push_back(co_await read_part(shard, std::move(part), budget, memory));
    const size_t bytes = answers.back().bytes();
    if (bytes > 0) memory = 0;
    budget -= std::min(budget, bytes);
  }
  co_return answers;
}

// The parts in the order in which they are looked at, from the `first` on.
std::vector<FetchPart> parts_in_turn(const FetchLogRequest& request,
                                     const std::vector<FetchFilters::Filter>& filters, size_t first) {
  std::vector<FetchPart> parts;
  for (size_t t = 0; t < request.tables.size(); ++t) {
    const auto& table = request.tables[t];
    auto projection = std::make_shared<const std::vector<int32_t>>(table.projected_fields);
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
      parts.back().read_through = request.read_through;
      if (request.follower != model::kNoServer) {
        parts.back().follower = {request.follower, request.follower_incarnation, bucket.leader_epoch};
      }
    }
  }
  std::ranges::rotate(parts, parts.begin() + static_cast<ptrdiff_t>(first));
  return parts;
}

// A bucket whose turn it is gets its batch, and so does one when there is nothing else to answer with.
size_t missing_memory(const FetchPartAnswers& answers) {
  if (answers.empty()) return 0;
  if (answers.front().too_large > 0) return answers.front().too_large;
  if (std::ranges::any_of(answers, [](const auto& part) { return part.bytes() > 0; })) return 0;
  auto large = std::ranges::find_if(answers, [](const auto& part) { return part.too_large > 0; });
  return large == answers.end() ? 0 : large->too_large;
}

}  // namespace

Task<Result<FetchPartAnswers>> FetchReader::read(const rpc::RequestContext& context,
                                                 const FetchLogRequest& request,
                                                 const std::vector<FetchFilters::Filter>& filters,
                                                 size_t first) {
  const size_t max_bytes = static_cast<size_t>(std::max(0, request.max_bytes));
  size_t least = kLeastAnswer;
  while (true) {
    std::vector<size_t> order;
    std::vector<ShardParts> shards = by_shard(parts_in_turn(request, filters, first), order);
    size_t most = 0;
    for (ShardParts& one : shards) {
      context.goes_to(one.shard);
      one.memory = std::max({least, kUsualBatch, std::min(max_bytes, one.memory)});
      most += one.memory;
    }
    const size_t memory = STROM_CO_TRY(co_await context.memory->reserve(least, most, context.deadline));
    auto read = memory >= most ? co_await read_at_once(std::move(shards), max_bytes)
                               : co_await read_in_turn(std::move(shards), max_bytes, memory);
    FetchPartAnswers answers = limit(order, std::move(read), max_bytes);
    least = missing_memory(answers);
    if (least == 0) co_return answers;
  }
}

// The memory of each is the sum of what its buckets ask for. `order`: where each part went.
std::vector<FetchReader::ShardParts> FetchReader::by_shard(std::vector<FetchPart> parts,
                                                           std::vector<size_t>& order) const {
  std::vector<ShardParts> shards;
  for (FetchPart& part : parts) {
    const size_t owner = services_.owner(part.key);
    const auto found = std::ranges::find(shards, owner, &ShardParts::shard);
    order.push_back(static_cast<size_t>(found - shards.begin()));
    if (found == shards.end()) shards.push_back({.shard = owner});
    ShardParts& one = shards[order.back()];
    one.memory += part.max_bytes;
    one.parts.push_back(std::move(part));
  }
  return shards;
}

// Each shard reads up to the limit, before the answer is cut to it.
Task<std::vector<FetchReader::ShardAnswers>> FetchReader::read_at_once(std::vector<ShardParts> shards,
                                                                       size_t max_bytes) {
  std::vector<Task<ShardAnswers>> reads;
  for (ShardParts& one : shards) {
    reads.push_back(read_on(one.shard, std::move(one.parts), max_bytes, one.memory));
  }
  co_return co_await async::when_all(services_.loop(), std::move(reads));
}

// When memory is short: each shard has what the ones before it left.
Task<std::vector<FetchReader::ShardAnswers>> FetchReader::read_in_turn(std::vector<ShardParts> shards,
                                                                       size_t max_bytes, size_t memory) {
  std::vector<ShardAnswers> answers;
  for (ShardParts& one : shards) {
    answers.push_back(co_await read_on(one.shard, std::move(one.parts), max_bytes, memory));
    if (answers.back()) memory -= std::min(memory, bytes_of(*answers.back()));
  }
  co_return answers;
}

Task<FetchReader::ShardAnswers> FetchReader::read_on(size_t shard, std::vector<FetchPart> parts,
                                                     size_t max_bytes, size_t memory) {
  co_return co_await services_.tablet(
      shard,
      [parts = std::move(parts), max_bytes, memory](TabletShard& tablet) mutable {
        return read_parts(tablet, std::move(parts), max_bytes, memory);
      },
      std::nullopt);
}

// The answers in turn; records beyond the limit of the whole answer stay for the next fetch.
FetchPartAnswers FetchReader::limit(const std::vector<size_t>& order, std::vector<ShardAnswers> read,
                                    size_t max_bytes) {
  std::vector<size_t> next(read.size());
  FetchPartAnswers answers;
  size_t bytes = 0;
  for (size_t shard : order) {
    if (!read[shard]) continue;
    FetchPartAnswer part = std::move((*read[shard])[next[shard]++]);
    const size_t size = part.bytes();
    if (bytes > 0 && bytes + size > max_bytes && !part.answer.remote) {
      part.answer.records.emplace();
      part.answer_full = true;
      part.last_left_out.reset();
      if (part.part.filter) part.answer.filtered_end_offset = part.next;
    } else {
      bytes += size;
    }
    answers.push_back(std::move(part));
  }
  return answers;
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
    ShardAnswers read = co_await read_on(services_.owner(last.key), std::vector<FetchPart>{last}, 1, memory);
    if (!read) co_return rpc::Payload();
    FetchPartAnswer& answer = read->front();
    if (answer.too_large == 0 || bytes > 0)
      co_return std::move(answer.answer.records).value_or(rpc::Payload());
    memory =
        STROM_CO_TRY(co_await context.memory->reserve(answer.too_large, answer.too_large, context.deadline));
  }
}

}  // namespace strom::server
