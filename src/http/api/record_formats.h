// The keys and values of a topic in the HTTP API. Text and JSON are converted here, and a registry's formats
// by `strom-lake convert-records`. Lives on: the HTTP loop.
#pragma once

#include <set>

#include "http/api/call.h"
#include "text/record_filter.h"

namespace strom::http {

// RecordSelector: the RowSelector of one request.
class RecordSelector {
 public:
  // `call` outlives it. `filter` is the parsed `where`.
  RecordSelector(ApiCall& call, std::optional<std::string> where, text::RecordFilter filter)
      : call_(call), where_(std::move(where)), filter_(std::move(filter)) {}

  async::Task<Result<std::vector<Json>>> select(std::vector<format::RowValue> rows, size_t limit);
  // The records that may have matched if they had been decoded.
  const text::UndecodedRecords& undecoded() const { return undecoded_; }

 private:
  async::Task<Result<std::vector<Json>>> select_in_child(const std::vector<format::RowValue>& rows,
                                                         size_t limit);

  ApiCall& call_;
  const std::optional<std::string> where_;
  const text::RecordFilter filter_;
  text::UndecodedRecords undecoded_;
  std::set<int32_t> asked_;
  json::Sorted schemas_;  // the members of the child's request that say where schemas are
};

struct PartInput {
  std::string text;
  std::string format;  // "auto", "text", "json", "hex" or "registry"
  std::string subject;
  std::string message;  // of a Protobuf schema; may be empty
};

// With "auto", the format is "registry" if the subject has a schema, and otherwise "text". Invalid input
// fails with kInvalidConfig.
async::Task<Result<Buffer>> encode_part(ApiCall& call, PartInput input);

}  // namespace strom::http
