#include "kafka/codec.h"

#include <algorithm>
#include <bit>

#include "base/endian.h"

namespace strom::kafka {
namespace {

// No field has this tag, so a search for it skips them all.
constexpr uint32_t kEveryTag = UINT32_MAX;

}  // namespace

void Codec::fail(const char* reason) {
  if (failure_ == nullptr) failure_ = reason;
}

Status Codec::status() const {
  if (failure_ == nullptr) return {};
  return error(Code::kInvalidRequest, "malformed message at byte {} of {}: {}", position_, input_.size(),
               failure_);
}

const uint8_t* Codec::take(size_t size) {
  if (size > input_.size() - position_) fail("it is truncated");
  if (failure_ != nullptr) return nullptr;
  position_ += size;
  return input_.data() + position_ - size;
}

template <class T>
void Codec::integer(T& value) {
  if (!reads_) {
    output_.resize(output_.size() + sizeof(T));
    store_be(output_.data() + output_.size() - sizeof(T), value);
  } else if (const uint8_t* at = take(sizeof(T))) {
    value = load_be<T>(at);
  }
}

uint32_t Codec::read_varint() {
  uint64_t value = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    const uint8_t* at = take(1);
    if (at == nullptr) return 0;
    value |= uint64_t{*at & 0x7fU} << shift;
    if (*at < 0x80 && value <= UINT32_MAX) return static_cast<uint32_t>(value);
  }
  fail("a varint exceeds 32 bits");
  return 0;
}

void Codec::write_varint(uint32_t value) {
  for (; value >= 0x80; value >>= 7) output_.push_back(static_cast<uint8_t>(value | 0x80));
  output_.push_back(static_cast<uint8_t>(value));
}

Codec::Length Codec::length(Length written, bool is_string) {
  STROM_CHECK(reads_ || written.value_or(0) < INT32_MAX, "a field has {} bytes or elements", *written);
  int64_t size = written ? static_cast<int64_t>(*written) : -1;
  if (flexible_ && reads_) {
    size = int64_t{read_varint()} - 1;
  } else if (flexible_) {
    write_varint(static_cast<uint32_t>(size + 1));
  } else if (is_string) {
    auto narrow = static_cast<int16_t>(size);
    integer(narrow);
    size = narrow;
  } else {
    auto narrow = static_cast<int32_t>(size);
    integer(narrow);
    size = narrow;
  }
  if (reads_ && size < -1) fail("a length is negative");
  if (reads_ && size > static_cast<int64_t>(input_.size() - position_)) fail("a length exceeds the message");
  if (is_string && size > int64_t{kMaxStringBytes}) fail("a string exceeds 32767 bytes");
  return size < 0 || failure_ != nullptr ? std::nullopt : Length(static_cast<size_t>(size));
}

Codec::Length Codec::array_length(Length written) {
  const Length count = length(written, false);
  if (!reads_ || !count) return count;
  elements_ += *count;
  if (elements_ <= kMaxArrayElements) return count;
  fail("its arrays have more than 100000 elements");
  return std::nullopt;
}

size_t Codec::required(Length length) {
  if (!length) fail("a field is null, but must not be");
  return length.value_or(0);
}

Codec::Length Codec::find_tag(uint32_t tag) {
  if (!std::exchange(tags_.begun, true)) tags_.unread = read_varint();
  while (tags_.unread > 0 && failure_ == nullptr) {
    const size_t begin = position_;
    const uint32_t found = read_varint();
    if (found > tag) {
      position_ = begin;
      break;
    }
    --tags_.unread;
    if (++elements_ > kMaxArrayElements) fail("it has more than 100000 tagged fields and array elements");
    const uint32_t size = read_varint();
    if (found == tag && found != kEveryTag) return position_ + size;
    (void)take(size);
  }
  return std::nullopt;
}

Codec::Length Codec::begin_tag(uint32_t tag) {
  if (!std::exchange(tags_.begun, true)) {
    tags_.count_at = output_.size();
    write_varint(0);
  }
  uint8_t& count = output_[tags_.count_at];
  STROM_CHECK(count < 0x7f, "a struct has too many tagged fields");
  ++count;
  write_varint(tag);
  return output_.size();
}

void Codec::end_tag(size_t mark) {
  if (reads_) {
    if (position_ != mark) fail("a tagged field does not have its stated size");
    return;
  }
  STROM_CHECK(gaps_.empty() || gaps_.back() < mark, "a tagged field has external bytes");
  // The size precedes the value, but is only known now.
  const size_t end = output_.size();
  write_varint(static_cast<uint32_t>(end - mark));
  std::rotate(output_.data() + mark, output_.data() + end, output_.data() + output_.size());
}

void Codec::tagged_fields() {
  if (!flexible_) return;
  if (reads_) {
    (void)find_tag(kEveryTag);
  } else if (!tags_.begun) {
    write_varint(0);
  }
  tags_ = {};
}

void Codec::field(int8_t& value) {
  if (!reads_) return output_.push_back(static_cast<uint8_t>(value));
  if (const uint8_t* at = take(1)) value = static_cast<int8_t>(*at);
}

void Codec::field(bool& value) {
  int8_t byte = value ? 1 : 0;
  field(byte);
  value = byte != 0;
}

void Codec::field(int16_t& value) { integer(value); }
void Codec::field(int32_t& value) { integer(value); }
void Codec::field(int64_t& value) { integer(value); }

void Codec::field(uint16_t& value) {
  auto bits = std::bit_cast<int16_t>(value);
  integer(bits);
  value = std::bit_cast<uint16_t>(bits);
}

void Codec::field(double& value) {
  auto bits = std::bit_cast<int64_t>(value);
  integer(bits);
  value = std::bit_cast<double>(bits);
}

void Codec::field(Code& value) {
  auto number = static_cast<int16_t>(value);
  integer(number);
  value = static_cast<Code>(number);
}

void Codec::field(Uuid& value) {
  if (!reads_) return append(output_, value);
  if (const uint8_t* at = take(value.size())) std::copy_n(at, value.size(), value.begin());
}

void Codec::text(std::string& value, size_t size) {
  if (!reads_) return append(output_, as_bytes(value).first(size));
  if (const uint8_t* at = take(size)) value = as_text({at, size});
}

void Codec::field(std::string& value) {
  text(value, required(length(std::min(value.size(), kMaxStringBytes), true)));
}

void Codec::field(std::optional<std::string>& value) {
  const Length size = length(value ? Length(std::min(value->size(), kMaxStringBytes)) : std::nullopt, true);
  if (!size) return value.reset();
  text(value ? *value : value.emplace(), *size);
}

void Codec::bytes(Slice& value, size_t size) {
  if (!reads_) return append(output_, value.view());
  if (take(size) != nullptr) value = input_.sub(position_ - size, size);
}

void Codec::field(Slice& value) { bytes(value, required(length(value.size(), false))); }

void Codec::field(std::optional<Slice>& value) {
  const Length size = length(value ? Length(value->size()) : std::nullopt, false);
  if (!size) return value.reset();
  bytes(value ? *value : value.emplace(), *size);
}

void Codec::field(Records& value) {
  bytes(value.bytes, length(value.bytes.size() + value.external, false).value_or(0));
  if (!reads_ && value.external > 0) gaps_.push_back(output_.size());
}

}  // namespace strom::kafka
