#include "kv/merge/bitmap64.h"

#include <array>
#include <unordered_map>

namespace strom::kv {

using format::ByteReader;
using format::corrupt_bitmap;
using format::put_fixed;

namespace {

constexpr size_t kKeySize = 6;  // bytes of the upper 48 bits, the highest first

enum class Node : uint8_t { k4, k16, k48, k256, kLeaf };
constexpr std::array<size_t, 4> kChildren{4, 16, 48, 256};  // the most that a branch has
constexpr std::array<size_t, 4> kBodySize{4, 16, 256, 32};  // which byte of the key leads to which child

struct Leaf {
  uint64_t key;
  uint64_t container;
};

// --- reading

// The leaves alone tell everything: each has its whole key.
Result<std::vector<Leaf>> read_leaves(ByteReader& from) {
  std::vector<Leaf> leaves;
  for (size_t nodes = 1; nodes > 0; --nodes) {
    const auto type = STROM_TRY(from.fixed<uint8_t>());
    const auto children = STROM_TRY(from.fixed<uint16_t>());
    const auto prefix = STROM_TRY(from.fixed<uint8_t>());
    STROM_TRY(from.bytes(prefix));
    if (type > static_cast<uint8_t>(Node::kLeaf))
      return corrupt_bitmap(fmt::format("unknown node type {}", type));
    if (type == static_cast<uint8_t>(Node::kLeaf)) {
      Leaf leaf{};
      for (const uint8_t byte : STROM_TRY(from.bytes(kKeySize))) leaf.key = leaf.key << 8 | byte;
      leaf.container = STROM_TRY(from.fixed<uint64_t>());
      leaves.push_back(leaf);
      continue;
    }
    if (children > kChildren[type]) return corrupt_bitmap(fmt::format("a node with {} children", children));
    STROM_TRY(from.bytes(kBodySize[type]));
    nodes += children;
  }
  return leaves;
}

// By their number: that of a list, and the place in it.
Result<std::unordered_map<uint64_t, BitmapContainer>> read_containers(ByteReader& from) {
  std::unordered_map<uint64_t, BitmapContainer> containers;
  const auto lists = STROM_TRY(from.fixed<uint32_t>());
  for (uint64_t list = 0; list < lists; ++list) {
    STROM_TRY(from.fixed<uint8_t>());
    const auto places = STROM_TRY(from.fixed<uint32_t>());
    for (uint64_t place = 0; place < places; ++place) {
      if (STROM_TRY(from.fixed<uint8_t>()) == 0) continue;  // free
      BitmapContainer container;
      container.kind = static_cast<BitmapContainer::Kind>(STROM_TRY(from.fixed<uint8_t>()));
      container.count = STROM_TRY(from.fixed<uint32_t>());
      STROM_TRY(read_container(from, container));
      containers.emplace(list << 32 | place, container);
    }
  }
  return containers;
}

// --- writing

uint8_t byte_of(const Leaf& leaf, size_t depth) {
  return static_cast<uint8_t>(leaf.key >> 8 * (kKeySize - 1 - depth));
}

void put_head(Buffer& to, Node type, size_t children, size_t prefix) {
  to.push_back(static_cast<uint8_t>(type));
  put_fixed(to, static_cast<uint16_t>(children));
  to.push_back(static_cast<uint8_t>(prefix));
}

// Java keeps the bytes of small nodes in integers, the first in the highest byte, and writes those
// little-endian.
size_t reversed(size_t position, size_t word) {
  return position / word * word + (word - 1 - position % word);
}

void put_body(Buffer& to, Node type, const std::vector<uint8_t>& bytes) {
  const size_t start = to.size();
  to.resize(start + kBodySize[static_cast<size_t>(type)], type == Node::k48 ? 0xff : 0);
  uint8_t* body = to.data() + start;
  for (size_t i = 0; i < bytes.size(); ++i) {
    if (type == Node::k4) body[reversed(i, 4)] = bytes[i];
    if (type == Node::k16) body[reversed(i, 8)] = bytes[i];
    if (type == Node::k48) body[reversed(bytes[i], 8)] = static_cast<uint8_t>(i);
    if (type == Node::k256) body[bytes[i] / 8] |= static_cast<uint8_t>(1 << bytes[i] % 8);
  }
}

// The tree of these leaves, which agree in the bytes before `depth`.
void put_tree(Buffer& to, std::span<const Leaf> leaves, size_t depth) {
  if (leaves.size() == 1) {
    put_head(to, Node::kLeaf, 0, 0);
    for (size_t i = 0; i < kKeySize; ++i) to.push_back(byte_of(leaves[0], i));
    put_fixed(to, leaves[0].container);
    return;
  }
  size_t branch = depth;  // the first byte in which they differ
  while (byte_of(leaves.front(), branch) == byte_of(leaves.back(), branch)) ++branch;
  std::vector<uint8_t> bytes;
  std::vector<size_t> starts;
  for (size_t i = 0; i < leaves.size(); ++i) {
    if (!bytes.empty() && bytes.back() == byte_of(leaves[i], branch)) continue;
    bytes.push_back(byte_of(leaves[i], branch));
    starts.push_back(i);
  }
  size_t type = 0;
  while (bytes.size() > kChildren[type]) ++type;
  put_head(to, static_cast<Node>(type), bytes.size(), branch - depth);
  for (size_t i = depth; i < branch; ++i) to.push_back(byte_of(leaves[0], i));
  put_body(to, static_cast<Node>(type), bytes);
  starts.push_back(leaves.size());
  for (size_t i = 0; i < bytes.size(); ++i) {
    put_tree(to, leaves.subspan(starts[i], starts[i + 1] - starts[i]), branch + 1);
  }
}

}  // namespace

Result<Bitmap64> read_bitmap64(ByteView bytes) {
  ByteReader reader(bytes, "64-bit roaring bitmap");
  Bitmap64 bitmap;
  if (STROM_TRY(reader.fixed<uint8_t>()) == 0) return bitmap;
  STROM_TRY(reader.fixed<uint64_t>());  // how many keys
  const std::vector<Leaf> leaves = STROM_TRY(read_leaves(reader));
  const auto containers = STROM_TRY(read_containers(reader));
  for (const Leaf& leaf : leaves) {
    const auto found = containers.find(leaf.container);
    if (found == containers.end())
      return corrupt_bitmap(fmt::format("container {} is missing", leaf.container));
    if (!bitmap.empty() && leaf.key <= bitmap.back().first) return corrupt_bitmap("keys out of order");
    bitmap.emplace_back(leaf.key, found->second);
    bitmap.back().second.key = static_cast<uint16_t>(leaf.key);
  }
  return bitmap;
}

Buffer write_bitmap64(const Bitmap64& bitmap) {
  Buffer bytes{bitmap.empty() ? uint8_t{0} : uint8_t{1}};
  if (bitmap.empty()) return bytes;
  put_fixed(bytes, uint64_t{bitmap.size()});
  std::vector<Leaf> leaves;
  for (const auto& [key, container] : bitmap) leaves.push_back({.key = key, .container = leaves.size()});
  put_tree(bytes, leaves, 0);
  put_fixed(bytes, uint32_t{1});  // one list
  put_fixed(bytes, int8_t{-2});   // that is not trimmed
  put_fixed(bytes, static_cast<uint32_t>(bitmap.size()));
  for (const auto& [key, container] : bitmap) {
    bytes.push_back(1);  // not free
    bytes.push_back(static_cast<uint8_t>(container.kind));
    put_fixed(bytes, container.count);
    append(bytes, container.bytes);
  }
  put_fixed(bytes, uint64_t{bitmap.size()});
  put_fixed(bytes, uint32_t{0});  // the list and the place that were used last
  put_fixed(bytes, static_cast<uint32_t>(bitmap.size() - 1));
  return bytes;
}

}  // namespace strom::kv
