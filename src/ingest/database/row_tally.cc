#include "ingest/database/row_tally.h"

#include <algorithm>
#include <filesystem>

#include <fcntl.h>
#include <unistd.h>

namespace strom::ingest::database {

namespace {

template <class T>
void append_bits(std::string& bytes, T number) {
  bytes.append(reinterpret_cast<const char*>(&number), sizeof(number));
}

// Appends bytes that no other value of the same column begins with.
void append_identity(std::string& bytes, const format::Value& value) {
  bytes += static_cast<char>(value.data().index());
  const auto append_text = [&](std::string_view text) {
    append_bits(bytes, text.size());
    bytes += text;
  };
  const auto append = [&]<class T>(const T& datum) {
    if constexpr (std::is_arithmetic_v<T>) {
      append_bits(bytes, datum);
    } else if constexpr (std::is_same_v<T, std::string>) {
      append_text(datum);
    } else if constexpr (std::is_same_v<T, Buffer>) {
      append_text(as_text(datum));
    } else if constexpr (std::is_same_v<T, format::Decimal>) {
      append_bits(bytes, datum.unscaled);
      append_bits(bytes, datum.scale);
    } else if constexpr (std::is_same_v<T, format::Timestamp>) {
      append_bits(bytes, datum.millis);
      append_bits(bytes, datum.nanos_of_milli);
    } else if constexpr (std::is_same_v<T, format::ArrayValue>) {
      append_bits(bytes, datum.elements.size());
      for (const format::Value& element : datum.elements) append_identity(bytes, element);
    } else if constexpr (!std::is_same_v<T, format::Null>) {
      append_text(format::debug_text(value));
    }
  };
  std::visit(append, value.data());
}

Error tally_file_error(int number) {
  return make_error(ErrorCode::kInvalidConfig,
                    "failed to use a temporary file for the comparison: {}; it needs 16 bytes per row in the "
                    "server's TMPDIR",
                    std::generic_category().message(number));
}

}  // namespace

RowHash hash_row(const format::RowValue& row, std::span<const size_t> columns) {
  std::string bytes;
  bytes.reserve(256);
  for (const size_t column : columns) append_identity(bytes, row.fields[column]);
  return std::hash<std::string>{}(bytes) & ~uint64_t{1};
}

RowTally::~RowTally() {
  if (file_ >= 0) ::close(file_);
}

Status RowTally::add(Side side, std::span<const RowHash> rows) {
  for (const RowHash row : rows) {
    Partition& partition = partitions_[row >> 56];
    partition.entries.push_back(row | static_cast<uint64_t>(side));
    if (partition.entries.size() == block_rows_) STROM_TRY(spill(partition));
  }
  return {};
}

Status RowTally::spill(Partition& partition) {
  if (file_ < 0) {
    std::error_code error;
    std::string path = std::filesystem::temp_directory_path(error) / "strom-ingest-XXXXXX";
    if (error) return tally_file_error(error.value());
    file_ = ::mkostemp(path.data(), O_CLOEXEC);
    if (file_ < 0) return tally_file_error(errno);
    ::unlink(path.c_str());
  }
  const size_t bytes = block_rows_ * sizeof(uint64_t);
  const ssize_t written = ::pwrite(file_, partition.entries.data(), bytes, file_bytes_);
  if (std::cmp_not_equal(written, bytes)) return tally_file_error(written < 0 ? errno : ENOSPC);
  partition.blocks.push_back(file_bytes_);
  partition.entries.clear();
  file_bytes_ += written;
  return {};
}

Result<std::vector<uint64_t>> RowTally::take(Partition& partition) const {
  std::vector<uint64_t> entries = std::move(partition.entries);
  const size_t bytes = block_rows_ * sizeof(uint64_t);
  for (const int64_t offset : partition.blocks) {
    entries.resize(entries.size() + block_rows_);
    const ssize_t read = ::pread(file_, &entries[entries.size() - block_rows_], bytes, offset);
    if (std::cmp_not_equal(read, bytes)) return tally_file_error(read < 0 ? errno : EIO);
  }
  return entries;
}

Result<RowTally::Totals> RowTally::finish(size_t max_missing_rows) {
  Totals totals;
  for (Partition& partition : partitions_) {
    std::vector<uint64_t> entries = STROM_TRY(take(partition));
    std::ranges::sort(entries);
    for (size_t i = 0; i < entries.size();) {
      const RowHash row = entries[i] & ~uint64_t{1};
      int64_t in_source = 0;
      int64_t in_target = 0;
      for (; i < entries.size() && entries[i] >> 1 == row >> 1; ++i)
        ++(entries[i] == row ? in_source : in_target);
      totals.target_rows += in_target;
      totals.missing += std::max<int64_t>(in_source - in_target, 0);
      totals.extra += std::max<int64_t>(in_target - in_source, 0);
      totals.ambiguous = totals.ambiguous || (in_source > in_target && in_target > 0);
      if (in_source > in_target && totals.missing_rows.size() < max_missing_rows)
        totals.missing_rows[row] = in_source - in_target;
    }
  }
  return totals;
}

}  // namespace strom::ingest::database
