// TargetTable: creates the target of a mirrored table, and makes it follow the columns and options of the
// source. Lives on: the worker's loop.
#pragma once

#include "ingest/table_mirror/feed_state.h"

namespace strom::ingest::table_mirror {

class TargetTable {
 public:
  explicit TargetTable(FeedState& table)
      : table_(table), worker_(table.worker), source_(table.context.source) {}

  async::Task<Result<model::TableInfo>> create(const model::TableInfo& source);
  // These fail unless the table is the one that the checkpoint knows.
  Status check_source(const model::TableInfo& source);
  Status check_target(const std::optional<model::TableInfo>& target) const;
  // These require a session.
  async::Task<Status> follow_columns(model::TableInfo target);
  async::Task<Status> follow_options(const model::TableInfo& target);
  // Whether the source has a lake, and the user has not decided on one for the target.
  bool lacks_lake() const { return lacks_lake_; }

 private:
  async::Task<Result<model::TableInfo>> alter_columns(model::TableInfo target, model::Schema before,
                                                      model::Schema after);
  async::Task<Result<TargetOptions>> wanted_options(const model::TableInfo& target);

  FeedState& table_;
  Worker& worker_;
  SourceCluster& source_;
  bool lacks_lake_ = false;
};

}  // namespace strom::ingest::table_mirror
