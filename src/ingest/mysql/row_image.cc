#include "ingest/mysql/row_image.h"

#include "base/endian.h"
#include "ingest/mysql/binary_json.h"
#include "ingest/mysql/compression.h"
#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {
namespace {

constexpr int kYearBase = 1900;
// A fraction of a second has 0 to 3 bytes, and counts units of so many microseconds.
constexpr uint32_t kMicrosPerUnit[] = {0, 10'000, 100, 1};

bool has_bit(ByteView bits, size_t index) { return (bits[index / 8] >> index % 8 & 1) != 0; }

void add_logged_temporal(RowBuilder& row, const LogColumn& column, ByteView bytes) {
  if (column.kind == ColumnKind::kDate) {
    const auto bits = static_cast<uint32_t>(ByteReader(bytes).little_endian(bytes.size()));
    return row.add_temporal(column, {.year = bits >> 9, .month = bits >> 5 & 15, .day = bits & 31});
  }
  uint64_t bits = ByteReader(bytes).big_endian(bytes.size());
  bool negative = false;
  if (column.kind != ColumnKind::kTimestamp) {
    // The number, with its fraction, is stored relative to the middle of its range.
    const uint64_t zero = uint64_t{1} << (8 * bytes.size() - 1);
    negative = bits < zero;
    bits = negative ? zero - bits : bits - zero;
  }
  const int fraction_bytes = (column.scale + 1) / 2;
  const uint64_t whole = bits >> (8 * fraction_bytes);
  const uint32_t micros =
      static_cast<uint32_t>(bits - (whole << (8 * fraction_bytes))) * kMicrosPerUnit[fraction_bytes];
  if (column.kind == ColumnKind::kTimestamp) {
    return bits == 0 ? row.add_temporal(column, {}) : row.add_instant(static_cast<int64_t>(whole), micros);
  }
  const uint64_t packed = whole << 24 | micros;
  if (column.kind == ColumnKind::kDateTime)
    return row.add_temporal(column, CivilTime::unpack_datetime(packed));
  row.add_temporal(column, CivilTime::unpack_time(static_cast<int64_t>(negative ? -packed : packed)));
}

void add_logged_bytes(RowBuilder& row, const LogColumn& column, ByteView bytes) {
  Buffer value(bytes.begin(), bytes.end());
  if (value.size() < column.padded_bytes) value.resize(column.padded_bytes);
  if (column.kind == ColumnKind::kBytes) return row.add(std::move(value));
  if (column.kind == ColumnKind::kInet6) return row.add_inet6(value);
  if (column.kind == ColumnKind::kInet4)
    return row.add(fmt::format("{}.{}.{}.{}", value[0], value[1], value[2], value[3]));
  row.add(uuid_text(value));
}

Status add_logged_set(RowBuilder& row, const LogColumn& column, uint64_t members) {
  std::string text;
  for (size_t i = 0; members != 0; ++i, members >>= 1) {
    if ((members & 1) == 0) continue;
    if (i >= column.labels.size()) return corrupt("SET value");
    const auto label = STROM_TRY(column.charset->to_utf8(column.labels[i]));
    if (!label) return row.add_text(column, column.labels[i]);  // This records the value as invalid.
    text.append(text.empty() ? "" : ",").append(*label);
  }
  row.add(std::move(text));
  return {};
}

Status add_logged(RowBuilder& row, const LogColumn& column, const model::DataType& type, ByteView bytes) {
  using enum ColumnKind;
  ByteReader reader(bytes);
  switch (column.kind) {
    case kInteger:
      row.add_integer(type, column.is_unsigned ? static_cast<int64_t>(reader.little_endian(bytes.size()))
                                               : reader.signed_little_endian(bytes.size()));
      break;
    case kYear:
      row.add_integer(type, bytes[0] == 0 ? 0 : kYearBase + bytes[0]);
      break;
    case kBit:
      row.add_integer(type, static_cast<int64_t>(reader.big_endian(bytes.size())));
      break;
    case kFloat:
      row.add_real(column, load_le<float>(bytes.data()));
      break;
    case kDouble:
      row.add_real(column, load_le<double>(bytes.data()));
      break;
    case kDecimal:
      row.add_decimal(type, STROM_TRY(unpack_decimal(bytes, column.size, column.scale)));
      break;
    case kDate:
    case kTime:
    case kTimeText:
    case kDateTime:
    case kTimestamp:
      add_logged_temporal(row, column, bytes);
      break;
    case kText:
      return row.add_text(column, as_text(bytes));
    case kEnum: {
      const uint64_t number = reader.little_endian(bytes.size());
      if (number > column.labels.size()) return corrupt("ENUM value");
      return row.add_text(column, number == 0 ? std::string_view() : column.labels[number - 1]);
    }
    case kSet:
      return add_logged_set(row, column, reader.little_endian(bytes.size()));
    case kJson:
      row.add(STROM_TRY(binary_json_text(bytes)));
      break;
    case kBytes:
    case kUuid:
    case kInet4:
    case kInet6:
      if (column.padded_bytes > 0 && bytes.size() > column.padded_bytes) return corrupt("BINARY value");
      add_logged_bytes(row, column, bytes);
  }
  return {};
}

Status split_row_image(ByteReader& reader, const TableMap& map, ByteView present, RowImage& image) {
  size_t present_count = 0;
  for (size_t i = 0; i < map.columns.size(); ++i) present_count += has_bit(present, i) ? 1 : 0;
  const ByteView nulls = reader.take((present_count + 7) / 8);
  image.assign(map.columns.size(), {});
  size_t null_index = 0;
  for (size_t i = 0; i < image.size() && !reader.failed(); ++i) {
    if (!has_bit(present, i)) continue;
    image[i].logged = true;
    if (has_bit(nulls, null_index++)) continue;
    const LogColumn& column = map.columns[i];
    image[i].bytes = as_text(reader.take(column.prefix_bytes > 0 ? reader.little_endian(column.prefix_bytes)
                                                                 : column.fixed_bytes));
  }
  return reader.failed() ? corrupt("row image") : Status();
}

bool is_in_part(const TableMap& map, const LogColumn& column, ImagePart part) {
  return !column.hidden && (part == ImagePart::kWholeRow || column.in_key || map.table->key.empty());
}

}  // namespace

RowChange row_change(EventType type) {
  using enum EventType;
  if (type == kWriteRowsV1 || type == kWriteRows || type == kCompressedWriteRows) return RowChange::kInsert;
  if (type == kDeleteRowsV1 || type == kDeleteRows || type == kCompressedDeleteRows)
    return RowChange::kDelete;
  return RowChange::kUpdate;
}

Status for_each_row_image(EventType type, ByteReader reader, const TableMap& map,
                          const std::function<Status(const RowImage& before, RowImage& image)>& each) {
  using enum EventType;
  if (type == kPartialUpdateRows) {
    return make_error(kTableBroken,
                      "a JSON update was logged in part; set binlog_row_value_options='' in every session");
  }
  const bool updates = row_change(type) == RowChange::kUpdate;
  // Version 2 has extra data, whose length includes its own two bytes.
  if (type >= kWriteRows && type <= kDeleteRows) reader.take(reader.little_endian(2) - 2);
  if (reader.packed() != map.columns.size()) reader.fail();
  const size_t bitmap_bytes = (map.columns.size() + 7) / 8;
  const ByteView present_before = reader.take(updates ? bitmap_bytes : 0);
  const ByteView present = reader.take(bitmap_bytes);
  if (reader.failed()) return corrupt("row event");
  RawBuffer inflated;
  if (type >= kCompressedWriteRows) reader = ByteReader(STROM_TRY(inflate_block(reader.rest(), inflated)));
  RowImage before;
  RowImage image;
  // An event has at least one row, although a minimal image of only defaults has no bytes.
  do {
    const size_t left = reader.rest().size();
    if (updates) STROM_TRY(split_row_image(reader, map, present_before, before));
    STROM_TRY(split_row_image(reader, map, present, image));
    if (left > 0 && reader.rest().size() == left) return corrupt("row event");
    STROM_TRY(each(before, image));
  } while (!reader.empty());
  return {};
}

std::string omission_reason(const LogColumn& column) {
  return fmt::format(
      "a change was logged without column {}; set binlog_row_image=FULL in every session "
      "(MariaDB 11.8 omits generated columns from updates even then)",
      column.name);
}

Status expect_columns(const TableMap& map, const RowImage& image, ImagePart part) {
  for (size_t i = 0; i < image.size(); ++i) {
    if (!image[i].logged && is_in_part(map, map.columns[i], part))
      return Error{kTableBroken, omission_reason(map.columns[i])};
  }
  return {};
}

std::vector<size_t> omitted_columns(const TableMap& map, const RowImage& image) {
  std::vector<size_t> omitted;
  size_t index = 0;
  for (size_t i = 0; i < image.size(); ++i) {
    if (map.columns[i].hidden) continue;
    if (!image[i].logged) omitted.push_back(index);
    ++index;
  }
  return omitted;
}

Result<SourceRow> decode_row_image(const TableMap& map, const RowImage& image, ImagePart part) {
  RowBuilder row(map.table->columns.size());
  auto target = map.table->columns.begin();
  for (size_t i = 0; i < image.size(); ++i) {
    const LogColumn& column = map.columns[i];
    if (column.hidden) continue;
    const model::DataType& type = (target++)->type;
    if (!image[i].bytes || !is_in_part(map, column, part)) {
      row.add(nullptr);
    } else if (column.field == FieldType::kCompressedBlob || column.field == FieldType::kCompressedVarchar) {
      RawBuffer storage;
      const ByteView inflated = STROM_TRY(inflate_block(as_bytes(*image[i].bytes), storage));
      STROM_TRY(add_logged(row, column, type, inflated));
    } else {
      STROM_TRY(add_logged(row, column, type, as_bytes(*image[i].bytes)));
    }
  }
  return std::move(row).finish();
}

}  // namespace strom::ingest::mysql
