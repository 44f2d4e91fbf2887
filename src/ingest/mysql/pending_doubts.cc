#include "ingest/mysql/pending_doubts.h"

#include <algorithm>
#include <iomanip>
#include <sstream>

namespace strom::ingest::mysql {

void PendingDoubts::prepare(const std::string& xid, LogPosition position, Tables tables) {
  if (prepared_.size() >= kMaxPreparedTransactions) keep({});
  if (prepared_.size() >= kMaxPreparedTransactions) prepared_.clear();
  Prepared& entry = prepared_[xid];
  if (position >= entry.prepared_at) entry = {.prepared_at = position, .tables = std::move(tables)};
}

PendingDoubts::Tables PendingDoubts::finish(const std::string& xid, LogPosition position) {
  if (const auto found = prepared_.find(xid); found != prepared_.end()) {
    Prepared& entry = found->second;
    if (entry.ended_at == 0 && entry.prepared_at < position) entry.ended_at = position;
    if (entry.ended_at == position) return entry.tables;
  }
  return {{SourceName(), false}};
}

void PendingDoubts::keep(std::span<const LogPosition> positions) {
  if (!positions.empty() && !precedes_catalog(positions.front())) catalog_at_ = 0;
  std::erase_if(prepared_, [&](const auto& named) {
    const Prepared& entry = named.second;
    const auto start = std::ranges::upper_bound(positions, entry.prepared_at);
    return entry.ended_at != 0 && (start == positions.end() || *start > entry.ended_at);
  });
}

void PendingDoubts::write(std::ostream& out) const {
  std::string text;
  size_t count = 0;
  for (const auto& [xid, entry] : prepared_) {
    std::ostringstream fields;
    fields << ' ' << std::quoted(xid) << ' ' << entry.prepared_at << ' ' << entry.ended_at << ' '
           << entry.tables.size();
    for (const auto& [name, cascade] : entry.tables)
      fields << ' ' << std::quoted(name.schema) << ' ' << std::quoted(name.table) << ' ' << cascade;
    if (text.size() + fields.view().size() > kMaxPreparedBytes) break;
    text += fields.view();
    ++count;
  }
  out << catalog_at_ << ' ' << count << text;
}

void PendingDoubts::read(std::istream& in) {
  size_t count = 0;
  in >> catalog_at_ >> count;
  for (std::string xid; count > 0 && in >> std::quoted(xid); --count) {
    Prepared& entry = prepared_[xid];
    size_t tables = 0;
    in >> entry.prepared_at >> entry.ended_at >> tables;
    for (SourceName name; tables > 0 && in >> std::quoted(name.schema) >> std::quoted(name.table); --tables)
      in >> entry.tables[name];
  }
}

}  // namespace strom::ingest::mysql
