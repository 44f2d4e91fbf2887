// SqlEngine: an embedded DuckDB whose tables are those of a cluster. One thread, except for interrupt().
// docs/sql.md describes the dialect and the sandbox.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "columnar/batch.h"
#include "query/query_errors.h"
#include "query/source.h"

namespace strom::query {

struct SqlOptions {
  std::string database = "fluss";  // of unqualified table names
  bool sandbox = false;            // only queries; no files, network, settings or spilling
  int64_t memory_bytes = 0;        // of DuckDB's operators; 0: its default, 80% of the memory
};

struct SqlResult {
  enum class Kind : uint8_t { kRows, kPlan, kNothing };
  Kind kind = Kind::kRows;
  columnar::SchemaPtr schema;
  std::vector<std::string> types;  // DuckDB's name of each column's type
  columnar::BatchStream rows;      // must be destroyed before the next statement, and before the engine
};

struct SqlScript {
  std::vector<std::string> statements;
  bool terminated = true;  // the last one ends with a semicolon, and no string or comment is open
};

class SqlEngine {
 public:
  // `source` outlives the engine.
  static Result<std::unique_ptr<SqlEngine>> open(const Source& source, const SqlOptions& options);
  virtual ~SqlEngine() = default;

  virtual Result<SqlScript> split(const std::string& text) = 0;
  // Runs one statement up to its first rows.
  virtual Result<SqlResult> execute(const std::string& statement) = 0;
  // Makes the running statement fail with kQueryInterrupted. Any thread, also a signal handler.
  virtual void interrupt() = 0;
};

}  // namespace strom::query
