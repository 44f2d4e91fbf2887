// Decodes the response to STROM_LAKE_RECORD. Pure; any thread.
#pragma once

#include "model/lake_lineage.h"
#include "model/table_info.h"
#include "rpc/proto/lake_record.pb.h"

namespace strom::client {

// Fails with kTableNotExist if the response is about a later table of that name.
Result<model::LakeRecord> lake_record_of(const model::TableInfo& table,
                                         const proto::LakeRecordResponse& from);

}  // namespace strom::client
