// What the listener asks of a query worker, as bytes that the pool passes on unread. Pure; any thread.
// docs/formats/query-process.md has the layout.
//
// The worker answers with whole PostgreSQL messages:
//   describe   ParameterDescription, then RowDescription with text formats
//   execute    RowDescription with the requested formats, then DataRow…; the listener drops the first in the
//              extended protocol, and writes CommandComplete
// An ErrorResponse ends the answer at any point. A worker keeps no state of a session between requests.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "pgwire/types.h"

namespace strom::pgwire {

// What the statements of a REPEATABLE READ transaction have fixed. Only scan::Cut knows the meaning. A
// worker sends its additions in head frames, before the rows that depend on them.
using CutFacts = std::map<std::string, int64_t>;

std::string encode_cut_facts(const CutFacts& facts);
// Fails with kCorruptMessage.
Result<CutFacts> decode_cut_facts(std::string_view bytes);

struct WorkerRequest {
  bool execute = false;
  std::string sql = {};  // One statement.
  std::string user = {};
  std::string database = {};  // of the startup message, for current_database()
  // The schemas of unqualified names, in order, without quotes. Those that do not exist are skipped.
  std::vector<std::string> search_path = {};
  std::string public_schema = "public";  // Strom's database for which that name stands
  // Every setting as SHOW prints it, for current_setting(). Names may have any case. TimeZone,
  // extra_float_digits and IntervalStyle also apply to values.
  std::vector<std::pair<std::string, std::string>> settings = {};
  int32_t process_id = 0;                                // for pg_backend_pid()
  std::optional<int64_t> transaction_ms = std::nullopt;  // when the transaction block began, for now()
  std::optional<CutFacts> cut = std::nullopt;            // under REPEATABLE READ
  std::optional<int64_t> cut_ms = std::nullopt;          // when an earlier statement began the cut

  // Those of the Parse message, in both kinds of request. The list may be short and have zeros.
  std::vector<Oid> parameter_types = {};
  // The rest is for execution. The formats are as in Bind.
  std::vector<std::optional<std::string>> values = {};
  std::vector<int16_t> value_formats = {};
  std::vector<int16_t> result_formats = {};
  // The result types that the client was told, if any. Other types now are an error with SQLSTATE 0A000.
  std::optional<std::vector<Oid>> described_types = std::nullopt;

  std::string encode() const;
  // Fails with kCorruptMessage.
  static Result<WorkerRequest> decode(std::string_view bytes);

  friend bool operator==(const WorkerRequest&, const WorkerRequest&) = default;
};

}  // namespace strom::pgwire
