#include "metastore/etcd/launch.h"

#include "metastore/etcd/messages.h"
#include "process/program.h"

namespace strom::metastore {

Result<std::string> find_etcd(const std::string& configured) {
  if (!configured.empty()) return configured;
  for (const char* name : {"strom-etcd", "etcd"}) {
    if (auto path = process::find_program(name)) return *path;
  }
  return make_error(ErrorCode::kInvalidConfig,
                    "neither strom-etcd nor etcd is beside strom or on PATH; install Strom's package or "
                    "etcd, or set strom.etcd.executable");
}

std::vector<std::string> required_etcd_flags() {
  // The member compacts too, in case no coordinator runs. It keeps the Raft log since its last snapshot in
  // memory.
  return {std::string(etcd::kOperationsFlag),
          std::string(etcd::kRequestBytesFlag),
          "--auto-compaction-mode=periodic",
          "--auto-compaction-retention=1h",
          "--snapshot-count=10000",
          "--logger=zap",
          "--log-level=warn"};
}

}  // namespace strom::metastore
