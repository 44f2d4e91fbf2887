#include "model/local_paths.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "base/check.h"
#include "base/parse_integer.h"
#include "base/strings.h"

namespace strom::model::local_paths {
namespace {

constexpr size_t kOffsetDigits = 20;

constexpr std::array<std::string_view, 5> kSuffixes = {kLogSuffix, kIndexSuffix, kTimeIndexSuffix,
                                                       kWriterSnapshotSuffix, kRecordTimesSuffix};

template <class Number>
std::optional<Number> number(std::string_view text) {
  return text.starts_with('-') ? std::nullopt : parse_integer<Number>(text);
}

std::string parent_dir(const PhysicalTablePath& path, const TableBucket& bucket) {
  STROM_CHECK(path.partition.has_value() == bucket.partition.has_value(), "{} {}", path, bucket);
  return bucket.partition ? partition_dir(path, bucket.table, *bucket.partition)
                          : table_dir(path.path, bucket.table);
}

struct NameAndId {
  std::string name;
  int64_t id;
};

// "name-12" with separator "-", "name-p12" with separator "-p". Names may hold the separator, so the last one
// counts.
std::optional<NameAndId> split_id(std::string_view text, std::string_view separator) {
  size_t at = text.rfind(separator);
  if (at == std::string_view::npos || at == 0) return std::nullopt;
  auto id = number<int64_t>(text.substr(at + separator.size()));
  if (!id) return std::nullopt;
  return NameAndId{std::string(text.substr(0, at)), *id};
}

// The path with another beginning of its last name.
std::string renamed(std::string_view path, std::string_view from, std::string_view to) {
  const size_t name = path.rfind('/') + 1;  // 0 without a slash
  STROM_CHECK(path.substr(name).starts_with(from), "{}", path);
  return fmt::format("{}{}{}", path.substr(0, name), to, path.substr(name + from.size()));
}

}  // namespace

std::string table_dir(const TablePath& path, TableId id) {
  return fmt::format("{}/{}-{}", path.database, public_name(path.table), id);
}

std::string partition_dir(const PhysicalTablePath& path, TableId table, PartitionId partition) {
  return fmt::format("{}/{}-p{}", table_dir(path.path, table), path.partition.value_or(""), partition);
}

std::string log_dir(const PhysicalTablePath& path, const TableBucket& bucket) {
  return fmt::format("{}/log-{}", parent_dir(path, bucket), bucket.bucket);
}

std::string kv_dir(const PhysicalTablePath& path, const TableBucket& bucket) {
  return fmt::format("{}/kv-{}", parent_dir(path, bucket), bucket.bucket);
}

std::string kv_dir_beside(std::string_view log_dir) { return renamed(log_dir, "log-", "kv-"); }
std::string log_dir_beside(std::string_view kv_dir) { return renamed(kv_dir, "kv-", "log-"); }

std::optional<BucketDir> parse_bucket_dir(std::string_view relative_path) {
  auto parts = split(relative_path, '/', /*blanks=*/"");
  if (parts.size() != 3 && parts.size() != 4) return std::nullopt;
  std::string_view last = parts.back();
  bool is_kv = last.starts_with("kv-");
  if (!is_kv && !last.starts_with("log-")) return std::nullopt;
  auto bucket = number<int32_t>(last.substr(is_kv ? 3 : 4));
  auto table = split_id(parts[1], "-");
  if (!bucket || !table || parts[0].empty()) return std::nullopt;

  BucketDir dir{.path = {.path = {std::string(parts[0]), table->name}, .partition = std::nullopt},
                .bucket = {TableId(table->id), std::nullopt, BucketId(*bucket)},
                .is_kv = is_kv};
  if (parts.size() == 4) {
    auto partition = split_id(parts[2], "-p");
    if (!partition) return std::nullopt;
    dir.path.partition = partition->name;
    dir.bucket.partition = PartitionId(partition->id);
  }
  return dir;
}

std::string log_file(LogFileKind kind, Offset offset) {
  return fmt::format("{:020}{}", offset.value, kSuffixes[static_cast<size_t>(kind)]);
}

std::optional<LogFile> parse_log_file(std::string_view name) {
  bool deleted = name.ends_with(kDeletedSuffix);
  if (deleted) name.remove_suffix(kDeletedSuffix.size());
  if (name.size() <= kOffsetDigits) return std::nullopt;
  auto offset = number<int64_t>(name.substr(0, kOffsetDigits));
  auto suffix = std::ranges::find(kSuffixes, name.substr(kOffsetDigits));
  if (!offset || suffix == kSuffixes.end()) return std::nullopt;
  return LogFile{static_cast<LogFileKind>(suffix - kSuffixes.begin()), Offset(*offset), deleted};
}

}  // namespace strom::model::local_paths
