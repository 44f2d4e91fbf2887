// Reads one page of a log, for both versions of the API. Lives on: the HTTP loop.
#pragma once

#include <functional>

#include "http/api/row_query.h"

namespace strom::http {

struct PageRecord {
  const std::optional<std::string>& partition;
  model::BucketId bucket;
  model::Offset offset;
  model::Timestamp time;
  std::string_view change;
  const format::RowValue& row;  // It has the table's current columns, unless the query has a selector.
  Json* shown = nullptr;        // by that selector
};

// Gets the records in the order of reading, which is backwards unless RowQuery::forwards(). Returns the bytes
// that the record adds to the response.
using RecordSink = std::function<size_t(const PageRecord&)>;

// Returns the members of version 1's response that follow `rows`.
async::Task<Result<Json>> read_log_page(ApiCall& call, const model::TableInfo& table, const RowQuery& query,
                                        RecordSink sink);

}  // namespace strom::http
