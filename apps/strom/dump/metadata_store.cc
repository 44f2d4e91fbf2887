// The metadata store of a server of one process: its nodes.
#include <algorithm>

#include "json/json.h"
#include "metastore/embedded.h"
#include "model/server_registration.h"
#include "server/storage/archive.h"
#include "strom/dump/dump.h"

namespace strom::app::dump {

namespace {

// Most nodes are JSON, some are text or a counter: each can be told from the bytes.
Json json_of_data(ByteView data) {
  if (data.empty()) return nullptr;
  if (auto document = json::parse<Json>(as_text(data)); document.ok()) return *std::move(document);
  if (std::ranges::all_of(data, [](uint8_t byte) { return byte >= 0x20 && byte < 0x7f; }))
    return as_text(data);
  const auto counter = model::decode_counter(data);
  return counter.ok() ? Json(*counter) : Json(to_hex(data));
}

}  // namespace

Result<bool> metadata_store(const Source& source, Report& report) {
  const auto nodes = STROM_TRY(metastore::read_embedded(source.path));
  report.fact("kind", "metadata store");
  report.begin_list("nodes", {"path", "version", "data"});
  for (const auto& [path, node] : nodes) report.entry({path, node.version, json_of_data(node.data)});
  report.end_list();
  return true;
}

Result<bool> metadata_archive(const Source& source, Report& report) {
  const auto file = STROM_TRY(source.disk.open(source.path, async::OpenMode::kRead));
  Buffer bytes(std::min<uint64_t>(STROM_TRY(file->size()), server::backup::kMaxArchiveBytes + 1));
  bytes.resize(STROM_TRY(file->read(0, bytes)));
  const auto nodes = STROM_TRY(server::backup::parse_archive(bytes));
  report.fact("kind", "metadata archive");
  report.begin_list("nodes", {"path", "data"});
  for (const auto& [path, data] : nodes) report.entry({path, json_of_data(Buffer(data.begin(), data.end()))});
  report.end_list();
  return true;
}

}  // namespace strom::app::dump
