#include "ingest/postgres/pgoutput.h"

namespace strom::ingest::postgres {

namespace {

constexpr int64_t kMillisUntil2000 = 946'684'800'000;

template <class T>
Result<T> read_number(format::ByteReader& in) {
  return load_be<T>(STROM_TRY(in.bytes(sizeof(T))).data());
}

Result<std::string> read_name(format::ByteReader& in) {
  std::string name;
  while (true) {
    const char c = STROM_TRY(in.fixed<char>());
    if (c == '\0') return name;
    name += c;
  }
}

Error invalid_message(std::string_view found) {
  return make_error(ErrorCode::kCorruptRecord, "invalid pgoutput message: found {}", found);
}

Status read_cells(format::ByteReader& in, const SourceTable& table, std::vector<Cell>& cells) {
  if (STROM_TRY(read_number<uint16_t>(in)) != table.columns.size())
    return invalid_message("a row with another number of columns than its table");
  cells.resize(table.columns.size());
  for (Cell& cell : cells) {
    const char kind = STROM_TRY(in.fixed<char>());
    if (kind == 't') {
      const uint32_t size = STROM_TRY(read_number<uint32_t>(in));
      cell = {Cell::Kind::kText, as_text(STROM_TRY(in.bytes(size)))};
    } else if (kind == 'n' || kind == 'u') {
      cell = {kind == 'n' ? Cell::Kind::kNull : Cell::Kind::kUnchanged};
    } else {
      return invalid_message("a value that is not text");
    }
  }
  return {};
}

}  // namespace

Status Decoder::decode(ByteView message, std::vector<SourceEvent>& events) {
  format::ByteReader in(message, "pgoutput message");
  const char kind = STROM_TRY(in.fixed<char>());
  if ((kind == 'B') == transaction_.has_value()) return invalid_message("a missing begin or commit");
  switch (kind) {
    case 'B': {
      const uint8_t* body = STROM_TRY(in.bytes(20)).data();
      transaction_ = {load_be<uint64_t>(body), load_be<int64_t>(body + 8), load_be<uint32_t>(body + 16)};
      return {};
    }
    case 'C': {
      STROM_TRY(in.bytes(9));  // flags and the start of the record
      const LogPosition end = STROM_TRY(read_number<uint64_t>(in));
      if (end <= transaction_->commit) return invalid_message("a commit that ends before its start");
      events.push_back({.position = end, .commit_ms = transaction_->time / 1000 + kMillisUntil2000});
      transaction_.reset();
      described_ = 0;
      return {};
    }
    case 'R':
      return read_relation(in);
    case 'I':
    case 'U':
      return read_change(in, SourceEvent::Kind::kUpsert, events);
    case 'D':
      return read_change(in, SourceEvent::Kind::kDelete, events);
    case 'T': {
      const uint32_t tables = STROM_TRY(read_number<uint32_t>(in));
      STROM_TRY(in.bytes(1));  // options
      for (uint32_t i = 0; i < tables; ++i) {
        events.push_back(STROM_TRY(start_event(in, SourceEvent::Kind::kDoubt)));
        events.back().doubt = Doubt::Kind::kTruncated;
        events.back().reason = "the source table was truncated";
      }
      return {};
    }
    case 'O':  // a transaction's origin
    case 'Y':  // a type's name
      return {};
    default:
      return invalid_message(fmt::format("the unknown kind {}", static_cast<uint8_t>(kind)));
  }
}

Status Decoder::read_relation(format::ByteReader& in) {
  const uint32_t id = STROM_TRY(read_number<uint32_t>(in));
  auto table = std::make_shared<SourceTable>();
  table->id = std::to_string(id);
  table->name.schema = STROM_TRY(read_name(in));
  table->name.table = STROM_TRY(read_name(in));
  // REPLICA IDENTITY FULL marks every column as a key.
  const bool marks_key = STROM_TRY(in.fixed<char>()) != 'f';
  const size_t columns = STROM_TRY(read_number<uint16_t>(in));
  for (size_t i = 0; i < columns; ++i) {
    if ((STROM_TRY(in.fixed<uint8_t>()) & 1) != 0 && marks_key) table->key.push_back(i);
    SourceColumn& column = table->columns.emplace_back();
    column.name = STROM_TRY(read_name(in));
    const uint8_t* type = STROM_TRY(in.bytes(8)).data();
    column.type = STROM_TRY(resolve_({load_be<uint32_t>(type), load_be<int32_t>(type + 4)}));
  }
  described_ = id;
  relations_[id] = std::move(table);
  return {};
}

Result<SourceEvent> Decoder::start_event(format::ByteReader& in, SourceEvent::Kind kind) {
  const auto relation = relations_.find(STROM_TRY(read_number<uint32_t>(in)));
  if (relation == relations_.end()) return invalid_message("a change of a table that was not described");
  // A change names the partitioned table, but the first in a partition follows that partition's description.
  const uint32_t described = std::exchange(described_, 0);
  const bool in_partition = kind != SourceEvent::Kind::kDoubt && described != relation->first;
  return SourceEvent{.kind = kind,
                     .position = transaction_->commit,
                     .table = relation->second,
                     .partition = in_partition ? described : 0};
}

Status Decoder::read_change(format::ByteReader& in, SourceEvent::Kind kind,
                            std::vector<SourceEvent>& events) {
  SourceEvent event = STROM_TRY(start_event(in, kind));
  const SourceTable& table = *event.table;
  char part = STROM_TRY(in.fixed<char>());
  if (part == 'K' || part == 'O') {
    STROM_TRY(read_cells(in, table, old_cells_));
    if (kind == SourceEvent::Kind::kDelete) {
      event.row = decode_row(old_cells_, table);
      events.push_back(std::move(event));
      return {};
    }
    event.before = decode_row(old_cells_, table);
    part = STROM_TRY(in.fixed<char>());
  }
  if (part != 'N' || kind == SourceEvent::Kind::kDelete) return invalid_message("a change without its row");
  STROM_TRY(read_cells(in, table, cells_));
  for (size_t i = 0; event.before && i < cells_.size(); ++i) {
    if (cells_[i].kind == Cell::Kind::kUnchanged && old_cells_[i].kind == Cell::Kind::kText)
      cells_[i] = old_cells_[i];
  }
  event.row = decode_row(cells_, table);
  events.push_back(std::move(event));
  return {};
}

}  // namespace strom::ingest::postgres
