#include "remote/index_builder.h"

#include <algorithm>

#include "log/index_file.h"

namespace strom::remote {

namespace {

constexpr size_t kBuiltIndexIntervalBytes = 16 << 10;

template <class Entry>
void append_index_entry(Buffer& index, const Entry& entry) {
  index.resize(index.size() + Entry::kSize);
  entry.encode(index.data() + index.size() - Entry::kSize);
}

}  // namespace

void IndexBuilder::add(const format::LogBatchHeader& header, ByteView batch, model::Offset start,
                       size_t position) {
  if (const auto time = log::record_time(header, batch)) spans_.add(header, *time, position);
  const bool is_newer = header.commit_timestamp > newest_;
  newest_ = std::max(newest_, header.commit_timestamp);
  if (position - indexed_position_ < kBuiltIndexIntervalBytes) return;
  indexed_position_ = position;
  append_index_entry(offsets_, log::OffsetEntry{static_cast<int32_t>(header.last_offset() - start),
                                                static_cast<int32_t>(position)});
  if (is_newer)
    append_index_entry(times_,
                       log::TimeEntry{newest_.value, static_cast<int32_t>(header.base_offset - start)});
}

}  // namespace strom::remote
