#include "format/arrow/message.h"

#include <cstring>

#include <flatbuffers/flatbuffers.h>

#include "base/endian.h"
#include "format/arrow/flat_message.h"

namespace strom::format::arrow {

Error corrupt_message(std::string_view what) {
  return make_error(ErrorCode::kCorruptRecord, "corrupt Arrow message: {}", what);
}

namespace {

Result<Compression> compression_of(const flat::BodyCompression* compression) {
  if (compression == nullptr) return Compression::kNone;
  if (compression->method() != flat::BodyCompressionMethod_BUFFER) {
    return corrupt_message(
        fmt::format("unknown compression method {}", static_cast<int>(compression->method())));
  }
  switch (compression->codec()) {
    case flat::CompressionType_LZ4_FRAME:
      return Compression::kLz4Frame;
    case flat::CompressionType_ZSTD:
      return Compression::kZstd;
  }
  return corrupt_message(fmt::format("unknown codec {}", static_cast<int>(compression->codec())));
}

// The bytes of a vector of nodes or buffers. The verifier does not look at the alignment of structs in
// vectors.
template <class Vector>
ByteView bytes_of(const Vector* vector) {
  return vector == nullptr ? ByteView()
                           : ByteView(vector->Data(), vector->size() * RecordBatchView::kPairSize);
}

}  // namespace

Result<RecordBatchView> RecordBatchView::of(const flat::Message& message, size_t body_space) {
  const flat::RecordBatch* batch = message.header_as_RecordBatch();
  if (batch == nullptr) {
    return corrupt_message(
        fmt::format("header type {}, expected a record batch (3)", static_cast<int>(message.header_type())));
  }
  RecordBatchView view;
  view.record_count = batch->length();
  view.body_length = message.body_length();
  if (view.record_count < 0)
    return corrupt_message(fmt::format("invalid record count {}", view.record_count));
  if (view.body_length < 0 || static_cast<uint64_t>(view.body_length) > body_space) {
    return corrupt_message(
        fmt::format("body length {} exceeds the remaining {} bytes", view.body_length, body_space));
  }
  view.compression = STROM_TRY(compression_of(batch->compression()));
  view.nodes_ = bytes_of(batch->nodes());
  view.buffers_ = bytes_of(batch->buffers());
  return view;
}

Result<FieldNode> RecordBatchView::node(size_t index) const {
  const uint8_t* at = nodes_.data() + index * kPairSize;
  const FieldNode node{.length = load_le<int64_t>(at), .null_count = load_le<int64_t>(at + 8)};
  if (node.length >= 0 && node.null_count >= 0 && node.null_count <= node.length) return node;
  return corrupt_message(fmt::format("{} values of which {} are null", node.length, node.null_count));
}

Result<BufferRange> RecordBatchView::buffer(size_t index) const {
  const uint8_t* at = buffers_.data() + index * kPairSize;
  const BufferRange range{.offset = load_le<int64_t>(at), .length = load_le<int64_t>(at + 8)};
  if (range.offset >= 0 && range.length >= 0 && range.offset <= body_length &&
      range.length <= body_length - range.offset) {
    return range;
  }
  return corrupt_message(
      fmt::format("a buffer of {} bytes at {} in a body of {}", range.length, range.offset, body_length));
}

Result<FlatMessage> FlatMessage::parse(ByteView bytes, FlatLimits limits) {
  if (bytes.size() < kPrefixSize) return corrupt_message(fmt::format("only {} bytes", bytes.size()));
  if (load_le<uint32_t>(bytes.data()) != kContinuation) {
    return corrupt_message("it does not start with ffffffff");
  }
  const int32_t size = load_le<int32_t>(bytes.data() + 4);
  const ByteView rest = bytes.subspan(kPrefixSize);
  if (size <= 0 || size > kMaxMetadataSize || static_cast<size_t>(size) > rest.size()) {
    return corrupt_message(
        fmt::format("metadata length {} exceeds the remaining {} bytes", size, rest.size()));
  }
  FlatMessage message;
  message.head_size_ = kPrefixSize + static_cast<size_t>(size);
  message.words_.resize((static_cast<size_t>(size) + 7) / 8);
  std::memcpy(message.words_.data(), rest.data(), static_cast<size_t>(size));
  flatbuffers::Verifier verifier(reinterpret_cast<const uint8_t*>(message.words_.data()),
                                 static_cast<size_t>(size), limits.depth, limits.tables);
  if (!flat::VerifyMessageBuffer(verifier)) {
    return corrupt_message("its metadata is not a valid FlatBuffer");
  }
  return message;
}

void append_flat_message(Buffer& to, ByteView flatbuffer) {
  const size_t start = to.size();
  const size_t size = (flatbuffer.size() + 7) / 8 * 8;
  to.resize(start + kPrefixSize + size);
  store_le(to.data() + start, kContinuation);
  store_le(to.data() + start + 4, static_cast<int32_t>(size));
  std::memcpy(to.data() + start + kPrefixSize, flatbuffer.data(), flatbuffer.size());
}

Result<Message> parse_message(ByteView bytes) {
  const FlatMessage flat = STROM_TRY(FlatMessage::parse(bytes, kRecordBatchLimits));
  const ByteView body = bytes.subspan(flat.head_size());
  const RecordBatchView batch = STROM_TRY(RecordBatchView::of(*flat, body.size()));
  Message message{.metadata = {.record_count = batch.record_count,
                               .compression = batch.compression,
                               .body_length = batch.body_length},
                  .body = body.first(static_cast<size_t>(batch.body_length))};
  message.metadata.nodes.reserve(batch.nodes());
  for (size_t i = 0; i < batch.nodes(); ++i) message.metadata.nodes.push_back(STROM_TRY(batch.node(i)));
  message.metadata.buffers.reserve(batch.buffers());
  for (size_t i = 0; i < batch.buffers(); ++i) message.metadata.buffers.push_back(STROM_TRY(batch.buffer(i)));
  return message;
}

Result<std::optional<size_t>> message_size(ByteView bytes) {
  if (bytes.size() < kPrefixSize) return std::optional<size_t>();
  const int32_t size = load_le<int32_t>(bytes.data() + 4);
  const bool marked = load_le<uint32_t>(bytes.data()) == kContinuation;
  if (marked && size == 0) return std::optional<size_t>(0);
  const bool plausible = marked && size > 0 && size <= kMaxMetadataSize;
  if (plausible && bytes.size() - kPrefixSize < static_cast<size_t>(size)) return std::optional<size_t>();
  const FlatMessage flat = STROM_TRY(FlatMessage::parse(bytes, kSchemaLimits));
  if (flat->body_length() < 0) {
    return corrupt_message(fmt::format("invalid body length {}", flat->body_length()));
  }
  return std::optional<size_t>(flat.head_size() + static_cast<size_t>(flat->body_length()));
}

Result<size_t> message_head_size(ByteView bytes) {
  const bool marked = bytes.size() >= kPrefixSize && load_le<uint32_t>(bytes.data()) == kContinuation;
  const int32_t size = marked ? load_le<int32_t>(bytes.data() + 4) : 0;
  if (size > 0 && size <= kMaxMetadataSize) return kPrefixSize + static_cast<size_t>(size);
  return corrupt_message("no metadata at its start");
}

void append_message_head(Buffer& to, const RecordBatchMetadata& metadata) {
  STROM_CHECK(metadata.body_length % 8 == 0, "invalid body length {}", metadata.body_length);
  flatbuffers::FlatBufferBuilder builder;
  // A flatbuffer grows from its end, so the order of these calls is the order of the bytes; it is that of
  // Arrow's writer.
  std::vector<flat::FieldNode> nodes;
  nodes.reserve(metadata.nodes.size());
  for (const FieldNode& node : metadata.nodes) nodes.emplace_back(node.length, node.null_count);
  std::vector<flat::Buffer> buffers;
  buffers.reserve(metadata.buffers.size());
  for (const BufferRange& range : metadata.buffers) buffers.emplace_back(range.offset, range.length);
  auto nodes_at = builder.CreateVectorOfStructs(nodes);
  auto buffers_at = builder.CreateVectorOfStructs(buffers);
  flatbuffers::Offset<flat::BodyCompression> compression_at;
  if (metadata.compression != Compression::kNone) {
    bool zstd = metadata.compression == Compression::kZstd;
    compression_at = flat::CreateBodyCompression(
        builder, zstd ? flat::CompressionType_ZSTD : flat::CompressionType_LZ4_FRAME);
  }
  flat::RecordBatchBuilder batch(builder);
  batch.add_length(metadata.record_count);
  batch.add_nodes(nodes_at);
  batch.add_buffers(buffers_at);
  batch.add_compression(compression_at);
  auto batch_at = batch.Finish();
  flat::MessageBuilder message(builder);
  message.add_header_type(flat::MessageHeader_RecordBatch);
  message.add_header(batch_at.Union());
  message.add_version(flat::MetadataVersion_V5);
  message.add_body_length(metadata.body_length);
  builder.Finish(message.Finish());

  append_flat_message(to, {builder.GetBufferPointer(), builder.GetSize()});
}

}  // namespace strom::format::arrow
