#include "http/api/cursor.h"

#include <array>
#include <iterator>

#include "base/options_value.h"
#include "base/parse_integer.h"

namespace strom::http {

namespace {

// Three numbers of at least -1, of which the second is a bucket.
std::optional<std::array<int64_t, 3>> parse_triple(std::string_view text) {
  const auto parts = split(text, '.');
  std::array<int64_t, 3> numbers{};
  if (parts.size() != numbers.size()) return std::nullopt;
  for (size_t i = 0; i < numbers.size(); ++i) {
    const auto number = parse_integer(parts[i], -1);
    if (!number) return std::nullopt;
    numbers[i] = *number;
  }
  if (numbers[1] > INT32_MAX) return std::nullopt;
  return numbers;
}

}  // namespace

std::string Cursor::to_string() const {
  std::string text = fmt::format("{}.{}.{}", table, bucket ? bucket->value : -1, newest_partition);
  for (const auto& [key, offset] : next) {
    fmt::format_to(std::back_inserter(text), "_{}.{}.{}", key.partition ? key.partition->value : -1,
                   key.bucket, offset);
  }
  return partition ? text + "~" + *partition : text;
}

Result<Cursor> Cursor::parse(std::string_view text) {
  Error invalid{ErrorCode::kInvalidConfig, "invalid cursor; expected the cursor of an earlier response"};
  Cursor cursor;
  if (const size_t mark = text.find('~'); mark != std::string_view::npos) {
    cursor.partition = text.substr(mark + 1);
    text = text.substr(0, mark);
  }
  const auto parts = split(text, '_');
  const auto head = parse_triple(parts.front());
  if (!head || parts.size() > kMaxCursorBuckets + 1) return invalid;
  const auto [table, bucket, newest] = *head;
  cursor.table = model::TableId(table);
  if (bucket >= 0) cursor.bucket = model::BucketId(static_cast<int32_t>(bucket));
  cursor.newest_partition = model::PartitionId(newest);
  for (size_t i = 1; i < parts.size(); ++i) {
    const auto entry = parse_triple(parts[i]);
    if (!entry) return invalid;
    const auto [partition, id, offset] = *entry;
    model::TableBucket key{cursor.table, std::nullopt, model::BucketId(static_cast<int32_t>(id))};
    if (partition >= 0) key.partition = model::PartitionId(partition);
    cursor.next[key] = model::Offset(offset);
  }
  return cursor;
}

}  // namespace strom::http
