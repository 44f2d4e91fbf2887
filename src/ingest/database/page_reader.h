// PageReader: reads the pages of one table's copy, each while the previous one is written. Lives on: the
// worker's loop.
#pragma once

#include "ingest/database/mirror.h"
#include "ingest/database/state.h"
#include "ingest/source.h"
#include "ingest/worker.h"

namespace strom::ingest::database {

inline constexpr size_t kPageBytes = 2 << 20;

class PageReader {
 public:
  // Returns the page after the state's last key.
  async::Task<Result<CopyPage>> read(Worker& worker, Source& source, const SourceTable& table,
                                     const TableState& state);
  // Writes the rows of `page` and moves the state past them. Meanwhile it reads the next page.
  async::Task<Status> write(Worker& worker, Source& source, Mirror& mirror, const SourceTable& table,
                            TableState& state, CopyPage& page);

 private:
  struct Ahead {
    SourceTable table;
    TableState state;  // Any other event than a page or a checkpoint changes it, and so discards the page.
    Result<CopyPage> page;
  };
  std::optional<Ahead> ahead_;
};

}  // namespace strom::ingest::database
