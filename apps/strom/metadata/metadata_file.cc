#include "strom/metadata/metadata_file.h"

#include "json/json.h"
#include "metastore/tree.h"
#include "model/cluster_marker.h"

namespace strom::app {

namespace {

using Json = nlohmann::ordered_json;

const Json kHead = {{"kind", "strom metadata"}, {"version", 1}};

Json line_of(const std::string& path, const Buffer& data) {
  Json line = {{"path", path}};
  if (data.empty()) return line;
  // What is JSON is text, too. Counters are numbers in bytes.
  const bool is_text = json::parse(as_text(data)).ok();
  line[is_text ? "text" : "hex"] = is_text ? to_string(data) : to_hex(data);
  return line;
}

// Nothing when the line is no node.
std::optional<Buffer> data_in(const Json& line) {
  const auto text = line.find("text");
  if (text != line.end()) {
    if (!text->is_string()) return std::nullopt;
    const ByteView bytes = as_bytes(text->get_ref<const std::string&>());
    return Buffer(bytes.begin(), bytes.end());
  }
  const auto hex = line.find("hex");
  if (hex == line.end()) return Buffer();
  if (!hex->is_string()) return std::nullopt;
  Buffer bytes = from_hex(hex->get_ref<const std::string&>());
  return bytes.empty() ? std::nullopt : std::optional(std::move(bytes));
}

}  // namespace

void write_metadata(const MetadataNodes& nodes, std::ostream& out) {
  out << kHead.dump() << '\n';
  for (const bool is_id : {false, true}) {
    for (const auto& [path, data] : nodes) {
      if ((path == model::ClusterMarker::kNode) == is_id) out << line_of(path, data).dump() << '\n';
    }
  }
}

Result<MetadataNodes> read_metadata(std::istream& in) {
  MetadataNodes nodes;
  std::string text;
  for (int number = 1; std::getline(in, text); ++number) {
    const Json line = json::parse_or_null<Json>(text);
    if (number == 1) {
      if (line == kHead) continue;
      return make_error(ErrorCode::kInvalidConfig,
                        "expected a file written by `strom metadata export`, found '{}'", text.substr(0, 60));
    }
    const bool has_path = line.is_object() && line.contains("path") && line["path"].is_string() &&
                          metastore::is_valid_path(line["path"].get<std::string>());
    auto data = has_path ? data_in(line) : std::nullopt;
    if (!data)
      return make_error(ErrorCode::kInvalidConfig, "line {}: invalid node '{}'", number, text.substr(0, 60));
    nodes.emplace(line["path"].get<std::string>(), std::move(*data));
  }
  if (nodes.empty()) return make_error(ErrorCode::kInvalidConfig, "the file contains no metadata");
  return nodes;
}

}  // namespace strom::app
