#include "tier/repair/partition.h"

#include <algorithm>
#include <set>

#include <arrow/record_batch.h>

#include "base/contains.h"
#include "tier/historical_rows.h"

namespace strom::tier {

using columnar::Batch;
using model::LakeLineage;
using model::Offset;

namespace {

constexpr size_t kRepairChunkBytes = size_t{32} << 20;

}  // namespace

std::optional<Offset> PartitionSources::registered(const SourceBucket& bucket) const {
  const auto offset = how.record.offsets.find(bucket.id);
  return offset != how.record.offsets.end() ? std::optional(offset->second) : std::nullopt;
}

bool PartitionSources::is_lake_newer(const SourceBucket& bucket) const {
  if (!how.record.offsets_error.empty() && how.record.losses.value_or(0) > 0) return true;
  return how.lineage == LakeLineage::kAhead || how.lineage == LakeLineage::kDiverged ||
         registered(bucket) > bucket.end;
}

bool PartitionSources::precedes_removal(int64_t timestamp) const {
  const std::optional<model::PreparedRemoval>& removal = how.record.node.removal;
  return removal && timestamp <= removal->time.value;
}

bool PartitionSources::was_removed(int64_t timestamp) const {
  const bool can_tell = is_sound() || snapshot || how.lineage == LakeLineage::kUnproven;
  return can_tell && !how.rebuild && precedes_removal(timestamp);
}

Status PartitionSources::read(const std::vector<columnar::Split>& splits, std::optional<int32_t> bucket,
                              const RowConsumer& consume) {
  for (const columnar::Split& split : splits) {
    if (bucket && split.bucket != *bucket) continue;
    Status consumed;
    Status outcome = read_lake_rows(how.table, split, [&](const Batch& rows) {
      newest_timestamp = std::max(newest_timestamp, std::ranges::max(RowPlaces(*rows).timestamps));
      consumed = how.keep_going();
      if (consumed.ok()) consumed = consume(rows);
      return consumed;
    });
    if (outcome.ok()) continue;
    if (!consumed.ok() || outcome.code() == ErrorCode::kRequestTimeOut) return outcome;
    if (!how.lacks_files)
      return reword(outcome.error(), "{}; if the file is corrupt, --rebuild does without it",
                    outcome.error().message);
    const auto has_whole_log = [](const SourceBucket& source) { return source.start == Offset(0); };
    const bool is_on_servers = !live.empty() &&
                               !model::has_lake_only_rows(how.record.node, how.table.is_partitioned()) &&
                               (std::ranges::all_of(live, has_whole_log) ||
                                (how.table.has_primary_key() && !how.table.options.kv_ttl));
    const std::string loss = fmt::format("up to {} rows of lake files that cannot be read: {}", split.rows,
                                         outcome.error().message);
    if (!is_on_servers && !contains(found.losses, loss)) found.losses.push_back(loss);
  }
  return {};
}

Result<std::map<std::string, Batch>> historical_rows_by_partition(const Comparison& comparison,
                                                                  const Batch& rows) {
  STROM_TRY(comparison.bad_rows.probe(rows, [&](const Batch& some) -> Status {
    const auto split = split_by_partition(comparison.table, some);
    return split.ok() ? Status() : Error{ErrorCode::kCorruptRecord, split.error().message};
  }));
  return split_by_partition(comparison.table, STROM_TRY(comparison.bad_rows.without_bad_rows(rows)));
}

Status PartitionSources::read_log(const SourceBucket& bucket, Offset from, Offset to,
                                  const RowConsumer& consume) const {
  if (from >= to) return {};
  // A batch below the registered offset was set aside before.
  const auto undecodable = [&](const client::LogRows& rows, const Error& error) {
    return rows.first_offset() < registered(bucket) ? Status() : how.bad_rows.add_batch(rows, error);
  };
  return read_all(STROM_TRY(how.reader.read_log(bucket, from, to, undecodable)),
                  [&](const Batch& rows) -> Status {
                    STROM_TRY(how.keep_going());
                    if (!bucket.is_historical()) return consume(rows);
                    const auto by_partition = STROM_TRY(historical_rows_by_partition(how, rows));
                    const auto own = by_partition.find(name);
                    return own == by_partition.end() ? Status() : consume(own->second);
                  });
}

int32_t PartitionSources::bucket_count() const {
  if (!live.empty()) return live.front().bucket_count;
  if (!current.empty()) return current.front().bucket_count;
  if (snapshot && !snapshot->empty()) return snapshot->front().bucket_count;
  return historical.empty() ? 0 : historical.front().bucket_count;
}

// The transaction is never committed. It starts empty, so that only the rows can fail it.
Status PartitionSources::try_to_store(const Batch& changes) const {
  const auto transaction = STROM_TRY(how.lake->begin());
  STROM_TRY(transaction->remove_all());
  ChunkWriter writer(how.table, *transaction, {{}, RowPlaces(*changes).buckets[0], bucket_count()},
                     columnar::WriteMode::kChanges, 0);
  return writer.add(changes);
}

Result<int64_t> PartitionSources::write(const Batch& changes) {
  Batch rows = STROM_TRY(how.bad_rows.without_bad_rows(changes));
  if (how.probe && rows->num_rows() > 0) {
    STROM_TRY(how.bad_rows.probe(rows, [this](const Batch& some) { return try_to_store(some); }));
    rows = STROM_TRY(how.bad_rows.without_bad_rows(rows));
  }
  if (how.transaction == nullptr || rows->num_rows() == 0) return rows->num_rows();
  // Other engines may put anything into the bucket column of a table without a bucket key.
  const int32_t count = bucket_count() > 0 ? bucket_count() : how.table.bucket_count;
  const auto valid = [count](int32_t bucket) { return bucket >= 0 && bucket < count ? bucket : 0; };
  const RowPlaces places(*rows);
  std::set<int32_t> buckets;
  for (const int32_t bucket : places.buckets) buckets.insert(valid(bucket));
  for (const int32_t bucket : buckets) {
    const auto writer = writers_.try_emplace(bucket, how.table, *how.transaction,
                                             columnar::LakeBucket{{}, bucket, bucket_count()},
                                             columnar::WriteMode::kChanges, kRepairChunkBytes);
    STROM_TRY(writer.first->second.add(
        STROM_TRY(rows_where(rows, [&](size_t row) { return valid(places.buckets[row]) == bucket; }))));
  }
  return rows->num_rows();
}

Status PartitionSources::finish_writes() {
  for (auto& [bucket, writer] : writers_) STROM_TRY(writer.finish());
  writers_.clear();
  return {};
}

void PartitionSources::conclude(const SourceBucket& bucket, Offset end) {
  end = std::max({end, bucket.end, registered(bucket).value_or(end)});
  if (end > Offset(0)) found.offsets[bucket.id] = end;
  if (end > bucket.end) found.restarted.push_back(bucket);
}

}  // namespace strom::tier
