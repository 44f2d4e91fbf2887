#include "iceberg/puffin.h"

#include <algorithm>

#include "base/endian.h"
#include "lake/deletion_vector.h"

namespace strom::iceberg {
namespace {

constexpr std::string_view kPuffinMagic = "PFA1";
constexpr int32_t kRowPositionId = 2147483645;

std::string puffin_footer(const ContentFile& vector) {
  const StringMap properties = {{"referenced-data-file", *vector.referenced_file},
                                {"cardinality", std::to_string(vector.rows)}};
  const Json blob = {{"type", "deletion-vector-v1"},
                     {"fields", Json::array({kRowPositionId})},
                     {"snapshot-id", -1},
                     {"sequence-number", -1},
                     {"offset", vector.deletion_vector->offset},
                     {"length", vector.deletion_vector->bytes},
                     {"properties", properties}};
  const std::string payload =
      json::print(Json{{"blobs", Json::array({blob})}, {"properties", StringMap{{"created-by", "Strom"}}}});
  Buffer size_and_flags(8, 0);
  store_le(size_and_flags.data(), static_cast<int32_t>(payload.size()));
  return fmt::format("{0}{1}{2}{0}", kPuffinMagic, payload, as_text(size_and_flags));
}

}  // namespace

Result<FilePtr> write_deletion_vector(lake::Store& store, const std::string& path,
                                      const ContentFile& data_file, const DeletedRows& deleted) {
  return write_encoded_vector(store, path, data_file,
                              STROM_TRY(lake::encode_deletion_vector(deleted, lake::VectorWidth::k64)),
                              std::count(deleted.begin(), deleted.end(), true));
}

Result<FilePtr> write_encoded_vector(lake::Store& store, const std::string& path,
                                     const ContentFile& data_file, Buffer content, int64_t positions) {
  ContentFile vector{.content = Content::kPositionDeletes,
                     .path = path,
                     .format = "PUFFIN",
                     .spec_id = data_file.spec_id,
                     .partition = data_file.partition,
                     .rows = positions,
                     .referenced_file = data_file.path,
                     .deletion_vector = BlobExtent{std::ssize(kPuffinMagic), std::ssize(content)}};
  // Some readers match deletes to data files by these bounds alone.
  vector.columns[kDeletePathId] = {.lower = data_file.path, .upper = data_file.path};
  const std::string footer = puffin_footer(vector);
  content.insert(content.begin(), kPuffinMagic.begin(), kPuffinMagic.end());
  content.insert(content.end(), footer.begin(), footer.end());
  vector.bytes = std::ssize(content);
  STROM_TRY(store.write(path, std::move(content)));
  return std::make_shared<const ContentFile>(std::move(vector));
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
