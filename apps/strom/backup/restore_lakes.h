// The lake's part of a restore from remote storage that other tools may have copied. Blocks; any thread
// except a loop. Described in docs/formats/lake-copies.md.
#pragma once

#include "base/options.h"
#include "server/backup/restore.h"

namespace strom::app {

// Checks that each lake table of the plan has its registered rows. If the plan is a copy's, and unless
// `dry_run`, it also makes them name their new location; it never changes a shared one. A dry run fails with
// kCorruptRecord if a copy lacks lake rows, unless `accept_loss`. Other findings become the plan's warnings.
Status relocate_lake_tables(const Options& options, const std::string& remote_root,
                            server::backup::RestorePlan& plan, bool dry_run, bool accept_loss);

}  // namespace strom::app
