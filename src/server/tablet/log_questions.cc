#include "server/tablet/log_questions.h"

#include "base/crc32c.h"
#include "log/log_salvage.h"

namespace strom::server {

using async::Task;
using coordinator::LogQuestion;
using model::Offset;

namespace {

Task<Result<Offset>> intact_length_of(const replica::ReplicaSet& replicas, async::EventLoop& loop,
                                      model::TableBucket bucket, Offset max_start) {
  log::LogDirectory* directory = replicas.directories().find(bucket);
  const std::optional<std::string> path = directory != nullptr ? directory->find(bucket) : std::nullopt;
  if (!path) co_return Offset(0);
  const auto record = replicas.inventory().find(bucket);
  const Offset start = record ? record->start : Offset(INT64_MAX);
  async::Runtime& runtime = directory->runtime();
  const Result<Offset> length = co_await async::run_on(runtime.pool(), loop, [&] {
    return log::salvaged_length(runtime.disk(),
                                {.path = *path, .aside = directory->aside(), .max_start = max_start}, start);
  });
  co_return length.ok() ? *length : Offset(-1);
}

}  // namespace

Task<Result<Offset>> answer_log_question(TabletShard& shard, async::EventLoop& loop,
                                         model::TableBucket bucket, LogQuestion question, Offset argument) {
  if (question == LogQuestion::kIntactLength && shard.replicas.incomplete_end(bucket))
    co_return co_await intact_length_of(shard.replicas, loop, bucket, argument);
  const auto replica = STROM_CO_TRY(shard.replicas.find(bucket));
  log::Log& log = replica->log();
  if (question == LogQuestion::kIntactLength) {
    if (log.damaged_segments() == 0) co_return log.end_offset();
    co_return co_await intact_length_of(shard.replicas, loop, bucket, argument);
  }
  if (question == LogQuestion::kLeaderEpoch)
    co_return Offset(log.directory().leader_epochs().get(bucket).value);
  if (argument < log.start_offset() || argument >= log.end_offset()) co_return Offset(-1);
  const log::ReadRequest batch{
      .from = argument, .upper_bound = log.end_offset(), .max_bytes = 1, .check_crc = true};
  const auto read = STROM_CO_TRY(co_await log.read(batch));
  co_return Offset(crc32c(read.records.view()));
}

}  // namespace strom::server
