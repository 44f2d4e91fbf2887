#include "avro/file.h"

#include <algorithm>
#include <array>

#include "avro/codec.h"
#include "avro/decoder.h"
#include "avro/encoder.h"
#include "base/endian.h"
#include "json/json.h"

namespace strom::avro {
namespace {

constexpr std::string_view kAvroMagic = "Obj\x01";
constexpr size_t kAvroSyncBytes = 16;
constexpr size_t kAvroBlockBytes = size_t{256} << 10;
constexpr size_t kMaxAvroBlockBytes = size_t{128} << 20;
constexpr size_t kMaxAvroSchemaBytes = size_t{4} << 20;
constexpr size_t kMaxAvroMetadataKeys = 1000;

Result<std::map<std::string, std::string>> read_avro_metadata(AvroDecoder& in) {
  const Result<ByteView> magic = in.read_fixed(kAvroMagic.size());
  if (!magic || as_text(*magic) != kAvroMagic)
    return Error{ErrorCode::kCorruptRecord, "not an Avro container file"};
  std::map<std::string, std::string> metadata;
  while (true) {
    const int64_t count = STROM_TRY(in.read_block_count());
    if (count == 0) return metadata;
    for (int64_t i = 0; i < count; ++i) {
      const ByteView key = STROM_TRY(in.read_bytes());
      metadata[to_string(key)] = to_string(STROM_TRY(in.read_bytes()));
      if (metadata.size() > kMaxAvroMetadataKeys)
        return make_error(ErrorCode::kCorruptRecord, "Avro header has more than {} keys",
                          kMaxAvroMetadataKeys);
    }
  }
}

struct AvroLimits {
  size_t record_bytes;
  size_t file_bytes;
};

// Returns the file without its records.
Result<AvroFile> scan_avro(ByteView bytes, const std::function<Status(nlohmann::json&&)>& visit,
                           AvroLimits limits) {
  AvroDecoder in(bytes);
  AvroFile file;
  file.metadata = STROM_TRY(read_avro_metadata(in));
  const AvroCodec codec =
      STROM_TRY(parse_avro_codec(file.metadata.emplace("avro.codec", "null").first->second));
  const std::string& schema_text = file.metadata["avro.schema"];
  if (schema_text.size() > kMaxAvroSchemaBytes)
    return make_error(ErrorCode::kCorruptRecord, "Avro schema is larger than {} bytes", kMaxAvroSchemaBytes);
  Result<nlohmann::json> json = json::parse(schema_text);
  if (!json) return make_error(ErrorCode::kCorruptRecord, "invalid Avro schema: {}", json.error().message);
  file.schema = *std::move(json);
  file.metadata.erase("avro.codec");
  file.metadata.erase("avro.schema");
  const AvroSchema schema = STROM_TRY(AvroSchema::compile(file.schema));
  const ByteView sync = STROM_TRY(in.read_fixed(kAvroSyncBytes));

  while (!in.at_end()) {
    const int64_t count = STROM_TRY(in.read_long());
    const ByteView stored = STROM_TRY(in.read_bytes());
    const ByteView marker = STROM_TRY(in.read_fixed(kAvroSyncBytes));
    if (count < 0 || !std::ranges::equal(marker, sync))
      return Error{ErrorCode::kCorruptRecord, "Avro block has an invalid record count or sync marker"};
    const Buffer block =
        STROM_TRY(decompress_avro_block(codec, stored, std::min(kMaxAvroBlockBytes, limits.file_bytes)));
    limits.file_bytes -= block.size();
    AvroDecoder records(block);
    for (int64_t i = 0; i < count; ++i) {
      const size_t granted = std::min(limits.record_bytes, limits.file_bytes);
      size_t left = granted;
      nlohmann::json record = STROM_TRY(records.read_value(schema, left));
      limits.file_bytes -= granted - left;
      STROM_TRY(visit(std::move(record)));
    }
    if (!records.at_end())
      return make_error(ErrorCode::kCorruptRecord, "Avro block has bytes after its {} records", count);
  }
  return file;
}

// Derived from the header, so that equal content gives equal files. Readers that split a file search for the
// marker; manifests are always read from the start.
std::array<uint8_t, kAvroSyncBytes> avro_sync_marker(ByteView header) {
  std::array<uint8_t, kAvroSyncBytes> marker{};
  const uint64_t hash = std::hash<std::string_view>{}(as_text(header));
  store_le(marker.data(), hash);
  store_le(marker.data() + 8, ~hash * 0x9e3779b97f4a7c15U);
  return marker;
}

}  // namespace

Result<AvroFile> read_avro(ByteView bytes, size_t max_decoded_bytes) {
  std::vector<nlohmann::json> records;
  const auto keep = [&](nlohmann::json&& record) {
    records.push_back(std::move(record));
    return Status();
  };
  AvroFile file = STROM_TRY(scan_avro(bytes, keep, {max_decoded_bytes, max_decoded_bytes}));
  file.records = std::move(records);
  return file;
}

Status visit_avro(ByteView bytes, const std::function<Status(nlohmann::json&&)>& visit,
                  size_t max_decoded_bytes) {
  STROM_TRY(scan_avro(bytes, visit, {max_decoded_bytes, max_decoded_bytes * 16}));
  return {};
}

Result<Buffer> write_avro(const AvroFile& file, AvroCodec codec) {
  const AvroSchema schema = STROM_TRY(AvroSchema::compile(file.schema));
  std::map<std::string, std::string> metadata = file.metadata;
  metadata["avro.schema"] = json::print(file.schema);
  metadata["avro.codec"] = avro_codec_name(codec);

  Buffer out(kAvroMagic.begin(), kAvroMagic.end());
  put_avro_long(out, static_cast<int64_t>(metadata.size()));
  for (const auto& [key, value] : metadata) {
    put_avro_bytes(out, as_bytes(key));
    put_avro_bytes(out, as_bytes(value));
  }
  put_avro_long(out, 0);
  const auto sync = avro_sync_marker(out);
  append(out, sync);

  for (size_t next = 0; next < file.records.size();) {
    Buffer block;
    const size_t first = next;
    while (next < file.records.size() && block.size() < kAvroBlockBytes)
      STROM_TRY(put_avro_value(block, schema, file.records[next++]));
    if (block.size() > kMaxAvroBlockBytes)
      return make_error(ErrorCode::kCorruptRecord, "Avro record is larger than {} bytes", kMaxAvroBlockBytes);
    put_avro_long(out, static_cast<int64_t>(next - first));
    put_avro_bytes(out, compress_avro_block(codec, block));
    append(out, sync);
  }
  return out;
}

}  // namespace strom::avro
