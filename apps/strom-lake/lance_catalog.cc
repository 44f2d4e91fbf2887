#include "lance_catalog.h"

#include <arrow/buffer.h>
#include <arrow/ipc/writer.h>
#include <arrow/type.h>
#include <nlohmann/json.hpp>

#include "columnar/arrow_status.h"
#include "columnar/batch.h"
#include "json/json.h"
#include "model/store_settings.h"
#include "process/child.h"

namespace strom::app {

namespace {

constexpr int kLanceExists = 3;
constexpr int kLanceNotInstalled = 4;
constexpr const char* kLanceProgram = R"(
import json, sys
try:
    import lance, pyarrow
except ImportError:
    sys.exit(4)
request = json.load(sys.stdin)
schema = pyarrow.ipc.read_schema(pyarrow.py_buffer(bytes.fromhex(request["schema"])))
try:
    found = lance.dataset(request["uri"], storage_options=request["storage"])
except ValueError:
    lance.write_dataset(schema.empty_table(), request["uri"], storage_options=request["storage"],
                        data_storage_version="2.0", enable_v2_manifest_paths=False)
    sys.exit(0)
sys.exit(0 if found.schema.equals(schema) and (request["allow_data"] or found.count_rows() == 0) else 3)
)";

// The job writes instants without a time zone.
Result<std::string> lance_schema(const model::Schema& schema) {
  std::vector<model::Column> columns = schema.columns();
  for (model::Column& column : columns) {
    if (column.type.root == model::TypeRoot::kTimestampLtz) column.type.root = model::TypeRoot::kTimestamp;
  }
  const auto bytes =
      STROM_TRY(columnar::from_arrow(arrow::ipc::SerializeSchema(*columnar::row_schema(columns))));
  return to_hex({bytes->data(), static_cast<size_t>(bytes->size())});
}

// Fills in the server's store under the names that pylance knows, unless datalake.lance.* names another.
void add_lance_store(const model::Properties& options, nlohmann::json& storage) {
  const auto has = [&](const std::string& name) {
    return storage.contains(name) || storage.contains("aws_" + name);
  };
  if (has("endpoint") || has("endpoint_url")) return;
  const model::Properties store = model::store_settings(options, model::LakeFormat::kLance);
  for (const auto& [ours, theirs] : model::Properties{{"s3.endpoint", "endpoint"},
                                                      {"s3.region", "region"},
                                                      {"s3.access-key", "access_key_id"},
                                                      {"s3.secret-key", "secret_access_key"}}) {
    const std::string* value = store.find(ours);
    if (value == nullptr || value->empty() || has(theirs)) continue;
    storage[theirs] = theirs == "endpoint" && !value->contains("://") ? "https://" + *value : *value;
  }
  if (storage.value("endpoint", "").starts_with("http://") && !has("allow_http"))
    storage["allow_http"] = "true";
}

// The exit status. The input is not an argument, because it holds secrets.
int run_lance_program(const std::string& python, std::string input) {
  const auto child = process::Child::start({.command = {python, "-c", kLanceProgram},
                                            .input = process::Stream::kMemoryFile,
                                            .output = process::Stream::kParentErrors,
                                            .errors = process::Stream::kParentErrors,
                                            .input_text = std::move(input)});
  if (!child.ok()) return kLanceNotInstalled;
  const process::Exit exit = (*child)->wait();
  return exit.signaled ? 1 : exit.number;
}

}  // namespace

Status create_lance_table(const model::TablePath& path, const model::TableDescriptor& descriptor,
                          const model::Properties& options, bool allow_data) {
  if (descriptor.has_primary_key()) {
    return make_error(ErrorCode::kInvalidTable, "table {} has a primary key, but Lance holds only log tables",
                      path);
  }
  constexpr std::string_view kPrefix = "datalake.lance.";
  const std::string* warehouse = options.find("datalake.lance.warehouse");
  if (warehouse == nullptr)
    return make_error(ErrorCode::kInvalidConfig, "datalake.lance.warehouse is not set");
  const std::string uri = fmt::format("{}/{}/{}.lance", *warehouse, path.database, path.table);
  nlohmann::json request{{"uri", uri},
                         {"schema", STROM_TRY(lance_schema(descriptor.schema))},
                         {"allow_data", allow_data},
                         {"storage", nlohmann::json::object()}};
  for (const auto& [key, value] : options) {
    if (key.starts_with(kPrefix) && !key.ends_with(".warehouse"))
      request["storage"][key.substr(kPrefix.size())] = value;
  }
  if (warehouse->starts_with("s3")) add_lance_store(options, request["storage"]);
  const char* named = std::getenv("STROM_LANCE_PYTHON");
  const std::string python = named != nullptr ? named : "python3";
  switch (run_lance_program(python, json::print(request))) {
    case 0:
      return {};
    case kLanceExists:
      return make_error(ErrorCode::kLakeTableAlreadyExist,
                        "{} exists with rows or other columns; delete it or choose another table name", uri);
    case kLanceNotInstalled:
      return make_error(ErrorCode::kLakeStorageNotConfigured,
                        "Lance tables need {} with the package pylance on the coordinator's machine; install "
                        "it or set STROM_LANCE_PYTHON",
                        python);
    default:
      return make_error(ErrorCode::kStorage, "pylance failed to create {}; check datalake.lance.*", uri);
  }
}

}  // namespace strom::app
