// MessageProjection: cuts columns out of record batch messages. It makes the head of the result, and says
// which ranges of the source's body follow it; no column is decoded or copied, and nothing is looked at that
// belongs to other columns. Immutable; any thread. Format: docs/formats/projection.md.
#pragma once

#include <array>
#include <span>
#include <vector>

#include "format/arrow/layout.h"
#include "format/arrow/message.h"

namespace strom::format::arrow {

// Of the message that was projected.
struct MessagePart {
  size_t start = 0;
  size_t size = 0;
};

class MessageProjection {
 public:
  MessageProjection() = default;
  // `columns`: those of the source, in their order; `kept`: the positions of some of them, ascending.
  MessageProjection(const std::vector<Layout>& columns, std::span<const int32_t> kept);

  // `message`: at least what comes before its body (message_head_size); `size`: of all of it. Appends the new
  // head to `to`, and the ranges that follow it to `parts`. kCorruptRecord if it isn't a message with such
  // columns, or if their buffers can't be cut out: they must ascend, padded to 8.
  Status apply(ByteView message, size_t size, Buffer& to, std::vector<MessagePart>& parts) const;
  // A new head has at most so many bytes.
  size_t largest_head() const { return forms_.back().bytes.size(); }

  // A head whose numbers are still to be filled in, and where they are.
  struct Form {
    Buffer bytes;
    size_t record_count = 0;
    size_t body_length = 0;
    size_t nodes = 0;
    size_t buffers = 0;
  };
  static Form make_form(size_t nodes, size_t buffers, Compression compression);

 private:
  // Neighbouring columns that are kept, as ranges of the flattened layout.
  struct Range {
    size_t first = 0;
    size_t count = 0;
  };
  static void add(std::vector<Range>& ranges, size_t first, size_t count);

  std::vector<Range> nodes_;
  std::vector<Range> buffers_;
  // Nodes and buffers that a message with all columns has.
  size_t total_nodes_ = 0;
  size_t total_buffers_ = 0;
  std::array<Form, 3> forms_;  // for each compression
};

}  // namespace strom::format::arrow
