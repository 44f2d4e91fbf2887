#include "columnar/key_set.h"

#include <algorithm>
#include <bit>

#include <arrow/api.h>
#include <arrow/util/byte_size.h>
#include <boost/container_hash/hash.hpp>

namespace strom::columnar {

namespace {

constexpr uint64_t kKeyHashFactor = 0x9E37'79B9'7F4A'7C15;
constexpr size_t kMaxSetKeys = size_t{1} << 30;

size_t slot_count(size_t keys) { return std::bit_ceil(2 * keys + 8); }
// The filter has at least 16 bits per key.
size_t filter_words(size_t keys) { return slot_count(keys) / 8; }

template <class T>
void widen_integers(const void* values, const uint32_t* selection, std::span<int64_t> to) {
  const T* typed = static_cast<const T*>(values);
  if (selection == nullptr) {
    std::copy_n(typed, to.size(), to.begin());
    return;
  }
  // NOLINTNEXTLINE(bugprone-signed-char-misuse): the values are numbers.
  for (size_t row = 0; row < to.size(); ++row) to[row] = typed[selection[row]];
}

template <class Array>
void append_views(const arrow::Array& array, std::vector<std::string_view>& to) {
  const auto& typed = static_cast<const Array&>(array);
  for (int64_t row = 0; row < array.length(); ++row) to.push_back(typed.GetView(row));
}

Status append_key_column(const arrow::Array& array, KeyValues& to) {
  const arrow::Type::type type = array.type_id();
  if (type == arrow::Type::BOOL) {
    const auto& flags = static_cast<const arrow::BooleanArray&>(array);
    for (int64_t row = 0; row < array.length(); ++row) to.integers.push_back(flags.Value(row) ? 1 : 0);
  } else if (arrow::is_signed_integer(type) || type == arrow::Type::DATE32 ||
             type == arrow::Type::TIMESTAMP) {
    const int width = array.type()->byte_width();
    to.append_integers(array.data()->GetValues<uint8_t>(1, array.offset() * width),
                       static_cast<size_t>(width), nullptr, static_cast<size_t>(array.length()));
  } else if (type == arrow::Type::STRING || type == arrow::Type::BINARY) {
    append_views<arrow::BinaryArray>(array, to.bytes);
  } else if (type == arrow::Type::FIXED_SIZE_BINARY || type == arrow::Type::DECIMAL128) {
    append_views<arrow::FixedSizeBinaryArray>(array, to.bytes);
  } else {
    return make_error(ErrorCode::kCorruptRecord, "a key set cannot hold the type {}",
                      array.type()->ToString());
  }
  return {};
}

std::vector<uint64_t> key_hashes(std::span<const KeyValues> rows, size_t first, size_t end) {
  std::vector<uint64_t> hashes(end - first);
  const auto mix = [](uint64_t& hash, uint64_t value) {
    hash = (std::rotl(hash, 32) ^ value) * kKeyHashFactor;
  };
  for (const KeyValues& column : rows) {
    if (column.bytes.empty()) {
      const int64_t* values = column.integers.data() + first;
      for (size_t i = 0; i < hashes.size(); ++i) mix(hashes[i], static_cast<uint64_t>(values[i]));
    } else {
      for (size_t i = 0; i < hashes.size(); ++i)
        mix(hashes[i], boost::hash<std::string_view>()(column.bytes[first + i]));
    }
  }
  return hashes;
}

// Nullopt if the bound is open, or cannot be compared with the integers of this type.
std::optional<int64_t> integer_bound(const format::Value& bound, const arrow::DataType& type) {
  if (type.id() == arrow::Type::TIMESTAMP) {
    const auto* time = bound.get_if<format::Timestamp>();
    constexpr int64_t kMaxBoundMillis = INT64_MAX / 2000;
    if (time == nullptr || time->millis < -kMaxBoundMillis || time->millis > kMaxBoundMillis)
      return std::nullopt;
    // Readers round a finer timestamp down, which keeps the order.
    const arrow::TimeUnit::type unit = static_cast<const arrow::TimestampType&>(type).unit();
    if (unit == arrow::TimeUnit::MILLI) return time->millis;
    if (unit == arrow::TimeUnit::MICRO) return (time->millis * 1000) + (time->nanos_of_milli / 1000);
    return std::nullopt;
  }
  if (!arrow::is_signed_integer(type.id()) && type.id() != arrow::Type::DATE32) return std::nullopt;
  if (const auto* value = bound.get_if<int8_t>()) return *value;
  if (const auto* value = bound.get_if<int16_t>()) return *value;
  if (const auto* value = bound.get_if<int32_t>()) return *value;
  if (const auto* value = bound.get_if<int64_t>()) return *value;
  return std::nullopt;
}

// The bytes of decimals are not in the order of their values, and their bounds are of neither type.
std::optional<std::string_view> bytes_bound(const format::Value& bound) {
  if (const auto* text = bound.get_if<std::string>()) return *text;
  if (const auto* bytes = bound.get_if<Buffer>())
    return std::string_view(reinterpret_cast<const char*>(bytes->data()), bytes->size());
  return std::nullopt;
}

template <class T>
void clear_outside(const std::vector<T>& values, size_t first, std::optional<T> min, std::optional<T> max,
                   std::span<uint8_t> inside) {
  for (size_t i = 0; i < inside.size(); ++i) {
    if ((min && values[first + i] < *min) || (max && values[first + i] > *max)) inside[i] = 0;
  }
}

}  // namespace

void KeyValues::append_integers(const void* values, size_t width, const uint32_t* selection, size_t count) {
  integers.resize(integers.size() + count);
  const std::span<int64_t> to = std::span(integers).last(count);
  switch (width) {
    case sizeof(int8_t):
      return widen_integers<int8_t>(values, selection, to);
    case sizeof(int16_t):
      return widen_integers<int16_t>(values, selection, to);
    case sizeof(int32_t):
      return widen_integers<int32_t>(values, selection, to);
    default:
      STROM_CHECK(width == sizeof(int64_t), "an integer of {} bytes", width);
      return widen_integers<int64_t>(values, selection, to);
  }
}

KeySet::KeySet(SchemaPtr schema) : schema_(std::move(schema)), columns_(schema_->fields().size()) {}

Status KeySet::add(const Batch& keys) {
  STROM_CHECK(slots_.empty() && keys->num_columns() >= schema_->num_fields(), "keys do not fit their set");
  const auto rows = static_cast<size_t>(keys->num_rows());
  if (rows == 0) return {};
  if (size_ + rows > kMaxSetKeys)
    return make_error(ErrorCode::kRecordTooLarge, "a key set holds at most {} keys", kMaxSetKeys);
  for (size_t i = 0; i < columns_.size(); ++i) {
    const std::shared_ptr<arrow::Array>& array = keys->columns()[i];
    const arrow::Field& field = *schema_->fields()[i];
    if (array->null_count() > 0 || !array->type()->Equals(*field.type())) {
      return make_error(
          ErrorCode::kCorruptRecord, "expected {} without nulls in key column {}, found {} with {}",
          field.type()->ToString(), field.name(), array->type()->ToString(), array->null_count());
    }
    STROM_TRY(append_key_column(*array, columns_[i]));
    if (columns_[i].bytes.empty()) {
      value_bytes_ += rows * sizeof(int64_t);
    } else {
      arrays_.push_back(array);
      value_bytes_ +=
          (rows * sizeof(std::string_view)) + static_cast<size_t>(arrow::util::TotalBufferSize(*array));
    }
  }
  size_ += rows;
  return {};
}

size_t KeySet::memory_bytes() const {
  return value_bytes_ + (slot_count(size_) * sizeof(uint32_t)) + (filter_words(size_) * sizeof(uint64_t));
}

void KeySet::build_index() {
  slots_.resize(slot_count(size_));
  filter_.resize(filter_words(size_));
  filter_shift_ = 64 - std::countr_zero(filter_.size() * 64);
  const std::vector<uint64_t> hashes = key_hashes(columns_, 0, size_);
  for (size_t row = 0; row < size_; ++row) {
    const uint64_t bit = hashes[row] >> filter_shift_;
    filter_[bit / 64] |= uint64_t{1} << (bit % 64);
    slots_[find_slot(columns_, row, hashes[row])] = static_cast<uint32_t>(row + 1);
  }
}

size_t KeySet::find_slot(std::span<const KeyValues> rows, size_t row, uint64_t hash) const {
  const auto holds_key = [&](size_t own) {
    for (size_t i = 0; i < columns_.size(); ++i) {
      const KeyValues& column = columns_[i];
      if (column.bytes.empty() ? column.integers[own] != rows[i].integers[row]
                               : column.bytes[own] != rows[i].bytes[row])
        return false;
    }
    return true;
  };
  // The keys that pass the filter share their highest bits with others, so the hash is mixed again.
  const size_t mask = slots_.size() - 1;
  size_t slot = ((hash ^ (hash >> 32)) * kKeyHashFactor >> 32) & mask;
  while (slots_[slot] != 0 && !holds_key(slots_[slot] - 1)) slot = (slot + 1) & mask;
  return slot;
}

void KeySet::probe(std::span<const KeyValues> rows, size_t first, size_t end, bool* absent) const {
  STROM_CHECK(!slots_.empty() && rows.size() == columns_.size(), "a probe does not fit its key set");
  const std::vector<uint64_t> hashes = key_hashes(rows, first, end);
  // Collecting the candidates first keeps this loop free of branches.
  std::vector<uint32_t> candidates(hashes.size() + 1);
  size_t count = 0;
  for (size_t i = 0; i < hashes.size(); ++i) {
    const uint64_t bit = hashes[i] >> filter_shift_;
    candidates[count] = static_cast<uint32_t>(i);
    count += filter_[bit / 64] >> (bit % 64) & 1;
  }
  for (const uint32_t i : std::span(candidates).first(count)) {
    if (slots_[find_slot(rows, first + i, hashes[i])] != 0) absent[first + i] = false;
  }
}

bool KeySet::may_intersect(std::span<const KeyBounds> bounds) const {
  STROM_CHECK(bounds.size() == columns_.size(), "bounds do not fit their key set");
  constexpr size_t kBlockKeys = 1024;
  for (size_t first = 0; first < size_; first += kBlockKeys) {
    std::vector<uint8_t> inside(std::min(kBlockKeys, size_ - first), 1);
    for (size_t i = 0; i < columns_.size(); ++i) {
      const auto& [min, max] = bounds[i];
      const arrow::DataType& type = *schema_->fields()[i]->type();
      if (columns_[i].bytes.empty()) {
        clear_outside(columns_[i].integers, first, integer_bound(min, type), integer_bound(max, type),
                      inside);
      } else {
        clear_outside(columns_[i].bytes, first, bytes_bound(min), bytes_bound(max), inside);
      }
    }
    if (std::ranges::find(inside, 1) != inside.end()) return true;
  }
  return false;
}

}  // namespace strom::columnar
