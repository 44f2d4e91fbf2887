// RefillJob: carries one refill (model/refill.h) from its current step to its end. All that it needs is in
// the metadata and the buckets, so any coordinator can continue it. Lives on: the home shard. Rationale:
// docs/decisions/0121-refills.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <set>

#include "server/coordinator/replacements.h"
#include "server/refill/bucket_copy.h"

namespace strom::server {

inline constexpr size_t kRefilledBucketsAtOnce = 8;

// Returns the buckets in the scope.
std::vector<model::TableBucket> buckets_in(const coordinator::TableState& table,
                                           const model::RefillScope& scope);

class RefillJob {
 public:
  struct Surroundings {
    const Services& home;
    const RefillSite& site;
    coordinator::Lake& lake;
    Replacements& replacements;
  };

  // The references outlive it. The table has an unfinished refill.
  RefillJob(Surroundings around, const coordinator::TableState& table);

  // Returns when the refill is done, lost or cancelled, when the table is dropped, or when the scope stops.
  async::Task<void> run();

  model::ReplacementId id() const { return id_; }
  int64_t progress() const { return progress_; }
  const std::string& error() const { return error_; }      // of the last attempt, if it has failed
  const std::string& failure() const { return failure_; }  // why the job has given up

 private:
  using Ranges = std::map<model::TableBucket, proto::PbBucketOffsetRange>;

  // refill_job.cc
  Status check_is_current() const;
  // These two require that the refill is current.
  const coordinator::TableState& table() const { return *state_.find_table(table_id_); }
  const model::Refill& refill() const { return table().registration.refill; }
  const coordinator::ReplacementState* find_record(std::optional<model::ReplacementId> id) const;
  BucketLink link(model::TableBucket bucket) const;
  async::Task<Status> submit(coordinator::Event event);
  async::Task<Status> advance(coordinator::AdvanceRefill::Kind kind, int64_t rows = -1);
  async::Task<Status> take_step();
  async::Task<Status> give_up(Error reason);
  async::Task<Status> await_lake();
  // refill_cut.cc
  async::Task<Result<Ranges>> read_ranges(std::vector<model::TableBucket> buckets);
  async::Task<Status> drop_old_partitions(std::vector<std::string> names);
  async::Task<Status> swap_partitions();
  async::Task<Status> create_partitions();
  async::Task<Result<model::Timestamp>> time_at(model::TableBucket bucket, model::Offset offset);
  async::Task<Status> cut_bucket(model::TableBucket name, const model::LakeOffsets& tiered,
                                 coordinator::AdvanceRefill& event);
  model::Refill::LakeStep lake_step() const;
  async::Task<Status> cut();
  // refill_fill.cc. kLogOffsetOutOfRange says that the new rows are gone.
  async::Task<Result<Ranges>> read_successor();
  Result<const model::RefillCut*> undone_cut() const;
  async::Task<Status> check_undone_rows();
  async::Task<Status> fill_bucket(model::TableBucket name, const Ranges& successor, const kv::Table* rows);
  async::Task<Status> fill();

  const Surroundings around_;
  coordinator::Coordinator& coordinator_;
  const coordinator::State& state_;
  async::TaskScope& scope_;
  const model::TableId table_id_;
  const model::ReplacementId id_;
  const model::Refill decided_;  // Its step and its lake step may be outdated.
  model::TableInfo info_;        // as of the current attempt
  int64_t progress_ = 0;
  std::string error_;
  std::string failure_;
  Ranges swapped_;  // of the partitions that this job has dropped
  std::set<model::TableBucket> filled_;
  std::optional<int64_t> found_rows_;  // in the filled buckets, unless an attempt has failed
};

}  // namespace strom::server
