// LakeTiering: the steps of a round for a Paimon or Iceberg table. Its calls come from the connection's loop
// and run on the threads of TieringResources.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>

#include "async/thread_worker.h"
#include "lake/round.h"
#include "lake/row_cache.h"
#include "tier/bucket_copy.h"
#include "tier/warehouse.h"

namespace strom::tier {

struct TieringLimits {
  size_t concurrent_tables = 4;
  size_t threads = 2;  // that copy, for all tables together; as many compact one table
  size_t memory_bytes = size_t{256} << 20;
};

// What the tables of one worker share. Outlives them.
class TieringResources {
 public:
  TieringResources(async::Runtime& runtime, client::Connection& connection, model::Properties options,
                   TieringLimits limits, const process::CacheSettings& cache = {});
  // Tables with the same catalog options share a warehouse. Any thread except a loop.
  Result<Warehouse*> warehouse_of(const model::TableInfo& table);
  // Whether this snapshot of the table is compared for the first time. A comparison reads the whole table,
  // and its outcome does not change. Any thread.
  bool is_first_comparison(model::TableId table, int64_t snapshot);
  void forget_comparison(model::TableId table);

  async::Runtime& runtime() { return runtime_; }
  client::Connection& connection() { return connection_; }
  const TieringLimits& limits() const { return limits_; }
  lake::RowCache& rows() { return rows_; }
  async::Worker& round_threads() { return round_threads_; }
  async::Worker& data_threads() { return data_threads_; }
  // The one table that holds it compacts with all threads, and the others with one.
  std::mutex& compaction_threads() { return compaction_threads_; }

 private:
  async::Runtime& runtime_;
  client::Connection& connection_;
  const model::Properties options_;
  const TieringLimits limits_;
  lake::RowCache rows_;
  std::mutex compaction_threads_;
  std::mutex mutex_;
  std::map<std::string, Warehouse> warehouses_;
  std::map<model::TableId, int64_t> compared_;
  async::ThreadWorker data_threads_;
  async::ThreadWorker round_threads_;
};

class LakeTiering final : public lake::TableTiering {
 public:
  LakeTiering(TieringResources& resources, model::TableInfo table);

  async::Task<bool> is_idle() override;
  void set_unpublished(bool is_unpublished) override { is_unpublished_ = is_unpublished; }
  async::Task<Result<model::LakeSighting>> refresh(std::string owner) override;
  async::Task<Result<bool>> has_rows_of(model::LakeRecord record) override;
  async::Task<Result<lake::Written>> write(model::LakeRecord record, bool always) override;
  async::Task<Result<bool>> compact() override;
  void set_whole_round(bool is_whole) override { is_whole_round_ = is_whole; }
  async::Task<Result<int64_t>> remove(model::RemovalOrderPtr order, model::LakeOffsets tiered) override;
  async::Task<Result<lake::Written>> refill(model::LakeRecord record, lake::RefillOrder order) override;
  async::Task<Result<int64_t>> commit(std::string offsets_path) override;
  async::Task<void> abort() override;
  async::Task<Status> clean_up(int64_t registered, std::optional<int64_t> held) override;
  void cancel() override { cancelled_ = true; }
  size_t cached_bytes() const override;

 private:
  using Partitions = std::map<std::string, std::vector<columnar::Split>>;  // by name
  enum class Pace : uint8_t { kTimed, kUntilFull, kWhole };                // when a round stops copying
  template <class F>
  auto blocking(F work);
  std::function<bool()> timer() const;
  Result<std::vector<BucketPlan>> plan(const std::vector<SourceBucket>& buckets,
                                       const model::LakeOffsets& tiered);
  Result<columnar::Catalog*> catalog();
  Status open();
  Status open_staged(const std::string& owner);
  Status claim(const std::string& owner);
  Result<Partitions> partitions_to_replace(const model::LakeRecord& record,
                                           const std::vector<BucketPlan>& plans);
  Result<lake::Written> copy(const model::LakeRecord& record, const std::vector<BucketPlan>& plans,
                             Pace pace);
  Result<lake::Written> rewrite(const model::LakeRecord& record, const lake::RefillOrder& order);
  BucketCopy bucket_copy(Pace pace);

  TieringResources& resources_;
  const model::TableInfo table_;
  const TableReader reader_;
  std::unique_ptr<columnar::Catalog> staged_;  // It is null unless `lake_` is staged.
  std::unique_ptr<columnar::LakeTable> lake_;
  std::unique_ptr<columnar::Transaction> transaction_;
  bool is_claimed_ = false;
  bool is_whole_round_ = false;
  bool is_unpublished_ = false;
  std::optional<model::LakeOffsets> idle_at_;       // if the last round committed nothing
  std::optional<lake::TieringSnapshot> compacted_;  // the policy found nothing to do in it
  int64_t next_orphan_cleanup_ms_;
  std::atomic<bool> cancelled_ = false;
};

}  // namespace strom::tier
