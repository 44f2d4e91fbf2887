// Indexes: the secondary indexes beside one open store of rows, on a leader or a standby. They follow the
// table's properties. Lives on: the bucket's shard. Decision: docs/decisions/0101-secondary-indexes.md.
#pragma once

#include <map>
#include <memory>

#include "kv/index.h"

namespace strom::kv {

class Indexes {
 public:
  // `mark` is that of `rows`, which has no index open. The references are valid until close() has returned.
  Indexes(TabletSurroundings around, log::Log& log, Store& rows, std::string directory, StateMark mark);

  // Opens or builds the table's indexes and deletes the others, in the background.
  void set_table(std::shared_ptr<Table> table);
  async::Task<void> await_opening();

  // Like Store::apply() of the rows' store, but the indexes get their entries first. Every change that is in
  // the changelog must come this way.
  Status apply(const BufferedPut& put);

  // With those that are still being deleted.
  const std::map<IndexId, std::shared_ptr<Index>>& all() const { return indexes_; }
  // Null unless the table has this index.
  std::shared_ptr<Index> find(const IndexId& id) const;
  float pressure() const;

  async::Task<void> flush();
  // Rebuilds one index after the other, which leaves no entry of a deleted row in their files.
  async::Task<Status> rebuild(async::StopSource& stop);
  // Before the rows' store is closed.
  async::Task<void> close(bool flush);

 private:
  std::vector<std::shared_ptr<Index>> snapshot() const;

  IndexSite site_;
  std::map<IndexId, std::shared_ptr<Index>> indexes_;
};

// Deletes the stores of indexes that the table no longer has. None is open. Blocks.
Status remove_unused_indexes(async::Disk& disk, const std::string& directory, const model::TableInfo& table);

}  // namespace strom::kv
