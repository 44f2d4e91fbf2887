#include "tests/fuzz/paimon_files.h"

#include "avro/file.h"
#include "lake/column_map.h"
#include "paimon/copied_table.h"
#include "paimon/index_manifest.h"
#include "paimon/partition_path.h"
#include "paimon/snapshot.h"
#include "paimon/table_options.h"

namespace strom::fuzz {
namespace {

paimon::TableSchema paimon_seed_schema() {
  using model::DataType;
  paimon::TableSchema schema{
      .partition_keys = {"at", "raw"},
      .primary_keys = {"id", "at", "raw"},
      .options = {
          {"bucket", "2"}, {"snapshot.time-retained", "1 h"}, {"metadata.stats-mode", "truncate(8)"}}};
  schema.add_field("id", DataType::decimal(20, 2).not_null(), "key");
  schema.add_field("at", DataType::timestamp_ltz(6), std::nullopt);
  schema.add_field("raw", DataType::bytes(), std::nullopt);
  schema.add_field(
      "nested", DataType::map(DataType::string(), DataType::row({{"a", DataType::array(DataType::time())}})),
      std::nullopt);
  return schema;
}

// Compression would stop nearly every mutation.
Buffer uncompressed_avro(const Buffer& file) {
  return avro::write_avro(avro::read_avro(file).value(), avro::AvroCodec::kNull).value();
}

}  // namespace

void paimon_files(ByteView input) {
  (void)paimon::Snapshot::parse(input);
  (void)paimon::parse_consumer(input);
  if (const auto map = lake::ColumnMap::parse(as_text(input)))
    STROM_CHECK(lake::ColumnMap::parse(map->to_text()).value() == *map, "a column map does not read back");
  if (const auto copied = paimon::CopiedTable::parse(as_text(input)))
    STROM_CHECK(paimon::CopiedTable::parse(copied->to_text()).ok(), "a copied table does not read back");
  if (const auto schema = paimon::TableSchema::parse(input)) {
    (void)paimon::parse_options(*schema);
    (void)paimon::check_writable(*schema);
    const Buffer written = schema->serialize(0);
    check_same(written, paimon::TableSchema::parse(written).value().serialize(0), "a Paimon schema");
  }
  if (!avro::read_avro(input, size_t{1} << 20)) return;  // keeps each run short
  if (const auto list = paimon::parse_manifest_list(input)) (void)paimon::serialize_manifest_list(*list);
  if (const auto index = paimon::IndexManifest::parse(input)) {
    if (const auto written = index->serialize(); written && index->other_entries.empty())
      STROM_CHECK(paimon::IndexManifest::parse(*written).value().buckets.size() == index->buckets.size(),
                  "an index manifest does not read back");
  }
  const auto entries = paimon::parse_manifest(input);
  if (!entries || entries->empty()) return;
  static const paimon::TableSchema kSchema = paimon_seed_schema();
  for (const paimon::ManifestEntry& entry : *entries)
    (void)paimon::bucket_path(kSchema, entry.file->location);
  (void)paimon::describe_manifest("m", 1, *entries, kSchema.row_type(kSchema.partition_keys));
  if (const auto written = paimon::serialize_manifest(*entries))
    STROM_CHECK(paimon::parse_manifest(*written).value().size() == entries->size(),
                "a manifest does not read back");
}

std::vector<Buffer> paimon_file_seeds() {
  const paimon::TableSchema schema = paimon_seed_schema();
  const model::DataType partition_type = schema.row_type(schema.partition_keys);
  paimon::DataFile file{.name = "data-0.parquet", .rows = 1, .extra_files = {"index"}};
  file.location.partition =
      paimon::encode_binary_row(partition_type, {format::Timestamp{1, 1000}, Buffer(9, 0xc3)}).value();
  const paimon::ManifestEntries entries = {{true, std::make_shared<const paimon::DataFile>(file)}};
  const paimon::Manifest manifest = paimon::describe_manifest("m", 1, entries, partition_type).value();
  paimon::IndexManifest index;
  index.buckets[file.location] = {{.name = "index-0", .bytes = 31, .vectors = {{file.name, 1, 22, 1}}}};
  const Buffer snapshot =
      seed({},
           R"({"version":3,"id":1,"schemaId":0,"baseManifestList":"a","deltaManifestList":"b","timeMillis":1,
                       "commitUser":"__fluss_lake_tiering","properties":{"fluss-offsets":"/o"}})");
  return {
      uncompressed_avro(index.serialize().value()),
      schema.serialize(0),
      paimon::serialize_consumer(1),
      seed({}, R"({"table":"1@2","schema":3,"highest":4,"fields":[[0,1],[4,7]]})"),
      snapshot,
      seed({},
           paimon::CopiedTable{"/t", "1@2", {schema}, paimon::Snapshot::parse(snapshot).value()}.to_text()),
      uncompressed_avro(paimon::serialize_manifest(entries).value()),
      uncompressed_avro(paimon::serialize_manifest_list({manifest}).value())};
}

}  // namespace strom::fuzz
