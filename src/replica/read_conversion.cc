#include "replica/read_conversion.h"

#include <algorithm>

#include "format/batch_converter.h"

namespace strom::replica {

namespace {

// Decoding more would keep the shard from its other requests for over a millisecond.
constexpr size_t kMaxDecodedOnShard = 64 << 10;

}  // namespace

std::vector<model::SchemaId> ReadConversion::pending(const ReadSchema& target, ByteView batches) {
  const bool projected = !target.positions.empty();
  if (!projected && target.id <= model::SchemaId(1)) return {};
  std::vector<model::SchemaId> schemas = format::other_schemas(batches, target.id);
  // Whole batches that are newer than the reader stay as they are, as do those with an invalid schema ID.
  std::erase_if(
      schemas, [&](model::SchemaId id) { return id < model::SchemaId(1) || (!projected && id > target.id); });
  return schemas;
}

async::Task<Result<rpc::Payload>> ReadConversion::convert(std::vector<model::SchemaId> pending,
                                                          const log::ReadRequest& request,
                                                          log::ReadResult& read) {
  format::Conversion conversion{.target = target_.id,
                                .projected = !target_.positions.empty(),
                                .max_bytes = request.max_bytes,
                                .at_least_one_batch = request.at_least_one_batch,
                                .largest_batch = request.largest_batch};
  bool decodes = false;
  for (const model::SchemaId id : pending) {
    auto converter = STROM_CO_TRY(co_await schemas_.converter(id, target_));
    decodes = decodes || converter->decodes();
    conversion.converters[id] = std::move(converter);
  }
  const bool offload = decodes && pool_ != nullptr && read.records.size() > kMaxDecodedOnShard;
  auto work = [batches = std::move(read.records), conversion = std::move(conversion)] {
    return format::convert_batches(batches, conversion);
  };
  auto converted = offload ? co_await async::run_on(*pool_, loop_, std::move(work)) : work();
  if (!converted.ok()) co_return std::move(converted).error();
  rpc::Payload records;
  for (Slice& part : converted->parts) records.add(std::move(part));
  if (converted->stopped_at) {
    read.next_offset = std::max(request.from, *converted->stopped_at);
    read.last_left_out.reset();
    read.too_large = converted->too_large;
    if (records.empty()) read.base_offset = read.next_offset;
  }
  co_return records;
}

}  // namespace strom::replica
