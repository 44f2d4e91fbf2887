// What `strom dump` knows: one function for each kind of file in a data directory. Each reads its file with
// the reader that the server uses, prints what is there, and reports damage as an entry, not as an error:
// only what can't be read at all is one. None changes a file. Formats:
// docs/formats/{segment,index,writer-snapshot,checkpoint,nodes,kv-snapshot}.md.
#pragma once

#include <optional>
#include <string>

#include "async/disk.h"
#include "cli/output/report.h"
#include "cli/session.h"
#include "model/local_paths.h"
#include "model/table_options.h"

namespace strom::app::dump {

// The file that is looked at.
struct Source {
  async::Disk& disk;
  std::string path;
  std::optional<model::local_paths::LogFile> log_file;  // what its name says, for files of a log
};

// How rows are read, when they are asked for.
struct RowOptions {
  bool wanted = false;
  std::string schema_file;                     // JSON of a schema; else the metadata store is asked
  std::optional<model::LogFormat> log_format;  // of the table, beside schema_file; ARROW if it is not said
  bool live_schema = false;                    // The servers are asked for the schemas and formats.
  ServerArguments server = {};
};

// True when all of the file is what it should be.
Result<bool> segment(const Source& source, const RowOptions& rows, Report& report);
Result<bool> kv_store(const Source& source, const RowOptions& rows, Report& report);
Result<bool> offset_index(const Source& source, Report& report);
Result<bool> time_index(const Source& source, Report& report);
Result<bool> record_times(const Source& source, Report& report);
Result<bool> writer_snapshot(const Source& source, Report& report);
Result<bool> offset_checkpoint(const Source& source, Report& report);
Result<bool> disk_properties(const Source& source, Report& report);
Result<bool> incarnation(const Source& source, Report& report);
Result<bool> journal(const Source& source, Report& report);
Result<bool> cluster_marker(const Source& source, Report& report);
Result<bool> marker(const Source& source, Report& report);
Result<bool> kv_snapshot(const Source& source, Report& report);
Result<bool> metadata_store(const Source& source, Report& report);
Result<bool> metadata_archive(const Source& source, Report& report);

}  // namespace strom::app::dump
