#include "avro/file.h"

#include <algorithm>
#include <array>

#include "avro/encoder.h"
#include "avro/json_builder.h"
#include "avro/value_reader.h"
#include "base/endian.h"
#include "codec/compression.h"
#include "json/json.h"

namespace strom::avro {
namespace {

constexpr std::string_view kAvroMagic = "Obj\x01";
constexpr size_t kAvroSyncBytes = 16;
constexpr size_t kAvroBlockBytes = size_t{256} << 10;
constexpr size_t kMaxAvroBlockBytes = size_t{128} << 20;
constexpr size_t kMaxAvroSchemaBytes = size_t{4} << 20;
constexpr size_t kMaxAvroMetadataKeys = 1000;
constexpr std::array<std::string_view, 4> kAvroCodecNames = {"null", "deflate", "snappy", "zstandard"};

Result<AvroCodec> parse_avro_codec(std::string_view name) {
  const auto found = std::ranges::find(kAvroCodecNames, name);
  if (found != kAvroCodecNames.end()) return static_cast<AvroCodec>(found - kAvroCodecNames.begin());
  return make_error(ErrorCode::kCorruptRecord, "Avro codec '{}' is not supported; valid values: {}",
                    name.substr(0, 100), fmt::join(kAvroCodecNames, ", "));
}

codec::Format block_format(AvroCodec codec) {
  if (codec == AvroCodec::kDeflate) return codec::Format::kDeflate;
  return codec == AvroCodec::kSnappy ? codec::Format::kSnappy : codec::Format::kZstd;
}

// A Snappy block ends with the checksum of its uncompressed bytes.
Buffer compress_avro_block(AvroCodec codec, Buffer block) {
  if (codec == AvroCodec::kNull) return block;
  Buffer out;
  codec::compress(block_format(codec), block, out, /*zstd_level=*/1);
  if (codec == AvroCodec::kSnappy) {
    out.resize(out.size() + 4);
    store_be(&out[out.size() - 4], codec::crc32(block));
  }
  return out;
}

// Returns `block` or a view of `storage`, which must be empty.
Result<ByteView> decompress_avro_block(AvroCodec codec, ByteView block, size_t max_bytes,
                                       RawBuffer& storage) {
  const size_t checksum_bytes = codec == AvroCodec::kSnappy ? 4 : 0;
  if (codec == AvroCodec::kNull) {
    if (block.size() <= max_bytes) return block;
  } else if (block.size() >= checksum_bytes) {
    const ByteView data = block.first(block.size() - checksum_bytes);
    if (codec::decompress(block_format(codec), data, max_bytes, storage) == codec::Outcome::kOk &&
        (checksum_bytes == 0 || codec::crc32(storage) == load_be<uint32_t>(&block[data.size()])))
      return ByteView(storage);
  }
  return make_error(ErrorCode::kCorruptRecord, "Avro block (codec {}) is corrupt or larger than {} bytes",
                    kAvroCodecNames[static_cast<size_t>(codec)], max_bytes);
}

// The errors of BinaryInput and ValueReader do not name the format.
template <class T>
Result<T> in_avro_file(Result<T> result) {
  if (result.ok()) return result;
  return in_context(result.error(), "corrupt Avro file");
}

Result<std::map<std::string, std::string>> read_avro_metadata(BinaryInput& in) {
  const Result<ByteView> magic = in.take(kAvroMagic.size());
  if (!magic || as_text(*magic) != kAvroMagic)
    return Error{ErrorCode::kCorruptRecord, "not an Avro container file"};
  std::map<std::string, std::string> metadata;
  while (true) {
    const uint64_t count = STROM_TRY(in_avro_file(in.block_count()));
    if (count == 0) return metadata;
    for (uint64_t i = 0; i < count; ++i) {
      const ByteView key = STROM_TRY(in_avro_file(in.sized_bytes()));
      metadata[to_string(key)] = to_string(STROM_TRY(in_avro_file(in.sized_bytes())));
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
  BinaryInput in(bytes);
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
  const AvroSchema schema = STROM_TRY(parse_file_schema(file.schema));
  const ByteView sync = STROM_TRY(in_avro_file(in.take(kAvroSyncBytes)));

  while (!in.rest().empty()) {
    const int64_t count = STROM_TRY(in_avro_file(in.zigzag()));
    const ByteView stored = STROM_TRY(in_avro_file(in.sized_bytes()));
    const ByteView marker = STROM_TRY(in_avro_file(in.take(kAvroSyncBytes)));
    if (count < 0 || !std::ranges::equal(marker, sync))
      return Error{ErrorCode::kCorruptRecord, "Avro block has an invalid record count or sync marker"};
    RawBuffer storage;
    const ByteView block = STROM_TRY(
        decompress_avro_block(codec, stored, std::min(kMaxAvroBlockBytes, limits.file_bytes), storage));
    limits.file_bytes -= block.size();
    BinaryInput records(block);
    for (int64_t i = 0; i < count; ++i) {
      const size_t granted = std::min(limits.record_bytes, limits.file_bytes);
      JsonBuilder builder{.budget = granted};
      nlohmann::json record = STROM_TRY(in_avro_file(ValueReader(schema, records, builder).read()));
      limits.file_bytes -= granted - builder.budget;
      STROM_TRY(visit(std::move(record)));
    }
    if (!records.rest().empty())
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
  std::map<std::string, std::string> metadata = file.metadata;
  metadata["avro.schema"] = json::print(file.schema);
  metadata["avro.codec"] = kAvroCodecNames[static_cast<size_t>(codec)];
  // Records are encoded with the schema exactly as readers will parse it.
  const AvroSchema schema = STROM_TRY(parse_file_schema(json::parse_or_null(metadata["avro.schema"])));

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
    put_avro_bytes(out, compress_avro_block(codec, std::move(block)));
    append(out, sync);
  }
  return out;
}

}  // namespace strom::avro
