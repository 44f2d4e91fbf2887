#include "log/writer_snapshot.h"

#include <map>

#include <fmt/ranges.h>

#include "base/crc32c.h"
#include "json/json.h"
#include "log/transaction_snapshot.h"

namespace strom::log {
namespace {

using Json = nlohmann::json;

constexpr int kVersion = 1;
// Upstream calls the last offset "base offset".
constexpr std::string_view kLastOffset = "last_batch_base_offset";
// Ours; upstream keeps the last batch only and does not look at other members.
constexpr std::string_view kEarlier = "earlier_batches";
// Ours: SourceState::known_from(), which is left out if it is 0.
constexpr std::string_view kSourcesFrom = "sources_known_from";
// Ours: WriterState::highest_evicted(), which is left out if it is empty.
constexpr std::string_view kEvicted = "highest_evicted";
// Ours: the last marker of a Kafka producer, whose entry then need not have a batch.
constexpr std::string_view kLastMarker = "marker";
// Ours: the TransactionState, which is left out if the log has had no transaction. Only the checksum follows.
constexpr std::string_view kTransactionsMember = "transactions";
constexpr std::string_view kEntriesStart = R"({"version":1,"writer_id_entries":[)";
// Ours: of the text before the member, which is the last one.
constexpr std::string_view kChecksum = R"(,"crc32c":)";

template <class... Args>
Error malformed(fmt::format_string<Args...> format, Args&&... args) {
  return make_error(ErrorCode::kCorruptMessage, "corrupt writer snapshot: {}",
                    fmt::format(format, std::forward<Args>(args)...));
}

Result<int64_t> number(const Json& object, std::string_view key, int64_t low, int64_t high) {
  auto found = object.find(key);
  if (found == object.end() || !found->is_number_integer()) return malformed("expected a number '{}'", key);
  if (found->is_number_unsigned() && found->get<uint64_t>() > static_cast<uint64_t>(INT64_MAX)) {
    return malformed("'{}' is out of range", key);
  }
  int64_t value = found->get<int64_t>();
  if (value < low || value > high) return malformed("'{}' is {}, expected {} to {}", key, value, low, high);
  return value;
}

// The members of a batch, which are named otherwise for the last one.
struct BatchNames {
  std::string_view sequence;
  std::string_view last_offset;
  std::string_view timestamp;
};
constexpr BatchNames kLastNames{"last_batch_sequence", kLastOffset, "last_batch_timestamp"};
constexpr BatchNames kEarlierNames{"sequence", "last_offset", "timestamp"};

Result<WrittenBatch> batch_of(const Json& object, const BatchNames& names, model::Offset offset) {
  if (!object.is_object()) return malformed("an entry is not an object");
  int64_t sequence = STROM_TRY(number(object, names.sequence, INT32_MIN, INT32_MAX));
  int64_t last = STROM_TRY(number(object, names.last_offset, 0, offset.value - 1));
  int64_t delta = STROM_TRY(number(object, "offset_delta", 0, std::min<int64_t>(INT32_MAX, last)));
  int64_t timestamp = STROM_TRY(number(object, names.timestamp, INT64_MIN, INT64_MAX));
  return WrittenBatch{model::BatchSequence(static_cast<int32_t>(sequence)), model::Offset(last),
                      static_cast<int32_t>(delta), model::Timestamp(timestamp)};
}

Status restore_batches(WriterState& writers, model::WriterId writer, const Json& entry,
                       model::Offset offset) {
  const WrittenBatch last = STROM_TRY(batch_of(entry, kLastNames, offset));
  if (auto earlier = entry.find(kEarlier); earlier != entry.end()) {
    if (!earlier->is_array() || earlier->size() >= WriterWindow::kBatches) {
      return malformed("'{}' is not an array of at most {} entries", kEarlier, WriterWindow::kBatches - 1);
    }
    for (const Json& batch : *earlier)
      writers.restore(writer, STROM_TRY(batch_of(batch, kEarlierNames, offset)));
  }
  writers.restore(writer, last);
  return {};
}

Status restore(WriterState& writers, const Json& entry, model::Offset offset) {
  if (!entry.is_object()) return malformed("an entry is not an object");
  const model::WriterId writer(STROM_TRY(number(entry, "writer_id", 0, INT64_MAX)));
  const auto found = entry.find(kLastMarker);
  if (found == entry.end() || entry.contains(kLastOffset))
    STROM_TRY(restore_batches(writers, writer, entry, offset));
  if (found == entry.end()) return {};
  if (!model::Producer::is_producer(writer))
    return malformed("writer {} has a marker, but is not a Kafka producer", writer);
  LastMarker marker;
  marker.number.value = static_cast<int32_t>(STROM_TRY(number(*found, "number", -1, INT32_MAX)));
  marker.offset.value = STROM_TRY(number(*found, "offset", 0, offset.value - 1));
  marker.timestamp.value = STROM_TRY(number(*found, "timestamp", INT64_MIN, INT64_MAX));
  marker.raised_epoch = STROM_TRY(number(*found, "raised_epoch", 0, 1)) == 1;
  writers.restore(model::Producer::of(writer), marker);
  return {};
}

Result<TransactionState> transactions_in(const Json& document, model::Offset offset) {
  const auto found = document.find(kTransactionsMember);
  if (found == document.end()) return TransactionState();
  return decode_transactions(*found, offset);
}

// A parsed document takes seven times the memory of its text. So this splits all entries but the last off a
// document with our layout, and returns the document without them.
std::string split_entries(std::string_view json, std::vector<std::string_view>& entries) {
  constexpr std::string_view kNextEntry = R"(,{"writer_id":)";
  if (!json.starts_with(kEntriesStart)) return std::string(json);
  json.remove_prefix(kEntriesStart.size());
  for (size_t end = json.find(kNextEntry); end != std::string_view::npos; end = json.find(kNextEntry)) {
    entries.push_back(json.substr(0, end));
    json.remove_prefix(end + 1);
  }
  return fmt::format("{}{}", kEntriesStart, json);
}

Status restore_evicted(WriterState& writers, const Json& document) {
  const auto evicted = document.find(kEvicted);
  if (evicted == document.end()) return {};
  for (const Json& writer : *evicted) {
    if (!writer.is_number_integer()) return malformed("expected writer IDs in '{}'", kEvicted);
    writers.note_evicted(model::WriterId(writer.get<int64_t>()));
  }
  return {};
}

// A flipped bit may leave a document that says something else. One without a checksum is Fluss's.
Status check_crc(const Json& document, std::string_view json) {
  const size_t end = json.rfind(kChecksum);
  if (end == std::string_view::npos) return {};
  const int64_t expected = crc32c(as_bytes(json.substr(0, end)));
  const int64_t found = STROM_TRY(number(document, "crc32c", 0, UINT32_MAX));
  if (found != expected) return malformed("its checksum is {}, expected {}", found, expected);
  return {};
}

std::string batch_members(std::vector<WrittenBatch> batches) {
  if (batches.empty()) return "";
  const WrittenBatch last = batches.back();
  batches.pop_back();
  std::string json =
      fmt::format(R"(,"last_batch_sequence":{},"{}":{},"offset_delta":{},"last_batch_timestamp":{})",
                  last.sequence, kLastOffset, last.last_offset, last.offset_delta, last.timestamp);
  std::string separator = fmt::format(R"(,"{}":[)", kEarlier);
  for (const WrittenBatch& batch : batches) {
    fmt::format_to(std::back_inserter(json),
                   R"({}{{"sequence":{},"last_offset":{},"offset_delta":{},"timestamp":{}}})", separator,
                   batch.sequence, batch.last_offset, batch.offset_delta, batch.timestamp);
    separator = ",";
  }
  return json + (batches.empty() ? "" : "]");
}

std::string marker_member(const WriterState& writers, model::WriterId writer) {
  if (!model::Producer::is_producer(writer)) return "";
  const LastMarker* marker = writers.last_marker(model::Producer::of(writer).id);
  if (marker == nullptr) return "";
  return fmt::format(R"(,"{}":{{"number":{},"offset":{},"timestamp":{},"raised_epoch":{:d}}})", kLastMarker,
                     marker->number, marker->offset, marker->timestamp, marker->raised_epoch);
}

}  // namespace

WriterSnapshot make_writer_snapshot(const WriterState& writers, model::Offset offset) {
  std::map<model::WriterId, std::vector<WrittenBatch>> sorted;
  for (const auto& entry : writers.windows())
    sorted.emplace(WriterState::writer_of(entry), entry.second.batches());
  for (const auto& [source, entry] : writers.sources().entries()) {
    const model::SourcePoint end{source, entry.position};
    sorted[end.writer()].push_back({end.sequence(), entry.last_offset, 0, entry.timestamp});
  }
  std::string json(kEntriesStart);
  const char* separator = "";
  for (auto& [writer, batches] : sorted) {
    fmt::format_to(std::back_inserter(json), R"({}{{"writer_id":{}{}{}}})", separator, writer,
                   batch_members(std::move(batches)), marker_member(writers, writer));
    separator = ",";
  }
  json += "]";
  if (const model::Offset from = writers.sources().known_from(); from.value > 0)
    json += fmt::format(R"(,"{}":{})", kSourcesFrom, from);
  if (const auto evicted = writers.highest_evicted(); !evicted.empty())
    json += fmt::format(R"(,"{}":[{}])", kEvicted, fmt::join(evicted, ","));
  if (const TransactionState& state = writers.transactions(); state.is_used() || !state.is_known())
    json += fmt::format(R"(,"{}":{})", kTransactionsMember, encode_transactions(state));
  json += fmt::format("{}{}}}", kChecksum, crc32c(as_bytes(json)));
  return {offset, std::move(json)};
}

Result<WriterState> parse_writer_snapshot(std::string_view json, model::Offset offset) {
  std::vector<std::string_view> first_entries;
  Json document = json::parse_or_null(split_entries(json, first_entries));
  if (!document.is_object()) return malformed("expected a JSON object");
  STROM_TRY(check_crc(document, json));
  STROM_TRY(number(document, "version", kVersion, kVersion));
  auto entries = document.find("writer_id_entries");
  if (entries == document.end() || !entries->is_array())
    return malformed("expected an array 'writer_id_entries'");
  WriterState writers;
  if (document.contains(kSourcesFrom))
    writers.sources().restart_at(model::Offset(STROM_TRY(number(document, kSourcesFrom, 0, offset.value))));
  STROM_TRY(restore_evicted(writers, document));
  writers.transactions() = STROM_TRY(transactions_in(document, offset));
  for (const std::string_view entry : first_entries)
    STROM_TRY(restore(writers, json::parse_or_null(entry), offset));
  for (const Json& entry : *entries) STROM_TRY(restore(writers, entry, offset));
  return writers;
}

Result<TransactionState> parse_snapshot_transactions(std::string_view json, model::Offset offset) {
  const size_t member = json.rfind(fmt::format(R"(,"{}":)", kTransactionsMember));
  const size_t checksum = json.rfind(kChecksum);
  if (checksum == std::string_view::npos) {
    const WriterState writers = STROM_TRY(parse_writer_snapshot(json, offset));
    return writers.transactions();
  }
  const Json tail = json::parse_or_null(fmt::format("{{{}", json.substr(std::min(member, checksum) + 1)));
  if (!tail.is_object()) return malformed("expected a JSON object");
  STROM_TRY(check_crc(tail, json));
  return transactions_in(tail, offset);
}

Result<std::string> read_writer_snapshot(async::Disk& disk, const std::string& path, model::Offset offset,
                                         const WriterLimits& limits) {
  constexpr size_t kMinEntryBytes = 100;
  if (!disk.may_exist(path)) return std::string();
  std::string json = to_string(STROM_TRY(disk.read_file(path, SIZE_MAX)));
  if (json.size() <= limits.writers * kMinEntryBytes) return json;
  auto writers = parse_writer_snapshot(json, offset);
  if (!writers.ok() || writers->limit(limits) == 0) return json;
  json = make_writer_snapshot(*writers, offset).json;
  (void)disk.replace_file(path, as_bytes(json));  // On a full disk, the larger file stays valid.
  return json;
}

}  // namespace strom::log
