#include "backup_copy/archive.h"

#include <array>

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/parse_integer.h"
#include "fs/limits.h"
#include "model/server_registration.h"

namespace strom::backup_copy {

namespace {

constexpr std::string_view kArchiveMagic = "STROMMD1";
constexpr size_t kWordBytes = sizeof(uint32_t);

void append_word(Buffer& to, uint32_t value) {
  std::array<uint8_t, kWordBytes> word{};
  store_le(word.data(), value);
  append(to, word);
}

void append_field(Buffer& to, std::string_view text) {
  append_word(to, static_cast<uint32_t>(text.size()));
  append(to, as_bytes(text));
}

// The metadata store aborts on any other path.
bool is_node_path(std::string_view path) {
  return path == "/" || (path.starts_with('/') && !path.ends_with('/') && !path.contains("//"));
}

Result<std::string> take_field(ByteView& rest) {
  if (rest.size() < kWordBytes || load_le<uint32_t>(rest.data()) > rest.size() - kWordBytes)
    return make_error(ErrorCode::kCorruptRecord, "a node extends past the end of the file");
  const ByteView field = rest.subspan(kWordBytes, load_le<uint32_t>(rest.data()));
  rest = rest.subspan(kWordBytes + field.size());
  return std::string(as_text(field));
}

}  // namespace

Buffer encode_archive(const Nodes& nodes) {
  Buffer bytes(kArchiveMagic.begin(), kArchiveMagic.end());
  for (const auto& [path, data] : nodes) {
    append_field(bytes, path);
    append_field(bytes, data);
  }
  append_word(bytes, crc32c(bytes));
  return bytes;
}

Result<Nodes> parse_archive(ByteView bytes) {
  if (bytes.size() < kArchiveMagic.size() + kWordBytes || !as_text(bytes).starts_with(kArchiveMagic))
    return make_error(ErrorCode::kCorruptRecord, "expected a file that starts with {}", kArchiveMagic);
  const ByteView covered = bytes.first(bytes.size() - kWordBytes);
  const auto expected = load_le<uint32_t>(bytes.data() + covered.size());
  if (const uint32_t found = crc32c(covered); found != expected)
    return make_error(ErrorCode::kCorruptRecord, "its checksum is {:08x}, expected {:08x}", found, expected);
  Nodes nodes;
  for (ByteView rest = covered.subspan(kArchiveMagic.size()); !rest.empty();) {
    std::string path = STROM_TRY(take_field(rest));
    std::string data = STROM_TRY(take_field(rest));
    if (!is_node_path(path) || (!nodes.empty() && path <= nodes.rbegin()->first))
      return make_error(ErrorCode::kCorruptRecord, "node {} has an invalid or unsorted path", nodes.size());
    nodes.emplace_hint(nodes.end(), std::move(path), std::move(data));
  }
  return nodes;
}

async::Task<Result<std::optional<Nodes>>> read_archive(fs::FileSystem& files, async::EventLoop& loop,
                                                       std::string path, async::Deadline deadline) {
  static_assert(kMaxArchiveBytes <= fs::kMaxWholeReadBytes);
  const auto bytes = STROM_CO_TRY(co_await files.read(loop, path, deadline));
  if (!bytes) co_return std::optional<Nodes>();
  auto nodes = parse_archive(*bytes);
  if (!nodes.ok()) co_return in_context(nodes.error(), "{} is corrupt", path);
  co_return std::optional(*std::move(nodes));
}

std::string_view data_of(const Nodes& nodes, std::string_view path) {
  const auto found = nodes.find(path);
  return found == nodes.end() ? std::string_view() : found->second;
}

// '0' is the character after '/'.
Nodes subtree(const Nodes& nodes, const std::string& path) {
  Nodes found(nodes.lower_bound(path + "/"), nodes.lower_bound(path + "0"));
  if (const auto root = nodes.find(path); root != nodes.end()) found.insert(*root);
  return found;
}

void erase_subtree(Nodes& nodes, const std::string& path) {
  nodes.erase(nodes.lower_bound(path + "/"), nodes.lower_bound(path + "0"));
  nodes.erase(path);
}

Result<int64_t> counter_of(const Nodes& nodes, std::string_view path) {
  const std::string_view data = data_of(nodes, path);
  if (data.empty()) return int64_t{0};
  return model::decode_counter(as_bytes(data));
}

void set_counter(Nodes& nodes, std::string_view path, int64_t value) {
  nodes[std::string(path)] = as_text(model::encode_counter(value));
}

std::optional<int64_t> parse_decimal(std::string_view text) {
  constexpr size_t kMaxDigits = 18;
  return text.size() > kMaxDigits || text.starts_with('-') ? std::nullopt : parse_integer(text);
}

}  // namespace strom::backup_copy
