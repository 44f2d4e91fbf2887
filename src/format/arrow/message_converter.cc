#include "format/arrow/message_converter.h"

#include <algorithm>
#include <cstring>

#include "base/endian.h"
#include "format/arrow/codec.h"
#include "format/arrow/flat_message.h"
#include "format/batch_limits.h"

namespace strom::format::arrow {

using model::DataType;
using model::TypeRoot;

namespace {

constexpr size_t kOffsetBits = 32;
constexpr int kWideningZstdLevel = 1;

template <class From, class To>
void widen_all(ByteView in, MutableBytes out) {
  for (size_t i = 0; i < out.size() / sizeof(To); ++i) {
    From value{};
    std::memcpy(&value, in.data() + i * sizeof(From), sizeof(From));
    const auto wide = static_cast<To>(+value);
    std::memcpy(out.data() + i * sizeof(To), &wide, sizeof(To));
  }
}

template <class From>
void widen_integers(ByteView in, size_t to_width, MutableBytes out) {
  if (to_width == 2) return widen_all<From, int16_t>(in, out);
  if (to_width == 4) return widen_all<From, int32_t>(in, out);
  widen_all<From, int64_t>(in, out);
}

}  // namespace

// Appends the buffers of one message to the output. Neighbouring stored buffers become one range.
class MessageConverter::BodyWriter {
 public:
  BodyWriter(const RecordBatchView& batch, ByteView body, Splice& out)
      : batch_(batch), body_(body), out_(out), start_(out.size()) {}

  Result<BufferRange> add(const BufferStep& step) {
    if (step.kind == BufferStep::Kind::kCopy) return copy(STROM_TRY(batch_.buffer(step.source)));
    const size_t size = (rows() * step.bits + 7) / 8 + step.extra;
    if (size > budget_) {
      return make_error(ErrorCode::kRecordTooLarge,
                        "the added or widened columns of its {} rows take more than {} bytes", rows(),
                        kMaxLogBatchBytes);
    }
    budget_ -= size;
    const size_t offset = flush();
    encoded_.truncate(0);
    if (step.kind == BufferStep::Kind::kZeros) {
      append_encoded_zeros(encoded_, batch_.compression, size);
    } else {
      Buffer raw(size);
      STROM_TRY(fill(step, raw));
      append_encoded_buffer(encoded_, batch_.compression, kWideningZstdLevel, raw);
    }
    const BufferRange range{static_cast<int64_t>(offset), static_cast<int64_t>(encoded_.size())};
    encoded_.append_zeros(-encoded_.size() % 8);
    out_.add(encoded_);
    return range;
  }

  // Writes the pending range with its padding, and returns the length of the body so far.
  size_t flush() {
    if (end_ > begin_) {
      const size_t padded = (end_ - begin_ + 7) / 8 * 8;
      const ByteView range = body_.subspan(begin_, std::min(padded, body_.size() - begin_));
      out_.add_source(range);
      out_.add_zeros(padded - range.size());
    }
    begin_ = end_ = 0;
    return out_.size() - start_;
  }

 private:
  size_t rows() const { return static_cast<size_t>(batch_.record_count); }

  Result<BufferRange> copy(BufferRange stored) {
    const auto offset = static_cast<size_t>(stored.offset);
    const auto length = static_cast<size_t>(stored.length);
    // Valid buffers do not overlap. Ones that did could multiply the size of the message.
    copied_ += length;
    if (copied_ > body_.size()) return corrupt_message("its buffers overlap");
    if (end_ == begin_ || offset != begin_ + (end_ - begin_ + 7) / 8 * 8) {
      flush();
      begin_ = offset;
    }
    end_ = offset + length;
    return BufferRange{static_cast<int64_t>(out_.size() - start_ + offset - begin_), stored.length};
  }

  Status fill(const BufferStep& step, MutableBytes raw) const {
    const BufferRange stored = STROM_TRY(batch_.buffer(step.source));
    if (step.kind == BufferStep::Kind::kFixedOffsets) {
      if (rows() * step.source_width > size_t{INT32_MAX})
        return corrupt_message(fmt::format("{} values of {} bytes", rows(), step.source_width));
      for (size_t i = 0; i <= rows(); ++i)
        store_le(raw.data() + i * sizeof(int32_t), static_cast<int32_t>(i * step.source_width));
      return {};
    }
    Buffer storage;
    size_t budget = kMaxLogBatchBytes;
    const ByteView values = STROM_TRY(
        decode_buffer(batch_.compression,
                      body_.subspan(static_cast<size_t>(stored.offset), static_cast<size_t>(stored.length)),
                      budget, storage));
    if (values.size() < rows() * step.source_width)
      return corrupt_message(fmt::format("a buffer of {} bytes for {} values", values.size(), rows()));
    if (step.kind == BufferStep::Kind::kWidenFloats) {
      widen_all<float, double>(values, raw);
    } else if (step.source_width == 1) {
      widen_integers<int8_t>(values, step.bits / 8, raw);
    } else if (step.source_width == 2) {
      widen_integers<int16_t>(values, step.bits / 8, raw);
    } else {
      widen_all<int32_t, int64_t>(values, raw);
    }
    return {};
  }

  const RecordBatchView& batch_;
  const ByteView body_;
  Splice& out_;
  const size_t start_;
  size_t begin_ = 0;  // of the range of `body_` that is not written yet
  size_t end_ = 0;
  size_t copied_ = 0;
  size_t budget_ = kMaxLogBatchBytes;
  RawBuffer encoded_;
};

MessageConverter::MessageConverter(const DataType& from, const DataType& to,
                                   const std::vector<model::ColumnSource>& sources) {
  std::vector<Layout> starts;
  for (const model::DataField& field : from.fields) {
    starts.push_back(source_);
    const Layout layout = layout_of(field.type);
    source_.nodes += layout.nodes;
    source_.buffers += layout.buffers;
  }
  for (size_t i = 0; i < sources.size(); ++i) {
    if (const auto& index = sources[i].index) {
      plan_stored(from.fields[*index].type, to.fields[i].type, starts[*index]);
    } else {
      plan_nulls(to.fields[i].type, true);
    }
  }
  identity_ = buffers_.size() == source_.buffers;
  for (size_t i = 0; i < buffers_.size(); ++i)
    identity_ = identity_ && buffers_[i].kind == BufferStep::Kind::kCopy && buffers_[i].source == i;
  for (const Compression codec : {Compression::kNone, Compression::kLz4Frame, Compression::kZstd})
    forms_[static_cast<size_t>(codec)] = MessageProjection::make_form(nodes_.size(), buffers_.size(), codec);
}

void MessageConverter::plan_stored(const DataType& from, const DataType& to, Layout start) {
  const Layout layout = layout_of(from);
  for (size_t i = 0; i < layout.nodes; ++i) nodes_.push_back({.source = start.nodes + i});
  // Arrow has one representation for CHAR and STRING, and one for all decimals.
  if (from.root == to.root || from.root == TypeRoot::kChar) {
    for (size_t i = 0; i < layout.buffers; ++i) buffers_.push_back({.source = start.buffers + i});
    return;
  }
  using Kind = BufferStep::Kind;
  decodes_ = true;
  buffers_.push_back({.source = start.buffers});
  const size_t data = start.buffers + 1;
  if (from.root == TypeRoot::kBinary) {
    buffers_.push_back({Kind::kFixedOffsets, data, value_width(from), kOffsetBits, kOffsetBits / 8});
    buffers_.push_back({.source = data});
    return;
  }
  const Kind kind = from.root == TypeRoot::kFloat ? Kind::kWidenFloats : Kind::kWidenIntegers;
  buffers_.push_back({kind, data, value_width(from), 8 * value_width(to)});
}

// The fields of a null ROW are null too; the elements of a null ARRAY or MAP do not exist.
void MessageConverter::plan_nulls(const DataType& type, bool has_rows) {
  const auto zeros = [&](size_t bits, size_t extra) {
    buffers_.push_back(
        {.kind = BufferStep::Kind::kZeros, .bits = has_rows ? bits : 0, .extra = has_rows ? extra : 0});
  };
  nodes_.push_back({.kind = has_rows ? NodeStep::Kind::kAllNull : NodeStep::Kind::kEmpty});
  zeros(1, 0);
  if (type.root == TypeRoot::kRow) {
    for (const model::DataField& field : type.fields) plan_nulls(field.type, has_rows);
  } else if (type.root == TypeRoot::kArray) {
    zeros(kOffsetBits, kOffsetBits / 8);
    plan_nulls(type.element(), false);
  } else if (type.root == TypeRoot::kMap) {
    zeros(kOffsetBits, kOffsetBits / 8);
    plan_nulls(DataType::row({{"key", type.key()}, {"value", type.value()}}), false);
  } else if (own_buffers(type.root) == 3) {
    zeros(kOffsetBits, kOffsetBits / 8);
    zeros(0, 0);
  } else {
    zeros(type.root == TypeRoot::kBoolean ? 1 : 8 * value_width(type), 0);
  }
}

Status MessageConverter::convert(ByteView message, size_t rows, Splice& out) const {
  const FlatMessage flat = STROM_TRY(FlatMessage::parse(message, kRecordBatchLimits));
  const ByteView rest = message.subspan(flat.head_size());
  const RecordBatchView batch = STROM_TRY(RecordBatchView::of(*flat, rest.size()));
  if (Layout{batch.nodes(), batch.buffers()} != source_ || static_cast<size_t>(batch.record_count) != rows) {
    return corrupt_message(fmt::format("{} rows, {} nodes and {} buffers; expected {}, {} and {}",
                                       batch.record_count, batch.nodes(), batch.buffers(), rows,
                                       source_.nodes, source_.buffers));
  }
  const MessageProjection::Form& form = forms_[static_cast<size_t>(batch.compression)];
  const Splice::Mark head = out.mark();
  out.add(form.bytes);
  const auto store_pair = [&](size_t list, size_t index, int64_t first, int64_t second) {
    uint8_t* const pair = out.at(head) + list + index * RecordBatchView::kPairSize;
    store_le(pair, first);
    store_le(pair + sizeof(int64_t), second);
  };
  for (size_t i = 0; i < nodes_.size(); ++i) {
    FieldNode node;
    if (nodes_[i].kind == NodeStep::Kind::kCopy) node = STROM_TRY(batch.node(nodes_[i].source));
    if (nodes_[i].kind == NodeStep::Kind::kAllNull) node = {batch.record_count, batch.record_count};
    store_pair(form.nodes, i, node.length, node.null_count);
  }
  BodyWriter body(batch, rest.first(static_cast<size_t>(batch.body_length)), out);
  for (size_t i = 0; i < buffers_.size(); ++i) {
    const BufferRange range = STROM_TRY(body.add(buffers_[i]));
    store_pair(form.buffers, i, range.offset, range.length);
  }
  const auto body_length = static_cast<int64_t>(body.flush());
  store_le(out.at(head) + form.record_count, batch.record_count);
  store_le(out.at(head) + form.body_length, body_length);
  return {};
}

}  // namespace strom::format::arrow
