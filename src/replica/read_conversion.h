// Brings the batches of a log read into the schema of their reader. Lives on: the bucket's shard. Described
// in docs/guides/tables.md.
#pragma once

#include "async/worker.h"
#include "log/log_reader.h"
#include "replica/table_schemas.h"
#include "rpc/payload.h"

namespace strom::replica {

class ReadConversion {
 public:
  // Long conversions run on `pool`, unless it is null. All references outlive this.
  ReadConversion(TableSchemas& schemas, const ReadSchema& target, async::EventLoop& loop, async::Worker* pool)
      : schemas_(schemas), target_(target), loop_(loop), pool_(pool) {}

  // The schemas in `batches` that are not the target's. If there are none, convert() is not needed.
  static std::vector<model::SchemaId> pending(const ReadSchema& target, ByteView batches);

  // The records of `read`, converted. They may grow beyond the limits of `request`; then the last batches are
  // left for the next read, and the offsets of `read` are adjusted.
  async::Task<Result<rpc::Payload>> convert(std::vector<model::SchemaId> pending,
                                            const log::ReadRequest& request, log::ReadResult& read);

 private:
  TableSchemas& schemas_;
  const ReadSchema& target_;
  async::EventLoop& loop_;
  async::Worker* pool_;
};

}  // namespace strom::replica
