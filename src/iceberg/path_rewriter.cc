#include "iceberg/path_rewriter.h"

#include <arrow/array.h>
#include <arrow/array/builder_binary.h>
#include <arrow/record_batch.h>

#include "avro/file.h"
#include "columnar/arrow_status.h"
#include "columnar/parquet_reader.h"
#include "iceberg/file_reader.h"
#include "iceberg/table_handle.h"
#include "lake/deletion_vector.h"

namespace strom::iceberg {
namespace {

Error missing_snapshot_file(const std::string& path) {
  return make_error(ErrorCode::kLakeSnapshotNotExist, "file {} of the lake snapshot not found", path);
}

Result<Buffer> read_snapshot_file(lake::Store& store, const std::string& path) {
  std::optional<Buffer> content = STROM_TRY(store.read(path));
  if (!content) return missing_snapshot_file(path);
  return *std::move(content);
}

template <class T>
Result<T> of_file(const std::string& path, Result<T> result) {
  if (result.ok()) return result;
  return in_context(result.error(), "{}", path);
}

Json path_bound(const std::string& path) {
  const Json pair = {{"key", kDeletePathId}, {"value", Json::binary(Buffer(path.begin(), path.end()))}};
  return Json::array({pair});
}

}  // namespace

Status visit_snapshot_files(lake::Store& store, const PathMap& source, const std::string& manifest_list,
                            const SnapshotFileVisitor& visit) {
  const Buffer list = STROM_TRY(read_snapshot_file(store, source(manifest_list)));
  STROM_TRY(visit(manifest_list, std::ssize(list), FileRole::kNamesPaths));
  std::set<std::string> puffin_files;  // Each may hold many vectors.
  for (const ManifestFile& manifest : STROM_TRY(of_file(manifest_list, read_manifest_list(list)))) {
    const Buffer content = STROM_TRY(read_snapshot_file(store, source(manifest.path)));
    STROM_TRY(visit(manifest.path, std::ssize(content), FileRole::kNamesPaths));
    for (const FilePtr& file : STROM_TRY(of_file(manifest.path, read_manifest(content, manifest)))) {
      if (file->deletion_vector && !puffin_files.insert(file->path).second) continue;
      STROM_TRY(
          visit(file->path, file->bytes,
                file->content == Content::kPositionDeletes ? FileRole::kNamesPaths : FileRole::kPortable));
    }
  }
  return {};
}

Result<PathRewriter::Rewritten> PathRewriter::rewrite_positions(const ContentFile& deletes,
                                                                const std::string& path) {
  if (!is_parquet(deletes)) {
    return make_error(ErrorCode::kInvalidTable,
                      "the position deletes in {} have the format {}; expected Parquet", deletes.path,
                      deletes.format);
  }
  const columnar::SchemaPtr schema = file_schema(position_delete_fields());
  auto stream =
      STROM_TRY(columnar::read_parquet(how_.from, how_.source(deletes.path), deletes.bytes, schema));
  columnar::ParquetWriter writer(how_.to, schema, [&] { return path; }, {.target_file_bytes = INT64_MAX});
  Rewritten result{.path = path};
  std::string old_path;
  std::string new_path;
  while (const columnar::Batch batch = STROM_TRY(stream())) {
    const auto& old_paths = static_cast<const arrow::StringArray&>(*batch->columns()[0]);
    arrow::StringBuilder new_paths;
    for (int64_t row = 0; row < batch->num_rows(); ++row) {
      if (new_path.empty() || old_paths.GetView(row) != old_path) {
        old_path = old_paths.GetView(row);
        new_path = how_.target(old_path);
        if (result.lower.empty() || new_path < result.lower) result.lower = new_path;
        if (new_path > result.upper) result.upper = new_path;
      }
      STROM_TRY(columnar::from_arrow(new_paths.Append(new_path)));
    }
    const auto column = STROM_TRY(columnar::from_arrow(new_paths.Finish()));
    STROM_TRY(writer.write(arrow::RecordBatch::Make(schema, batch->num_rows(), {column, batch->column(1)})));
  }
  const std::vector<columnar::ParquetFile> written = STROM_TRY(writer.finish());
  if (written.size() != 1 || written[0].rows != deletes.rows) {
    return make_error(ErrorCode::kCorruptRecord, "{} does not have the {} positions that its manifest lists",
                      deletes.path, deletes.rows);
  }
  result.bytes = written[0].bytes;
  return result;
}

Result<PathRewriter::Rewritten> PathRewriter::rewrite_deletes(const ContentFile& deletes) {
  const std::string source = how_.source(deletes.path);
  const BlobExtent extent = deletes.deletion_vector.value_or(BlobExtent{0, 1});
  if (extent.bytes > lake::kMaxDeletionVectorBytes)
    return make_error(ErrorCode::kCorruptRecord, "{} has a deletion vector of {} bytes", source,
                      extent.bytes);
  Result<Buffer> blob =
      how_.from.read_range(source, static_cast<uint64_t>(extent.offset), static_cast<uint64_t>(extent.bytes));
  if (!blob.ok()) return blob.cause() == Cause::kNotFound ? missing_snapshot_file(source) : blob.error();
  if (std::ssize(*blob) != extent.bytes)
    return make_error(ErrorCode::kCorruptRecord, "{} is truncated", source);
  replaced_.insert(deletes.path);
  const std::string beside = how_.target(deletes.path);
  const std::string directory =
      beside.starts_with(how_.location + "/") ? beside.substr(0, beside.rfind('/')) : how_.location + "/data";
  if (!deletes.deletion_vector)
    return rewrite_positions(deletes, staged_.new_path(directory, deletes.path.ends_with(kRoundDeletesSuffix)
                                                                      ? kRoundDeletesSuffix
                                                                      : "-deletes.parquet"));
  const FilePtr vector =
      STROM_TRY(write_encoded_vector(how_.to, staged_.new_path(directory, "-deletes.puffin"),
                                     {.path = how_.target(*deletes.referenced_file)}, *blob, deletes.rows));
  return Rewritten{vector->path, vector->bytes, *vector->referenced_file, *vector->referenced_file,
                   vector->deletion_vector->offset};
}

// An entry that only records a file's removal may name deletes that were not rewritten.
void PathRewriter::rewrite_entry(Json& file) const {
  const Object in(file);
  const std::string old_path = in.text("file_path");
  file["file_path"] = how_.target(old_path);
  if (in.optional_int32("content") != static_cast<int32_t>(Content::kPositionDeletes)) return;
  if (in.has("referenced_data_file"))
    file["referenced_data_file"] = how_.target(in.text("referenced_data_file"));
  for (const char* name : {"column_sizes", "value_counts", "null_value_counts", "nan_value_counts",
                           "lower_bounds", "upper_bounds", "split_offsets"})
    file.erase(name);
  const auto found = rewritten_.find({old_path, in.optional_int64("content_offset").value_or(0)});
  if (found == rewritten_.end()) return;
  const Rewritten& deletes = found->second;
  file["file_path"] = deletes.path;
  file["file_size_in_bytes"] = deletes.bytes;
  file["lower_bounds"] = path_bound(deletes.lower);
  file["upper_bounds"] = path_bound(deletes.upper);
  if (deletes.offset) file["content_offset"] = *deletes.offset;
}

Result<PathRewriter::Rewritten> PathRewriter::rewrite_manifest(const ManifestFile& manifest) {
  const Buffer content = STROM_TRY(read_snapshot_file(how_.from, how_.source(manifest.path)));
  replaced_.insert(manifest.path);
  for (const FilePtr& file : STROM_TRY(of_file(manifest.path, read_manifest(content, manifest)))) {
    if (file->content != Content::kPositionDeletes || rewritten_.contains(file->id())) continue;
    rewritten_.emplace(file->id(), STROM_TRY(rewrite_deletes(*file)));
  }
  avro::AvroFile avro = STROM_TRY(avro::read_avro(content));
  STROM_TRY(of_file(manifest.path, guarded("Iceberg manifest", [&] {
                      for (Json& record : avro.records) rewrite_entry(record.at("data_file"));
                      return true;
                    })));
  Buffer rewritten = STROM_TRY(of_file(manifest.path, avro::write_avro(avro, avro::AvroCodec::kDeflate)));
  Rewritten result{staged_.new_manifest_path(how_.location + "/metadata"), std::ssize(rewritten)};
  STROM_TRY(how_.to.write(result.path, std::move(rewritten)));
  return result;
}

Result<std::string> PathRewriter::rewrite(const Snapshot& snapshot) {
  const Buffer content = STROM_TRY(read_snapshot_file(how_.from, how_.source(snapshot.manifest_list)));
  replaced_.insert(snapshot.manifest_list);
  const std::vector<ManifestFile> manifests =
      STROM_TRY(of_file(snapshot.manifest_list, read_manifest_list(content)));
  avro::AvroFile avro = STROM_TRY(avro::read_avro(content));
  STROM_CHECK(avro.records.size() == manifests.size(), "{} was read in two ways", snapshot.manifest_list);
  for (size_t i = 0; i < manifests.size(); ++i) {
    const FileId id{manifests[i].path, 0};
    if (!rewritten_.contains(id)) rewritten_.emplace(id, STROM_TRY(rewrite_manifest(manifests[i])));
    avro.records[i]["manifest_path"] = rewritten_.at(id).path;
    avro.records[i]["manifest_length"] = rewritten_.at(id).bytes;
  }
  std::string path = staged_.new_manifest_list_path(how_.location + "/metadata", snapshot.id);
  STROM_TRY(how_.to.write(path, STROM_TRY(avro::write_avro(avro, avro::AvroCodec::kDeflate))));
  return path;
}

}  // namespace strom::iceberg
