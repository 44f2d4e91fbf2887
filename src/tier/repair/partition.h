// PartitionSources: the three places that may have a partition's rows, and where a repair writes them. It
// serves the comparisons of log_comparison.cc and keyed_comparison.cc. Blocks; one thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tier/bucket_copy.h"
#include "tier/repair/comparison.h"

namespace strom::tier {

class PartitionSources {
 public:
  // Both outlive it.
  PartitionSources(const Comparison& comparison, Differences& differences, std::string partition)
      : how(comparison), found(differences), name(std::move(partition)) {}

  const Comparison& how;
  Differences& found;
  const std::string name;                // empty for an unpartitioned table
  std::vector<SourceBucket> live;        // none if only the lake has the partition
  std::vector<SourceBucket> historical;  // the buckets of the historical partition that have rows for it
  std::vector<columnar::Split> current;
  std::optional<std::vector<columnar::Split>> snapshot;  // the registered one, if it is needed and readable
  bool with_offsets = true;                              // see has_offsets()
  int64_t newest_timestamp = -1;                         // of the lake rows that were read
  std::map<int32_t, lake::ExpiredTail> expired_tails;    // by bucket

  // The lake descends from the registered snapshot, whose offsets are known.
  bool is_sound() const { return model::is_sound(how.lineage) && how.record.offsets_error.empty(); }
  // The first offset that the registered snapshot lacks.
  std::optional<model::Offset> registered(const SourceBucket& bucket) const;
  // The lake may have changes of this bucket that the servers have lost.
  bool is_lake_newer(const SourceBucket& bucket) const;
  // Whether a removal came after a row with this commit time.
  bool precedes_removal(int64_t timestamp) const;
  // Whether a tiered row of that time is missing because of the removal, given that neither the lake nor the
  // registered snapshot has it. A lake that was rolled back or emptied does not tell, unless that snapshot is
  // readable. One that has only lost its history is trusted.
  bool was_removed(int64_t timestamp) const;

  // Of one bucket, or of all.
  Status read(const std::vector<columnar::Split>& splits, std::optional<int32_t> bucket,
              const RowConsumer& consume);
  // Without the batches that cannot be decoded; of the historical partition, only this partition's rows.
  Status read_log(const SourceBucket& bucket, model::Offset from, model::Offset to,
                  const RowConsumer& consume) const;

  // Returns how many rows the lake takes. Does not write unless the comparison has a transaction.
  Result<int64_t> write(const columnar::Batch& changes);
  Status finish_writes();
  // Registers the bucket up to `end`, which is past its log's end if the log must restart there.
  void conclude(const SourceBucket& bucket, model::Offset end);

 private:
  int32_t bucket_count() const;
  Status try_to_store(const columnar::Batch& changes) const;

  std::map<int32_t, ChunkWriter> writers_;
};

// The rows of a batch of the historical partition by their partition. Invalid ones go to the bad rows.
Result<std::map<std::string, columnar::Batch>> historical_rows_by_partition(const Comparison& comparison,
                                                                            const columnar::Batch& rows);

Status compare_log_partition(PartitionSources& partition);
Status compare_keyed_partition(PartitionSources& partition);

}  // namespace strom::tier
