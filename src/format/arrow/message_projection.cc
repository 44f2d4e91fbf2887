#include "format/arrow/message_projection.h"

#include "base/endian.h"
#include "format/arrow/flat_message.h"

namespace strom::format::arrow {
namespace {

// Where the buffers of a range begin and end, each with the padding up to the next one, the last up to the
// end of the body. Writes them to `into`, as they are in a body where the range begins at `at`.
Result<MessagePart> cut_buffers(const RecordBatchView& batch, size_t first, size_t count, int64_t at,
                                uint8_t* into) {
  BufferRange buffer = STROM_TRY(batch.buffer(first));
  const int64_t start = buffer.offset;
  for (size_t i = first; i < first + count; ++i) {
    const bool last = i + 1 == batch.buffers();
    const BufferRange next = last ? BufferRange{batch.body_length, 0} : STROM_TRY(batch.buffer(i + 1));
    const int64_t size = next.offset - buffer.offset;
    if (size < buffer.length || size % 8 != 0) {
      return corrupt_message(
          fmt::format("buffer {} of {} bytes at {} is followed at {}; buffers must ascend, padded to 8", i,
                      buffer.length, buffer.offset, next.offset));
    }
    store_le(into, at + buffer.offset - start);
    store_le(into + 8, buffer.length);
    into += RecordBatchView::kPairSize;
    buffer = next;
  }
  return MessagePart{static_cast<size_t>(start), static_cast<size_t>(buffer.offset - start)};
}

// The generated classes hide that they are tables.
const uint8_t* address_of(const void* table, flatbuffers::voffset_t field) {
  return static_cast<const flatbuffers::Table*>(table)->GetAddressOf(field);
}

}  // namespace

MessageProjection::MessageProjection(const std::vector<Layout>& columns, std::span<const int32_t> kept) {
  size_t nodes = 0;
  size_t buffers = 0;
  for (size_t i = 0; i < columns.size(); ++i) {
    if (!kept.empty() && static_cast<size_t>(kept.front()) == i) {
      add(nodes_, total_nodes_, columns[i].nodes);
      add(buffers_, total_buffers_, columns[i].buffers);
      nodes += columns[i].nodes;
      buffers += columns[i].buffers;
      kept = kept.subspan(1);
    }
    total_nodes_ += columns[i].nodes;
    total_buffers_ += columns[i].buffers;
  }
  for (Compression codec : {Compression::kNone, Compression::kLz4Frame, Compression::kZstd}) {
    forms_[static_cast<size_t>(codec)] = make_form(nodes, buffers, codec);
  }
}

void MessageProjection::add(std::vector<Range>& ranges, size_t first, size_t count) {
  if (!ranges.empty() && ranges.back().first + ranges.back().count == first) {
    ranges.back().count += count;
  } else {
    ranges.push_back({.first = first, .count = count});
  }
}

MessageProjection::Form MessageProjection::make_form(size_t nodes, size_t buffers, Compression compression) {
  Form form;
  // Numbers that are 0 would have no place of their own.
  append_message_head(form.bytes, {.record_count = 1,
                                   .nodes = std::vector<FieldNode>(nodes),
                                   .buffers = std::vector<BufferRange>(buffers),
                                   .compression = compression,
                                   .body_length = 8});
  const flat::Message& message = *flat::GetMessage(form.bytes.data() + kPrefixSize);
  const flat::RecordBatch& batch = *message.header_as_RecordBatch();
  const auto place = [&form](const uint8_t* at) { return static_cast<size_t>(at - form.bytes.data()); };
  form.record_count = place(address_of(&batch, flat::RecordBatch::VT_LENGTH));
  form.body_length = place(address_of(&message, flat::Message::VT_BODY_LENGTH));
  form.nodes = place(batch.nodes()->Data());
  form.buffers = place(batch.buffers()->Data());
  return form;
}

Status MessageProjection::apply(ByteView message, size_t size, Buffer& to,
                                std::vector<MessagePart>& parts) const {
  const FlatMessage flat = STROM_TRY(FlatMessage::parse(message, kRecordBatchLimits));
  const RecordBatchView batch = STROM_TRY(RecordBatchView::of(*flat, size - flat.head_size()));
  if (batch.nodes() != total_nodes_ || batch.buffers() != total_buffers_) {
    return corrupt_message(fmt::format("{} nodes and {} buffers, but its schema requires {} and {}",
                                       batch.nodes(), batch.buffers(), total_nodes_, total_buffers_));
  }
  const Form& form = forms_[static_cast<size_t>(batch.compression)];
  const size_t start = to.size();
  append(to, form.bytes);
  uint8_t* const head = to.data() + start;
  uint8_t* node = head + form.nodes;
  for (const Range range : nodes_) {
    for (size_t i = range.first; i < range.first + range.count; ++i, node += RecordBatchView::kPairSize) {
      const FieldNode found = STROM_TRY(batch.node(i));
      store_le(node, found.length);
      store_le(node + 8, found.null_count);
    }
  }
  uint8_t* buffer = head + form.buffers;
  int64_t body = 0;
  for (const Range range : buffers_) {
    MessagePart part = STROM_TRY(cut_buffers(batch, range.first, range.count, body, buffer));
    buffer += range.count * RecordBatchView::kPairSize;
    body += static_cast<int64_t>(part.size);
    part.start += flat.head_size();
    if (part.size > 0) parts.push_back(part);
  }
  store_le(head + form.record_count, batch.record_count);
  store_le(head + form.body_length, body);
  return {};
}

}  // namespace strom::format::arrow
