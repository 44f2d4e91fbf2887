// UploadJob: what a server asks its child process, or one of its threads, to do with an uploaded file. One
// thread. The responses are specified in docs/openapi.json.
#pragma once

#include <nlohmann/json.hpp>

#include "admin/embedded_upload.h"
#include "cli/session.h"
#include "format/row/value.h"
#include "load/input_file.h"

namespace strom::app {

using UploadJson = nlohmann::ordered_json;

struct UploadJob {
  // Parses the server's JSON object. An invalid option fails with kInvalidConfig.
  static Result<UploadJob> parse(const std::string& text);

  std::string action;  // This is "write", "delete" or "preview".
  std::string table;
  std::string key;  // The Idempotency-Key, or empty.
  // All rows are checked before the first is written, and the key is bound to them, as /api/v2 promises.
  bool check_first = false;
  const admin::EmbeddedUpload* embedded = nullptr;  // It is null in a child process.
  ServerArguments server;
  int parent = 0;  // The server's process ID.
  int64_t memory_bytes = 0;
  std::vector<std::string> arguments;

  // The following are parsed from `arguments`.
  load::FileArguments file;
  std::vector<std::string> columns;
  std::vector<std::string> primary_key;
  std::vector<std::string> partition_keys;
  std::vector<std::string> column_types;
  bool check = false;
  size_t limit = 20;
  bool partial = false;
  bool if_absent = false;
  bool if_exists = false;
  std::vector<std::string> if_match;  // The existing row must have one of these tags, if there are any.
};

UploadJson upload_error(int status, std::string_view message);

// Each returns the response's body. It may replace the process with strom-lake, which starts over; an
// embedded job returns null instead.
UploadJson write_upload(UploadJob job);
UploadJson preview_upload(UploadJob job);

// Writes or deletes the one row of a conditional job. Returns why its condition does not hold, if it does
// not.
Result<std::optional<std::string>> write_if_matching(const UploadJob& job, const model::TableInfo& table,
                                                     format::RowValue row, admin::Session& session);

}  // namespace strom::app
