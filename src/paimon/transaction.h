// Transaction: the files of one snapshot in the making. See columnar::Transaction for the threading rules.
#pragma once

#include <set>

#include "columnar/lake_table.h"
#include "paimon/data_writer.h"

namespace strom::paimon {

class Transaction final : public columnar::Transaction {
 public:
  Transaction(TableVersion base, bool compaction)
      : context_(std::move(base)), changes_{.compaction = compaction} {
    if (compaction) changes_.source_changelog = context_.base.source_changelog();
    if (compaction && context_.base.head.latest)
      changes_.source_position = context_.base.head.latest->source_position;
  }

  Result<std::unique_ptr<columnar::BucketWriter>> write_bucket(const columnar::LakeBucket& bucket,
                                                               columnar::WriteMode mode) override;
  Status remove_all() override;
  void set_changelog(std::string name) override {
    const bool continues = !context_.base.head.latest || context_.base.source_changelog() == name;
    changes_.source_changelog = continues ? std::move(name) : "";
  }
  void set_source_position(const std::string& position) override { changes_.source_position = position; }
  Result<int64_t> commit(const std::string& offsets_path) override;

  WriteContext& context() { return context_; }
  void record(const DataFiles& deleted, const DataFiles& added, const DataFiles& changelog = {});
  // Records that the bucket consists of these files, and stores their vectors. At most once per bucket.
  Status set_files(const BucketKey& bucket, const DataFiles& files);
  // Removes the bucket's files. Call it for all buckets of a partition, which can then be written like a new
  // one.
  void clear(const BucketKey& bucket);
  // For TableOptions::key_vectors: resolves the bucket with the new files of level 0, and records the result.
  Status resolve(const DataTarget& target, const DataFiles& added, bool replaces);
  // Call it after the last change. Streaming readers skip an overwrite, and no changelog repeats its rows.
  void mark_as_removal() {
    changes_.is_removal = true;
    changes_.source_changelog = context_.base.source_changelog();
    changes_.overwrites = !empty();
  }
  bool empty() const { return changes_.data.empty(); }

 private:
  bool starts_empty(const BucketKey& bucket) const {
    return changes_.removes_all || cleared_.contains(bucket.partition);
  }

  WriteContext context_;
  std::set<decltype(BucketKey::partition)> cleared_;
  std::mutex mutex_;
  Changes changes_;
};

}  // namespace strom::paimon
