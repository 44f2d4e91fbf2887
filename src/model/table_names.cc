#include "model/table_names.h"

#include <charconv>
#include <string_view>

namespace strom::model {

namespace {

// Removes `prefix` and the number after it from the front of `text`, if it has both.
std::optional<int64_t> take_prefixed_id(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return std::nullopt;
  int64_t id = 0;
  const auto [end, error] = std::from_chars(text.data() + prefix.size(), text.data() + text.size(), id);
  if (error != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return id;
}

bool remove_trailing_phrase(std::string& text, std::string_view phrase) {
  if (!text.ends_with(phrase)) return false;
  text.resize(text.size() - phrase.size());
  return true;
}

}  // namespace

Error with_table_name(Error error, TableId table, const TablePath& path, const PartitionNames& partitions) {
  std::string named;
  for (std::string_view text = error.message; !text.empty();) {
    if (std::string_view rest = text; take_prefixed_id(rest, "table ID ") == table.value) {
      named += fmt::format("table {}", path);
      text = rest;
      continue;
    }
    std::string_view rest = text;
    const bool is_of_table = take_prefixed_id(rest, "bucket ") == table.value;
    const auto partition = take_prefixed_id(rest, "/p");
    const auto bucket = take_prefixed_id(rest, "/b");
    if (!is_of_table || !bucket) {
      named += text.front();
      text.remove_prefix(1);
      continue;
    }
    text = rest;
    const auto name = partition ? partitions(PartitionId(*partition)) : std::nullopt;
    const std::string place = PhysicalTablePath{path, name}.to_string();
    if (remove_trailing_phrase(named, "the table of ")) {
      named += fmt::format("table {}", path);
    } else if (remove_trailing_phrase(named, "the partition of ")) {
      named += fmt::format("{} {}", name ? "partition" : "a partition of", place);
    } else {
      named += fmt::format("bucket {} of {}{}", *bucket, partition && !name ? "a partition of " : "", place);
    }
  }
  error.message = std::move(named);
  return error;
}

}  // namespace strom::model
