#include "client/repeatable_write.h"

#include "auth/crypto.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/endian.h"
#include "model/writer_ranges.h"

namespace strom::client {

namespace {

uint64_t hash_identity(std::string_view text) {
  return load_le<uint64_t>(as_bytes(auth::digest(auth::Hash::kSha256, text)).data());
}

}  // namespace

RepeatableWrite RepeatableWrite::of_partition(std::string_view partition) const {
  return {fmt::format("{}/{}", identity, partition), pin_schema};
}

model::BucketId RepeatableWrite::bucket(int32_t bucket_count) const {
  return model::BucketId(static_cast<int32_t>(hash_identity(identity) % static_cast<uint64_t>(bucket_count)));
}

model::WriterId RepeatableWrite::writer(model::BatchSequence ordinal) const {
  return model::kSingleBatchWriters.id_of(hash_identity(fmt::format("{}/{}", identity, ordinal.value)));
}

model::BatchSequence RepeatableWrite::fingerprint(int32_t rows, model::SchemaId schema) const {
  STROM_CHECK(rows > 0 && rows <= UINT16_MAX, "a repeatable batch has {} rows", rows);
  return model::BatchSequence((pin_schema ? (schema.value & INT16_MAX) << 16 : 0) | rows);
}

}  // namespace strom::client
