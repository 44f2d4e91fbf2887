// What the servers record about a table's lake.
#pragma once

#include "client/connection.h"
#include "model/lake_lineage.h"
#include "model/table_info.h"
#include "rpc/proto/lake_record.pb.h"

namespace strom::client {

// Decodes the response to STROM_LAKE_RECORD. Fails with kTableNotExist if it is about a later table of that
// name. Pure; any thread.
Result<model::LakeRecord> lake_record_of(const model::TableInfo& table,
                                         const proto::LakeRecordResponse& from);

// Reads the registration without its offsets. It is empty for Fluss and earlier Strom servers. Lives on: the
// connection's loop.
async::Task<Result<model::LakeTableNode>> read_lake_node(Connection& connection, model::TableInfo table,
                                                         async::Deadline deadline);

// Records that no other cluster uses the lake table: see LakeTableNode::is_shared. Like LakeClient::pause(),
// it keeps workers away for `pause`. Lives on: the connection's loop.
async::Task<Status> take_over_lake(Connection& connection, model::TablePath path, model::TableId table,
                                   Millis pause, async::Deadline deadline);

}  // namespace strom::client
