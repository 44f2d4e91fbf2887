#include "tests/fuzz/deletion_vectors.h"

#include "base/endian.h"
#include "codec/compression.h"
#include "lake/deletion_vector.h"

namespace strom::fuzz {

// The input is tried as it is, and inside a valid frame, whose checksum would otherwise stop all mutations.
void deletion_vectors(ByteView input) {
  constexpr int64_t kRows = 300'000;
  (void)lake::decode_deletion_vector(input, kRows);
  Buffer framed(input.size() + 8);
  store_be(framed.data(), static_cast<uint32_t>(input.size()));
  std::ranges::copy(input, framed.begin() + 4);
  store_be(&framed[input.size() + 4], codec::crc32(input));
  const Result<lake::DeletionVector> read = lake::decode_deletion_vector(framed, kRows);
  if (!read) return;
  const Buffer written = lake::encode_deletion_vector(read->deleted, read->width).value();
  const lake::DeletionVector again = lake::decode_deletion_vector(written, kRows).value();
  STROM_CHECK(again.deleted == read->deleted && again.cardinality == read->cardinality,
              "a deletion vector does not read back");
}

std::vector<Buffer> deletion_vector_seeds() {
  std::vector<Buffer> seeds;
  for (const size_t step : {1U, 15U, 9000U}) {
    std::vector<bool> deleted(66'000);
    for (size_t i = 0; i < deleted.size(); i += step) deleted[i] = true;
    for (const lake::VectorWidth width : {lake::VectorWidth::k32, lake::VectorWidth::k64}) {
      const Buffer framed = lake::encode_deletion_vector(deleted, width).value();
      seeds.emplace_back(framed.begin() + 4, framed.end() - 4);
    }
  }
  return seeds;
}

}  // namespace strom::fuzz
