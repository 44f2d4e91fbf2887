// TableSite: where the server's configuration puts the Iceberg table of a name. A value; any thread.
#pragma once

#include <string>

#include "model/properties.h"

namespace strom::catalog {

struct TableSite {
  std::string directory;
  // False if the directory overlaps remote logs, snapshots or backups, so that no credentials may cover it.
  bool exclusive = false;
  model::Properties store = {};  // The options of the warehouse's store, secrets included.
};

}  // namespace strom::catalog
