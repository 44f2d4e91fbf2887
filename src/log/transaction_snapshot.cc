#include "log/transaction_snapshot.h"

#include <array>
#include <set>

#include "json/json.h"

namespace strom::log {

using model::Offset;

namespace {

Error corrupt_transactions(std::string_view member) {
  return make_error(ErrorCode::kCorruptMessage, "corrupt writer snapshot: invalid '{}' in 'transactions'",
                    member);
}

bool is_int64(const nlohmann::json& value) {
  return value.is_number_integer() && (!value.is_number_unsigned() || value.get<uint64_t>() <= INT64_MAX);
}

Result<Offset> bounded_offset(const nlohmann::json& object, std::string_view name, int64_t low, Offset high) {
  const auto found = object.find(name);
  if (found == object.end() || !is_int64(*found)) return corrupt_transactions(name);
  const Offset offset(found->get<int64_t>());
  if (offset.value < low || offset > high) return corrupt_transactions(name);
  return offset;
}

// Passes each row of an array of arrays to `take`, which returns whether it is valid.
template <size_t kColumns, class Take>
Status read_number_rows(const nlohmann::json& object, std::string_view name, const Take& take) {
  const auto rows = object.find(name);
  if (rows == object.end() || !rows->is_array()) return corrupt_transactions(name);
  for (const nlohmann::json& row : *rows) {
    if (!row.is_array() || row.size() != kColumns) return corrupt_transactions(name);
    std::array<int64_t, kColumns> values{};
    for (size_t i = 0; i < kColumns; ++i) {
      if (!is_int64(row[i])) return corrupt_transactions(name);
      values[i] = row[i].get<int64_t>();
    }
    if (!take(values)) return corrupt_transactions(name);
  }
  return {};
}

bool is_producer_id(int64_t id) { return id >= 0 && id <= model::Producer::kMaxId; }

Result<TransactionState::History> decode_history(const nlohmann::json& member, Offset offset) {
  TransactionState::History history;
  history.is_used = STROM_TRY(bounded_offset(member, "used", 0, Offset(1))).value == 1;
  history.known_from = STROM_TRY(bounded_offset(member, "known_from", 0, offset));
  history.last_abort = STROM_TRY(bounded_offset(member, "last_abort", -1, offset - 1));
  history.aborted_from = STROM_TRY(bounded_offset(member, "aborted_from", 0, offset));
  const auto take_ended = [&](const std::array<int64_t, 2>& row) {
    const TransactionState::Ended ended{Offset(row[0]), Offset(row[1])};
    const bool follows = history.ended.empty() || (ended.first_offset > history.ended.back().first_offset &&
                                                   ended.marker_offset > history.ended.back().marker_offset);
    history.ended.push_back(ended);
    return follows && row[0] >= 0 && row[0] < row[1] && ended.marker_offset < offset;
  };
  STROM_TRY(read_number_rows<2>(member, "ended", take_ended));
  const auto take_aborted = [&](const std::array<int64_t, 3>& row) {
    const model::AbortedRange range{row[0], Offset(row[1]), Offset(row[2])};
    const bool follows =
        history.aborted.empty() || range.marker_offset > history.aborted.back().marker_offset;
    history.aborted.push_back(range);
    return follows && is_producer_id(row[0]) && row[1] >= 0 && row[1] < row[2] &&
           range.marker_offset <= history.last_abort;
  };
  STROM_TRY(read_number_rows<3>(member, "aborted", take_aborted));
  return history;
}

}  // namespace

std::string encode_transactions(const TransactionState& state) {
  const TransactionState::History& history = state.history();
  std::string json =
      fmt::format(R"({{"used":{:d},"known_from":{},"last_abort":{},"aborted_from":{},"open":[)",
                  history.is_used, history.known_from, history.last_abort, history.aborted_from);
  const auto out = std::back_inserter(json);
  const auto comma = [&json] { return json.back() == '[' ? "" : ","; };
  for (const auto& [first, open] : state.open())
    fmt::format_to(out, "{}[{},{},{},{}]", comma(), open.producer.id, open.producer.epoch, first,
                   open.started);
  json += R"(],"ended":[)";
  for (const TransactionState::Ended& ended : history.ended)
    fmt::format_to(out, "{}[{},{}]", comma(), ended.first_offset, ended.marker_offset);
  json += R"(],"aborted":[)";
  for (const model::AbortedRange& range : history.aborted)
    fmt::format_to(out, "{}[{},{},{}]", comma(), range.producer_id, range.first_offset, range.marker_offset);
  std::string_view separator = R"(],"resumed":[)";
  for (const auto& [first, open] : state.open()) {
    if (!open.is_resumed) continue;
    fmt::format_to(out, "{}[{}]", separator, open.producer.id);
    separator = ",";
  }
  return json + "]}";
}

Result<TransactionState> decode_transactions(const nlohmann::json& member, Offset offset) {
  TransactionState state(STROM_TRY(decode_history(member, offset)));
  std::set<int64_t> resumed;
  const auto take_resumed = [&](const std::array<int64_t, 1>& row) { return resumed.insert(row[0]).second; };
  if (member.contains("resumed")) STROM_TRY(read_number_rows<1>(member, "resumed", take_resumed));
  const auto take_open = [&](const std::array<int64_t, 4>& row) {
    const Offset first(row[2]);
    if (!is_producer_id(row[0]) || row[1] < 0 || row[1] > INT16_MAX || first.value < 0 || first >= offset ||
        state.find_open(row[0]) != nullptr || state.open().contains(first))
      return false;
    state.open({.producer = {row[0], static_cast<int16_t>(row[1])},
                .first_offset = first,
                .started = model::Timestamp(row[3]),
                .is_resumed = resumed.contains(row[0])});
    return true;
  };
  STROM_TRY(read_number_rows<4>(member, "open", take_open));
  return state;
}

}  // namespace strom::log
