// The metadata of a server as a file that goes to another store: a line that says what it is, then one for
// each node, parents first. The cluster ID is last, so servers refuse the import of a truncated file. JSON:
//     {"kind":"strom metadata","version":1}
//     {"path":"/metadata/databases/db","text":"{…}"}
//     {"path":"/metadata/table_seqid","hex":"0000000000000007"}      what is no text
//     {"path":"/metadata/databases/db/tables"}                       no data
#pragma once

#include <istream>
#include <map>
#include <ostream>
#include <string>

#include "metastore/metastore.h"

namespace strom::app {

using MetadataNodes = std::map<std::string, Buffer>;  // by path

void write_metadata(const MetadataNodes& nodes, std::ostream& out);
// kInvalidConfig names the first line that can't be read.
Result<MetadataNodes> read_metadata(std::istream& in);

}  // namespace strom::app
