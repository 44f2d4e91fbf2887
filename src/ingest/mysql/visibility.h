// A server sends a transaction to its replicas before it commits it, for seconds if replication is
// semisynchronous. These calls wait until queries see it, and take no lock. Lives on: the driver's thread.
#pragma once

#include <set>

#include "ingest/mysql/binlog_files.h"

namespace strom::ingest::mysql {

// Waits for the transactions that start before `position`. `gtids` includes them, or is empty if they have
// none. Fails with kRequestTimeOut.
Status await_commits(Connection& connection, LogPosition position, const GtidSet& gtids);

// MariaDB ends an XA transaction after it has reported the position. An XID can be in use again at once, so
// this waits for a second at most. The XIDs are in the form of Statement::xid.
Status await_xa_commits(Connection& connection, std::set<std::string> xids);

// Waits briefly, before a query is repeated.
Status pause_briefly(Connection& connection);

}  // namespace strom::ingest::mysql
