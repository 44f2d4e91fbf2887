// The metadata store of a server of one process: its nodes.
#include <algorithm>

#include "metastore/embedded.h"
#include "model/server_registration.h"
#include "strom/dump/dump.h"

namespace strom::app::dump {

namespace {

// Most nodes are JSON, some are text or a counter: each can be told from the bytes.
Json json_of_data(ByteView data) {
  if (data.empty()) return nullptr;
  Json document = Json::parse(data.begin(), data.end(), nullptr, false);
  if (!document.is_discarded()) return document;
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

}  // namespace strom::app::dump
