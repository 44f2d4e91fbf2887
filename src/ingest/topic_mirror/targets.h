// Creating, claiming and recreating the targets of a mirror, for the drivers of topics and tables. The stored
// checkpoint must list a target first, as DATABASE.TABLE, and keeps it once it exists, also after its
// promotion. Lives on: the worker's loop. Fluss has no counterpart.
#pragma once

#include <optional>
#include <string>

#include "ingest/topic_mirror/promotion.h"
#include "ingest/worker.h"
#include "model/mirror.h"

namespace strom::ingest::topic_mirror {

// Returns the mark that this pipeline's targets have until their promotion.
model::MirrorMark own_mark(const Worker& worker);
// Returns a gate that has followed the current orders.
PromotionGate make_gate(const Worker& worker, std::string table);
Millis gate_time(const Worker& worker);

// Returns nothing if the table or its database does not exist. A target that the driver has written and that
// lacks own_mark() is being promoted or was replaced, and must not be written or claimed again.
async::Task<Result<std::optional<model::TableInfo>>> find_mirror_target(Worker& worker,
                                                                        model::TablePath path);
// Creates the database, and the table with own_mark(). Returns the table that exists afterwards, which may be
// an older one without the mark.
async::Task<Result<model::TableInfo>> create_mirror_target(Worker& worker, model::TablePath path,
                                                           model::TableDescriptor descriptor);

// These go through the coordinator, which refuses them with kInvalidTable for a promoted target and for a
// table with another ID. They can be repeated, and return when all leaders know.
//
// Gives an existing table own_mark(). Check that it is empty before and afterwards.
async::Task<Status> claim_mirror_target(Worker& worker, model::TablePath path, model::TableId id);
// Undoes a claim, if a client wrote just before it.
async::Task<Status> release_mirror_target(Worker& worker, model::TablePath path, model::TableId id);
// Drops a table that has own_mark() so that it can be undropped. A driver does so when
// Pipeline::resync_revision() has grown, unless the target is promoted.
async::Task<Status> drop_mirror_target(Worker& worker, model::TablePath path, model::TableId id);

}  // namespace strom::ingest::topic_mirror
