#include "tests/fuzz/iceberg_metadata.h"

#include "avro/file.h"
#include "iceberg/layout_options.h"
#include "iceberg/name_mapping.h"
#include "iceberg/pruning.h"
#include "iceberg/retention.h"

namespace strom::fuzz {
namespace {

constexpr std::string_view kIcebergTable = R"json({"format-version":3,"table-uuid":"u","location":"/t",
  "next-row-id":7,"last-partition-id":1000,"default-sort-order-id":1,"sort-orders":[{"order-id":1,"fields":[
    {"source-ids":[1],"transform":"identity","direction":"desc","null-order":"nulls-last"}]}],
  "last-sequence-number":1,"last-updated-ms":1,"last-column-id":6,"current-schema-id":0,"default-spec-id":0,
  "schemas":[{"schema-id":0,"identifier-field-ids":[1],"fields":[
    {"id":1,"name":"k","required":true,"type":"string"},
    {"id":2,"name":"m","required":false,"type":{"type":"map","key-id":3,"key":"decimal(9,2)","value-id":4,
      "value-required":false,"value":{"type":"list","element-id":5,"element":"date","element-required":true}}}]}],
  "partition-specs":[{"spec-id":0,"fields":[{"source-id":1,"field-id":1000,"name":"b","transform":"bucket[3]"}]}],
  "properties":{"write.metadata.metrics.default":"truncate(3)","gc.enabled":"true"},"current-snapshot-id":5,
  "refs":{"tag":{"snapshot-id":5,"type":"tag","max-ref-age-ms":1}},"snapshot-log":[{"snapshot-id":5}],
  "snapshots":[{"snapshot-id":5,"parent-snapshot-id":4,"sequence-number":1,"timestamp-ms":1,"manifest-list":"l",
    "summary":{"commit-user":"__fluss_lake_tiering","fluss-offsets":"o"}}]})json";

const model::TableDescriptor& iceberg_descriptor() {
  static const model::TableDescriptor kTable{
      .schema =
          model::SchemaBuilder().column("k", model::DataType::string()).primary_key({"k"}).build().value(),
      .distribution = model::Distribution{3, {"k"}}};
  return kTable;
}

const iceberg::Layout& iceberg_layout() {
  static const iceberg::Layout kLayout =
      iceberg::Layout::of(iceberg::parse_metadata(iceberg::parse_json(kIcebergTable).value()).value(),
                          iceberg_descriptor())
          .value();
  return kLayout;
}

void use_table_metadata(std::string_view text) {
  auto json = iceberg::parse_json(text);
  const auto metadata = json.ok() ? iceberg::parse_metadata(std::move(*json)) : json.error();
  if (!metadata.ok()) return;
  const model::TableDescriptor& table = iceberg_descriptor();
  (void)metadata->newest_tiering_snapshot();
  if (const auto layout = iceberg::Layout::of(*metadata, table); layout.ok()) {
    for (const auto& [id, spec] : metadata->specs) (void)layout->with_spec(id);
  }
  (void)iceberg::reorders_rows(*metadata);
  (void)iceberg::check_columns(metadata->schema, table);
  auto updates = iceberg::alterations(*metadata, {}, table);
  if (!updates.ok()) return;
  updates->snapshot = {.id = 6, .sequence = metadata->last_sequence + 1};
  updates->spec.emplace();
  updates->sort_order.emplace(1);
  updates->remove_snapshots = {5};
  (void)json::print(iceberg::commit_request(*metadata, *updates));
  (void)iceberg::apply_updates(*metadata, *updates, {"v1", 1, 0});
}

void use_layout_options(std::string_view text) {
  for (const std::string_view key :
       {model::kLakePartitionByKey, model::kLakePartitionRetentionKey, model::kLakeSortByKey}) {
    model::TableDescriptor table{
        .schema = model::SchemaBuilder().column("k", model::DataType::timestamp(3)).build().value()};
    table.properties.set(model::kLakeFormatKey, "iceberg");
    table.properties.set(key, text);
    if (model::check_lake_layout(table).ok())
      STROM_CHECK(iceberg::new_table(table).ok(), "an accepted layout has no Iceberg table");
  }
  (void)iceberg::expired_rows_of({.properties = {{iceberg::kExpiredRowsProperty, std::string(text)}}}, {});
}

// Compression would keep mutations from reaching the records.
Buffer uncompressed_avro(ByteView file) {
  return avro::write_avro(avro::read_avro(file).value(), avro::AvroCodec::kNull).value();
}

}  // namespace

void iceberg_metadata(ByteView input) {
  use_table_metadata(as_text(input));
  use_layout_options(as_text(input));
  const iceberg::Layout& layout = iceberg_layout();
  const iceberg::StringMap properties = {{iceberg::kNameMappingProperty, std::string(as_text(input))}};
  if (const auto mapping = iceberg::updated_name_mapping(properties, layout.schema))
    STROM_CHECK(iceberg::parse_name_mapping(*mapping).ok(), "a name mapping does not read back");
  const iceberg::Pruner pruner(layout, {{layout.key[0], std::string("k"), std::string("k")}});
  if (const auto manifests = iceberg::read_manifest_list(input); manifests.ok()) {
    for (const iceberg::ManifestFile& manifest : *manifests) (void)pruner.may_match(manifest);
    (void)iceberg::write_manifest_list(*manifests, {});
  }
  for (const bool deletes : {false, true}) {
    const auto files =
        iceberg::read_manifest(input, {.has_deletes = deletes, .added = {.files = 1}, .first_row_id = 5});
    if (!files.ok()) continue;
    const iceberg::ManifestEntry entry{iceberg::EntryStatus::kExisting, files->front()};
    const auto written = iceberg::write_manifest({&entry, 1}, layout, {});
    if (!written.ok()) continue;
    (void)pruner.may_match(*entry.file);
    STROM_CHECK(iceberg::read_manifest(written->content, written->file).ok(),
                "a manifest does not read back");
  }
}

std::vector<Buffer> iceberg_metadata_seeds() {
  std::vector<Buffer> seeds = {seed({}, kIcebergTable),
                               seed({}, R"([{"field-id":2,"names":["k"],"fields":[{"names":[]}]}])")};
  seeds.push_back(seed({}, "day(`k`)"));
  seeds.push_back(seed({}, "k DESC NULLS FIRST, __offset"));
  const model::TableInfo table{};
  seeds.push_back(seed({}, R"({"rows":1,"due-ms":1,"table":")" +
                               lake::table_identity(table.table_id, table.created) +
                               R"(","tails":[{"partition":"","bucket":0,"from":0,"to":1,"newest-ms":1}]})"));
  for (const auto content :
       {iceberg::Content::kData, iceberg::Content::kPositionDeletes, iceberg::Content::kEqualityDeletes}) {
    iceberg::ContentFile file{
        .content = content, .path = "f", .partition = {int64_t{1}}, .equality_ids = {1}};
    if (content == iceberg::Content::kPositionDeletes) {
      file.format = "PUFFIN";
      file.referenced_file = "d";
      file.deletion_vector = {4, 20};
    }
    file.columns[1] = {1, 1, 0, 0, "a", "z"};
    const iceberg::ManifestEntry entry{.file = std::make_shared<const iceberg::ContentFile>(file)};
    const auto manifest = iceberg::write_manifest({&entry, 1}, iceberg_layout(), {}).value();
    seeds.push_back(uncompressed_avro(manifest.content));
    seeds.push_back(
        uncompressed_avro(iceberg::write_manifest_list({manifest.file}, {.first_row_id = 0}).value()));
  }
  return seeds;
}

}  // namespace strom::fuzz
