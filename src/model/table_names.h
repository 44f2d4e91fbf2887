// Logs and KV stores know a bucket only by its IDs. Before their errors reach a user, a layer that knows the
// table replaces the IDs by names. Pure; any thread. No upstream counterpart.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/result.h"
#include "model/ids.h"
#include "model/table_path.h"

namespace strom::model {

// Nothing if the name is unknown.
using PartitionNames = std::function<std::optional<std::string>(PartitionId)>;

//   bucket 7/b2                        bucket 2 of db.t
//   bucket 7/p5/b2                     bucket 2 of db.t(p=eu)
//   the partition of bucket 7/p5/b2    partition db.t(p=eu)
//   the table of bucket 7/b2           table db.t
//   table ID 7                         table db.t
// IDs of other tables stay, so a message that quotes a request reveals no other name.
Error with_table_name(Error error, TableId table, const TablePath& path, const PartitionNames& partitions);

}  // namespace strom::model
