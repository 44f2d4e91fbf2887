#include "tests/fuzz/iceberg_metadata.h"

#include "iceberg/name_mapping.h"
#include "iceberg/pruning.h"
#include "lake/avro.h"

namespace strom::fuzz {
namespace {

constexpr std::string_view kIcebergTable = R"json({"format-version":2,"table-uuid":"u","location":"/t",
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
  (void)iceberg::Layout::of(*metadata, table);
  (void)iceberg::check_columns(metadata->schema, table);
  auto updates = iceberg::alterations(*metadata, {}, table);
  if (!updates.ok()) return;
  updates->snapshot = {.id = 6, .sequence = metadata->last_sequence + 1};
  updates->remove_snapshots = {5};
  (void)iceberg::dump_json(iceberg::commit_request(*metadata, *updates));
  (void)iceberg::apply_updates(*metadata, *updates, {"v1", 1, 0});
}

// Compression would keep mutations from reaching the records.
Buffer uncompressed_avro(ByteView file) {
  return lake::write_avro(lake::read_avro(file).value(), lake::AvroCodec::kNull).value();
}

}  // namespace

void iceberg_metadata(ByteView input) {
  use_table_metadata(as_text(input));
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
    const auto files = iceberg::read_manifest(input, {.has_deletes = deletes, .added = {.files = 1}});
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
  for (const auto content : {iceberg::Content::kData, iceberg::Content::kEqualityDeletes}) {
    iceberg::ContentFile file{
        .content = content, .path = "f", .partition = {int64_t{1}}, .equality_ids = {1}};
    file.columns[1] = {1, 1, 0, 0, "a", "z"};
    const iceberg::ManifestEntry entry{.file = std::make_shared<const iceberg::ContentFile>(file)};
    const auto manifest = iceberg::write_manifest({&entry, 1}, iceberg_layout(), {}).value();
    seeds.push_back(uncompressed_avro(manifest.content));
    seeds.push_back(uncompressed_avro(iceberg::write_manifest_list({manifest.file}, {}).value()));
  }
  return seeds;
}

}  // namespace strom::fuzz
