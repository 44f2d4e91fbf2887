#include "iceberg/puffin.h"

#include <algorithm>

#include "base/bit_words.h"
#include "base/endian.h"
#include "lake/deletion_vector.h"

namespace strom::iceberg {
namespace {

constexpr std::string_view kPuffinMagic = "PFA1";
constexpr int32_t kRowPositionId = 2147483645;

std::string puffin_footer(const std::vector<ContentFile>& vectors) {
  Json blobs = Json::array();
  for (const ContentFile& vector : vectors) {
    const StringMap properties = {{"referenced-data-file", *vector.referenced_file},
                                  {"cardinality", std::to_string(vector.rows)}};
    blobs.push_back({{"type", "deletion-vector-v1"},
                     {"fields", Json::array({kRowPositionId})},
                     {"snapshot-id", -1},
                     {"sequence-number", -1},
                     {"offset", vector.deletion_vector->offset},
                     {"length", vector.deletion_vector->bytes},
                     {"properties", properties}});
  }
  const std::string payload =
      json::print(Json{{"blobs", std::move(blobs)}, {"properties", StringMap{{"created-by", "Strom"}}}});
  Buffer size_and_flags(8, 0);
  store_le(size_and_flags.data(), static_cast<int32_t>(payload.size()));
  return fmt::format("{0}{1}{2}{0}", kPuffinMagic, payload, as_text(size_and_flags));
}

}  // namespace

void PuffinWriter::add(const ContentFile& data_file, const Buffer& content, int64_t positions) {
  if (content_.empty()) append(content_, as_bytes(kPuffinMagic));
  ContentFile vector{.content = Content::kPositionDeletes,
                     .format = "PUFFIN",
                     .spec_id = data_file.spec_id,
                     .partition = data_file.partition,
                     .rows = positions,
                     .referenced_file = data_file.path,
                     .deletion_vector = BlobExtent{std::ssize(content_), std::ssize(content)}};
  // Some readers match deletes to data files by these bounds alone.
  vector.columns[kDeletePathId] = {.lower = data_file.path, .upper = data_file.path};
  vectors_.push_back(std::move(vector));
  append(content_, content);
}

Status PuffinWriter::add(const ContentFile& data_file, const DeletedRows& deleted) {
  add(data_file, STROM_TRY(lake::encode_deletion_vector(deleted, lake::VectorWidth::k64)),
      count_set(deleted));
  return {};
}

Result<std::vector<FilePtr>> PuffinWriter::finish(lake::Store& store, const std::string& path) {
  append(content_, as_bytes(puffin_footer(vectors_)));
  std::vector<FilePtr> entries;
  for (ContentFile& vector : std::exchange(vectors_, {})) {
    vector.path = path;
    vector.bytes = std::ssize(content_);
    entries.push_back(std::make_shared<const ContentFile>(std::move(vector)));
  }
  STROM_TRY(store.write(path, std::exchange(content_, {})));
  return entries;
}

Result<FilePtr> write_encoded_vector(lake::Store& store, const std::string& path,
                                     const ContentFile& data_file, const Buffer& content, int64_t positions) {
  PuffinWriter writer;
  writer.add(data_file, content, positions);
  return STROM_TRY(writer.finish(store, path)).front();
}

lake::Blob deletion_vector_blob(const ContentFile& vector) {
  return {vector.path, vector.deletion_vector->bytes, vector.deletion_vector->offset};
}

Result<DeletedRows> read_deletion_vector(lake::Store& store, const ContentFile& vector,
                                         const ContentFile& data_file) {
  const BlobExtent extent = *vector.deletion_vector;
  const auto corrupt = [&](std::string_view reason) {
    lake::forget_blob(store, deletion_vector_blob(vector));
    return make_error(ErrorCode::kCorruptRecord, "cannot read the deletion vector at byte {} of {}: {}",
                      extent.offset, vector.path, reason);
  };
  if (extent.bytes > lake::kMaxDeletionVectorBytes)
    return corrupt(
        fmt::format("it has {} bytes; the limit is {}", extent.bytes, lake::kMaxDeletionVectorBytes));
  const Buffer blob = *STROM_TRY(lake::read_blob(store, deletion_vector_blob(vector)));
  auto decoded = lake::decode_deletion_vector(blob, data_file.rows);
  if (!decoded.ok()) return corrupt(decoded.error().message);
  if (decoded->width != lake::VectorWidth::k64 || decoded->bytes != extent.bytes ||
      decoded->cardinality != vector.rows) {
    return corrupt(fmt::format("it has {} positions in {} bytes; expected {} 64-bit positions in {}",
                               decoded->cardinality, decoded->bytes, vector.rows, extent.bytes));
  }
  return std::move(decoded->deleted);
}

}  // namespace strom::iceberg
