#include "log/journal_record.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/endian.h"

namespace strom::log {
namespace {

constexpr uint32_t kJournalMagic = 0x314a5453;  // "STJ1"
constexpr size_t kJournalCrcAt = 4;
constexpr size_t kJournalGenerationAt = 8;
constexpr size_t kJournalLengthAt = 16;
constexpr size_t kJournalEntryHeaderBytes = 12;

// Appends the entries of a record's body. Returns false, and appends none, if the body is malformed.
bool parse_journal_entries(ByteView body, std::vector<JournalEntry>& entries) {
  const size_t before = entries.size();
  while (body.size() >= kJournalEntryHeaderBytes) {
    const size_t name_bytes = load_le<uint32_t>(body.data());
    const size_t data_bytes = load_le<uint32_t>(body.data() + 4);
    const ByteView rest = body.subspan(kJournalEntryHeaderBytes);
    if (name_bytes + data_bytes > rest.size()) break;
    entries.push_back({.segment = as_text(rest.first(name_bytes)),
                       .position = load_le<uint32_t>(body.data() + 8),
                       .bytes = rest.subspan(name_bytes, data_bytes)});
    body = rest.subspan(name_bytes + data_bytes);
  }
  if (!body.empty()) entries.resize(before);
  return body.empty();
}

}  // namespace

Buffer encode_journal_record(uint64_t generation, std::span<const JournalEntry> entries) {
  size_t size = kJournalHeaderBytes;
  for (const JournalEntry& entry : entries)
    size += kJournalEntryHeaderBytes + entry.segment.size() + entry.bytes.size();
  STROM_CHECK(size <= UINT32_MAX, "a journal record of {} bytes", size);
  Buffer record(size);
  uint8_t* at = record.data() + kJournalHeaderBytes;
  for (const JournalEntry& entry : entries) {
    STROM_CHECK(entry.position <= UINT32_MAX, "segment position {} is out of range", entry.position);
    store_le(at, static_cast<uint32_t>(entry.segment.size()));
    store_le(at + 4, static_cast<uint32_t>(entry.bytes.size()));
    store_le(at + 8, static_cast<uint32_t>(entry.position));
    at = std::ranges::copy(as_bytes(entry.segment), at + kJournalEntryHeaderBytes).out;
    at = std::ranges::copy(entry.bytes, at).out;
  }
  store_le(record.data(), kJournalMagic);
  store_le(record.data() + kJournalGenerationAt, generation);
  store_le(record.data() + kJournalLengthAt, static_cast<uint32_t>(size - kJournalHeaderBytes));
  store_le(record.data() + kJournalCrcAt, crc32c(ByteView(record).subspan(kJournalGenerationAt)));
  return record;
}

std::vector<JournalEntry> parse_journal(ByteView journal) {
  std::vector<JournalEntry> entries;
  std::optional<uint64_t> first_generation;
  while (journal.size() >= kJournalHeaderBytes && load_le<uint32_t>(journal.data()) == kJournalMagic) {
    const auto generation = load_le<uint64_t>(journal.data() + kJournalGenerationAt);
    const size_t size = kJournalHeaderBytes + load_le<uint32_t>(journal.data() + kJournalLengthAt);
    if (generation != first_generation.value_or(generation) || size > journal.size()) break;
    const ByteView record = journal.first(size);
    if (crc32c(record.subspan(kJournalGenerationAt)) != load_le<uint32_t>(record.data() + kJournalCrcAt))
      break;
    if (!parse_journal_entries(record.subspan(kJournalHeaderBytes), entries)) break;
    first_generation = generation;
    journal = journal.subspan(size);
  }
  return entries;
}

std::optional<size_t> find_journal_damage(ByteView journal) {
  if (journal.size() < kJournalHeaderBytes) return std::nullopt;
  const auto generation = load_le<uint64_t>(journal.data() + kJournalGenerationAt);
  if (generation == 0) return std::nullopt;
  const std::vector<JournalEntry> intact = parse_journal(journal);
  const size_t end =
      intact.empty() ? 0 : static_cast<size_t>(std::to_address(intact.back().bytes.end()) - journal.data());
  for (size_t at = end + 1; at + kJournalHeaderBytes <= journal.size(); ++at) {
    if (load_le<uint32_t>(journal.data() + at) == kJournalMagic &&
        load_le<uint64_t>(journal.data() + at + kJournalGenerationAt) == generation)
      return end;
  }
  return std::nullopt;
}

std::map<std::string_view, std::vector<JournalEntry>> journal_entries_by_segment(ByteView journal) {
  std::map<std::string_view, std::vector<JournalEntry>> by_segment;
  for (const JournalEntry& entry : parse_journal(journal)) by_segment[entry.segment].push_back(entry);
  return by_segment;
}

}  // namespace strom::log
