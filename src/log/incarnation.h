// What a data directory remembers of the process that used it last, in .strom_incarnation: with it a start
// knows whether all that the server ever confirmed to others is still there (INV-12).
//     stopped in order, or killed          it is: the system had what was written
//     the power failed                     only what was synced, unless all of it always is before it counts
//     a write or sync failed before        the same
//     no file, or one that can't be read   nobody knows
// Pure; any thread. Format: docs/formats/checkpoint.md. Upstream has no counterpart.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/ids.h"
#include "model/server_life.h"

namespace strom::log {

struct DirectoryLife {
  model::ServerLife life;
  std::string boot_id;  // of the machine; empty when it does not tell
  bool synced = false;  // all that counts is on stable storage, at any time
  // Every log that was there was whole at that start, or was recovered since.
  bool checked = false;
  // disk.ids of the server's other data directories, which were there, too.
  std::vector<std::string> companions = {};
  // Grows with each startup that reaches the metadata store, which records it too: a copy has an older one.
  model::Incarnation stamp = model::kNoIncarnation;
  // The number of journals that must be replayed before `synced` holds.
  size_t journals = 0;

  std::string to_json() const;
  // kLogStorage.
  static Result<DirectoryLife> parse_json(std::string_view json);
  friend bool operator==(const DirectoryLife&, const DirectoryLife&) = default;
};

// What a start finds.
struct DirectoryStart {
  model::Timestamp now;
  std::string boot_id;
  bool is_new = false;            // the directory was empty
  bool stopped_in_order = false;  // .fluss_cleanshutdown
  bool failed_before = false;     // .strom_failure
  bool sync_before_ack = false;   // from now on
};

// True when the last process was killed, and all that it wrote can be read: the machine went on, no write or
// sync had failed, and the process itself had found, or recovered, all logs.
bool has_all_that_was_written(const std::optional<DirectoryLife>& last, const DirectoryStart& start);

// `last`: nothing when there is no file, or none that can be read. The companions stay those of the last
// start, until it is known who is there now.
DirectoryLife begin_life(const std::optional<DirectoryLife>& last, const DirectoryStart& start);

// A data directory of a server, as begin_life() left it.
struct StartedDirectory {
  std::string disk_id;
  bool is_new = false;
  DirectoryLife life;
};
// The life of a server that has these. It lost something when one of them did, or when one is missing that
// was there at the last start; not because it has a new one besides.
model::ServerLife server_life(const std::vector<StartedDirectory>& directories);

}  // namespace strom::log
