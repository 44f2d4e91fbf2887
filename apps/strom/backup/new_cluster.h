// The part of `strom cluster restore --from` that fills remote storage and the lake. Blocks; the command's
// thread.
#pragma once

#include "strom/backup/copy_source.h"

namespace strom::app {

// All references outlive it.
struct NewCluster {
  async::Runtime& runtime;
  fs::FileSystem& files;  // its remote storage
  const Options& options;
  const CopyArguments& arguments;
  bool dry_run = false;
  std::optional<CopySource> source = std::nullopt;  // It is set by fill().

  // Returns the metadata to import into the store, which now has the nodes `existing`. Nothing is changed
  // before the target is found empty and the copy intact. A dry run stops there, and its plan has no nodes.
  Result<server::backup::RestorePlan> fill(server::backup::RestoreRequest request,
                                           const server::backup::Nodes& existing);
};

}  // namespace strom::app
