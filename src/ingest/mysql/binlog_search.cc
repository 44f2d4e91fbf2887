#include "ingest/mysql/binlog_search.h"

#include "ingest/excluded_tables.h"

namespace strom::ingest::mysql {
namespace {

// Calls `each` until it returns false or the binlog ends. `relevant` says whether the transaction may have
// changed a selected table, and is false for those in `skipped`.
Status scan_transactions(const BinlogFiles& files, Catalog& catalog, LogPosition from, const GtidSet& skipped,
                         const std::function<bool(const LoggedTransaction&, bool relevant)>& each) {
  const LogPosition end = STROM_TRY(BinlogStatus::read(files.connection)).end;
  Connection stream = STROM_TRY(files.request(from, AtEnd::kStop));
  PendingDoubts pending;
  BinlogDecoder decoder(files.settings.dialect, catalog, pending, from);
  decoder.skip(skipped);
  bool relevant = false;
  while (decoder.boundary() < end) {
    if (decoder.has_more()) {
      STROM_TRY(decoder.decode_more());
    } else {
      const ByteView event = STROM_TRY(stream.read_event());
      STROM_TRY(decoder.decode(event));
    }
    decoder.take_table_renames();
    for (const SourceEvent& event : decoder.take_output())
      relevant = relevant || event.kind != SourceEvent::Kind::kBoundary;
    for (const LoggedTransaction& transaction : decoder.take_transactions()) {
      if (!each(transaction, std::exchange(relevant, false))) return {};
    }
  }
  return {};
}

// Returns the start of the last file that only ingested transactions precede, unless `hint` is later.
Result<std::optional<GtidPosition>> search_start(const BinlogFiles& files, const GtidSet& ingested,
                                                 const GtidSet& awaited, std::optional<GtidPosition> hint) {
  const auto sizes = STROM_TRY(files.sizes());
  uint64_t bytes = 0;
  bool passed_last = false;
  for (auto file = sizes.rbegin(); file != sizes.rend(); ++file) {
    if (passed_last) bytes += file->second;
    if (bytes > kMaxSearchedBytes) break;
    if (hint && hint->position >= file->first) return hint;
    GtidSet earlier = STROM_TRY(files.gtids_before(file->first));
    if (ingested.contains(earlier)) return std::optional(GtidPosition{file->first, std::move(earlier)});
    passed_last = !earlier.contains(awaited);
  }
  return std::optional<GtidPosition>();
}

Status read_renames(ExcludedTables& excluded, const BinlogFiles& files, Catalog& catalog, LogPosition end) {
  const LogPosition from = excluded.progress().position;
  Connection stream = STROM_TRY(files.request(from, AtEnd::kStop));
  PendingDoubts pending;
  BinlogDecoder decoder(files.settings.dialect, catalog, pending, from);
  decoder.skip_all();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  while (decoder.boundary() < end &&
         (decoder.boundary() == from || std::chrono::steady_clock::now() < deadline)) {
    const ByteView event = STROM_TRY(stream.read_event());
    STROM_TRY(decoder.decode(event));
    while (decoder.has_more()) STROM_TRY(decoder.decode_more());
    decoder.take_output();
    decoder.take_transactions();
    follow_renames(excluded, decoder, from);
  }
  return {};
}

}  // namespace

Result<std::optional<GtidPosition>> find_position(const BinlogFiles& files, Catalog& catalog,
                                                  const GtidSet& ingested, std::optional<GtidPosition> hint) {
  const ServerGtids server = STROM_TRY(ServerGtids::read(files.connection));
  if (ingested.empty() || !ingested.contains(server.unlogged)) return std::optional<GtidPosition>();
  const GtidSet awaited = ingested.without_former_origins().intersection(server.executed);
  std::optional<GtidPosition> found = STROM_TRY(search_start(files, ingested, awaited, std::move(hint)));
  if (!found) return found;
  found->earlier.add(server.unlogged);
  GtidSet passed = found->earlier;
  if (passed.contains(awaited)) return found;

  bool after_new_change = false;
  const auto visit = [&](const LoggedTransaction& transaction, bool relevant) {
    const Gtid& gtid = transaction.gtid;
    const bool is_new = !ingested.contains(gtid);
    // MariaDB does not record what a replica got from a backup, but the numbers of a domain have no gaps.
    const uint64_t last = files.settings.dialect.mariadb && is_new ? awaited.last_in_domain(gtid) : 0;
    const bool follows_gap = gtid.number > last + 1 && passed.last_in_domain(gtid) < last;
    if (follows_gap || (after_new_change && !is_new)) {
      found.reset();
      return false;
    }
    after_new_change = after_new_change || relevant;
    if (!after_new_change) {
      found->position = transaction.end;
      found->earlier.add(gtid);
    }
    passed.add(gtid);
    return !passed.contains(awaited);
  };
  STROM_TRY(scan_transactions(files, catalog, found->position, ingested, visit));
  return found;
}

Result<std::optional<LoggedTransaction>> find_transaction(const BinlogFiles& files, Catalog& catalog,
                                                          const Gtid& gtid) {
  const ServerGtids server = STROM_TRY(ServerGtids::read(files.connection));
  const auto sizes = STROM_TRY(files.sizes());
  std::optional<LoggedTransaction> found;
  const auto visit = [&](const LoggedTransaction& transaction, bool /*relevant*/) {
    if (transaction.gtid == gtid) found = transaction;
    return transaction.gtid.origin != gtid.origin || transaction.gtid.number < gtid.number;
  };
  for (auto file = sizes.rbegin(); file != sizes.rend(); ++file) {
    if (STROM_TRY(files.gtids_before(file->first)).contains(gtid)) continue;
    STROM_TRY(scan_transactions(files, catalog, file->first, server.executed, visit));
    break;
  }
  return found;
}

std::vector<TableRename> follow_renames(ExcludedTables& excluded, BinlogDecoder& decoder, LogPosition from) {
  std::vector<TableRename> renames = decoder.take_table_renames();
  LogPosition& known = excluded.progress().position;
  if (known < from) return renames;
  for (const TableRename& rename : renames) {
    using enum TableRename::Kind;
    if (rename.position < known) continue;
    if (rename.kind == kTable) excluded.rename(rename.from, rename.to);
    if (rename.kind == kPartition) excluded.share_rows(rename.from, rename.to);
    if (rename.kind == kDrop) excluded.drop(rename.from);
    if (rename.kind == kEmptied || (rename.kind == kEnsured && !excluded.has_listed(rename.from)))
      excluded.note_empty(rename.from);
    if (rename.kind == kWritten) excluded.note_write(rename.from);
    if (rename.kind == kColumns)
      excluded.columns().rename_columns(rename.from, rename.columns, excluded.progress().is_late);
  }
  known = std::max(known, decoder.boundary());
  return renames;
}

Result<bool> scan_renames(ExcludedTables& excluded, BinlogFiles files, Catalog& catalog) {
  if (!excluded.in_use()) return true;
  const BinlogStatus status = STROM_TRY(BinlogStatus::read(files.connection));
  files.server = STROM_TRY(server_identity(files.connection));
  files.base_name = status.file.substr(0, status.file.rfind('.'));
  ExcludedTables::Progress& progress = excluded.progress();
  if (progress.server.empty()) progress.server = files.server;
  if (progress.position == 0) progress.position = status.end;
  if (progress.server != files.server || progress.position > status.end)
    progress = {.server = files.server, .position = status.end, .has_gap = true};
  if (progress.position == status.end) return true;
  if (const auto sizes = STROM_TRY(files.sizes()); !sizes.empty() && progress.position < sizes.begin()->first)
    progress = {.server = files.server, .position = sizes.begin()->first, .has_gap = true};
  STROM_TRY(read_renames(excluded, files, catalog, status.end));
  return progress.position >= status.end;
}

}  // namespace strom::ingest::mysql
