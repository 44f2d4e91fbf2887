// ApiCall: one request of the JSON API, and what its handlers share: parameters, paging and JSON values. The
// responses are specified in docs/openapi.json. Lives on: the HTTP loop.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "auth/acl.h"
#include "base/options_dynamic.h"
#include "client/admin.h"
#include "format/row/value.h"
#include "http/api/json.h"
#include "http/message.h"
#include "http/session.h"

namespace strom::http {

struct Page {
  size_t offset = 0;
  size_t limit = 0;

  template <class T>
  std::span<const T> of(const std::vector<T>& all) const {
    const size_t first = std::min(offset, all.size());
    return std::span(all).subspan(first, std::min(limit, all.size() - first));
  }
  // An object with `total`, `offset` and `limit`.
  Json describe(size_t total) const;
};

// An invalid parameter fails with kInvalidConfig, which becomes status 400.
struct ApiCall {
  const serve::Host& host;
  const Request& request;
  Session& session;
  async::Deadline deadline;
  std::vector<std::string> missing = {};  // why the response is partial

  Result<std::optional<int32_t>> integer(std::string_view name, int32_t min, int32_t max = INT32_MAX) const;
  Result<std::optional<int64_t>> integer64(std::string_view name, int64_t min, int64_t max = INT64_MAX) const;
  // The first value is the default.
  Result<std::string_view> choice(std::string_view name,
                                  std::initializer_list<std::string_view> values) const;
  // Nothing if it is absent or empty.
  std::optional<std::string> text(std::string_view name) const;
  Result<Page> page() const;

  // Asks the ACLs without logging a denial.
  bool allows(auth::Operation operation, const auth::Resource& resource) const;
  // Whether the user has DESCRIBE on the cluster.
  bool describes_cluster() const;

  async::Task<Result<client::Admin>> admin();

  // The table that the path names.
  Result<model::TablePath> table_path() const;
  async::Task<Result<model::TableInfo>> table();
  async::Task<Result<model::TableInfo>> table(model::TablePath path);
  async::Task<Result<model::Schema>> schema(model::TablePath path, model::SchemaId id);
  // Sorted by name.
  async::Task<Result<std::vector<client::PartitionInfo>>> partitions(model::TablePath path);

  // The deadline, or an earlier one, for a step whose failure only makes the response partial.
  async::Deadline within(async::Duration limit) const {
    return deadline.earlier(session.loop().now() + limit);
  }
};

// Invalid UTF-8 is replaced.
Response json_response(const Json& body);

// Longer cell values are cut.
inline constexpr size_t kMaxCellBytes = 16 << 10;
// A response takes no further row once its cell values have this size.
inline constexpr size_t kMaxRowsBytes = 8 << 20;
std::string cut_cell(std::string text);
// Cuts the long cells of the body's `rows`. If there are any, it lists them in `cut_values`, and sets
// `truncated` where the body has that field.
void cut_long_cells(Json& body);
// An array of strings and nulls, for cut_long_cells(). Adds their size to `bytes`.
Json cells_json(const format::RowValue& row, const std::vector<model::Column>& columns, size_t& bytes);
Json result_columns_json(const std::vector<model::Column>& columns);

}  // namespace strom::http
