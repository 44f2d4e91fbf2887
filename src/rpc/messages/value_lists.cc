#include "rpc/messages/value_lists.h"

#include "rpc/messages/wire.h"

namespace strom::rpc {

namespace {

constexpr uint8_t kValueListTag = wire::tag(5, wire::kBytes);
constexpr uint8_t kListedValueTag = wire::tag(1, wire::kBytes);
constexpr size_t kLongestFieldHeader = 1 + protozero::max_varint_length;
// A list's size is unknown at its start. This is the size of the header for 128 to 16,383 bytes.
constexpr size_t kUsualListHeader = 3;
constexpr size_t kShortListBytes = 127;

// Returns the end of the header.
uint8_t* write_field_header(uint8_t* to, uint8_t tag, size_t size) {
  *to++ = tag;
  return to + protozero::add_varint_to_buffer(reinterpret_cast<char*>(to), size);
}

}  // namespace

void ValueListWriter::begin_list() {
  end_list();
  // A short list stays within one chunk, so that end_list() can move it.
  header_ = out_.prepare(kUsualListHeader + kShortListBytes + kLongestFieldHeader);
  out_.commit(header_ + kUsualListHeader);
  values_start_ = out_.size();
}

void ValueListWriter::add(ByteView value) {
  out_.commit(write_field_header(out_.prepare(kLongestFieldHeader), kListedValueTag, value.size()));
  out_.append(value);
}

void ValueListWriter::end_list() {
  if (header_ == nullptr) return;
  const size_t size = out_.size() - values_start_;
  if (size <= kShortListBytes) {
    uint8_t* const values = write_field_header(header_, kValueListTag, size);
    std::memmove(values, header_ + kUsualListHeader, size);
    return out_.commit(values + size);
  }
  std::array<uint8_t, kLongestFieldHeader> header;
  uint8_t* const tail = write_field_header(header.data(), kValueListTag, size) - kUsualListHeader;
  std::memcpy(header_, tail, kUsualListHeader);
  if (tail != header.data())
    insertions_.push_back({values_start_ - kUsualListHeader, Slice::copy({header.data(), tail})});
}

Payload ValueListWriter::finish() && {
  end_list();
  Payload lists;
  size_t position = 0;
  auto insertion = insertions_.begin();
  for (Slice& chunk : std::move(out_).finish()) {
    for (; insertion != insertions_.end() && insertion->position < position + chunk.size(); ++insertion) {
      const size_t before = insertion->position - position;
      lists.add(chunk.sub(0, before));
      lists.add(insertion->bytes);
      chunk = chunk.sub(before, chunk.size() - before);
      position += before;
    }
    position += chunk.size();
    lists.add(std::move(chunk));
  }
  STROM_CHECK(insertion == insertions_.end(), "a list header lies past the {} bytes of the lists", position);
  return lists;
}

}  // namespace strom::rpc
