// Shape: a schema of any format, reduced to what decides about columns. Layout: the columns of a shape. A
// decoder compiles both once per schema, reads each record into a raw value, and has the layout flatten it.
// Pure; any thread.
#pragma once

#include "ingest/topic/scalar.h"

namespace strom::ingest::topic {

struct ShapeNode {
  // Each comment gives the raw value, which may always be null instead.
  enum class Kind : uint8_t {
    kScalar,    // see Scalar::Form
    kRecord,    // a RowValue with one field per member
    kArray,     // an ArrayValue of the one member
    kMap,       // a MapValue of the two members
    kUnion,     // a RowValue of a member's index and its value
    kOptional,  // that of the one member, which is not optional itself
  };
  struct Member {
    std::string name;
    size_t node = 0;
    bool required = false;  // Only JSON needs this and `nullable` checked.
  };
  Kind kind = Kind::kScalar;
  Scalar scalar = {};
  std::vector<Member> members = {};
  bool nullable = true;
};

// Nodes refer to each other by index, and may form cycles.
struct Shape {
  std::vector<ShapeNode> nodes;
  size_t root = 0;

  // Looks through an optional node.
  const ShapeNode& operator[](size_t index) const {
    const ShapeNode& node = nodes[index];
    return node.kind == ShapeNode::Kind::kOptional ? nodes[node.members[0].node] : node;
  }
  size_t add(ShapeNode node) {
    nodes.push_back(std::move(node));
    return nodes.size() - 1;
  }
};

class Layout {
 public:
  // Fails with kTableStops for too many columns, and with kBadRecord if an envelope lacks `op` or `after`.
  static Result<Layout> make(Shape shape, const Naming& naming);

  const Shape& shape() const { return shape_; }
  // Returns every column of a value that is present.
  Result<Record> flatten(format::Value raw) const;

 private:
  struct Leaf {
    std::string name;
    std::vector<size_t> path;  // member indexes, from the root or from `after`
    size_t node = 0;
    model::DataType type;
  };
  Status add_leaves(Leaf leaf, std::vector<const ShapeNode*>& enclosing);

  Shape shape_;
  std::vector<Leaf> leaves_;
  bool as_json_ = false;
  std::optional<size_t> operation_;  // members of an envelope
  std::optional<size_t> after_;
  std::optional<size_t> source_;
  std::optional<size_t> lsn_;  // a member of that
};

Error not_an_envelope();

}  // namespace strom::ingest::topic
