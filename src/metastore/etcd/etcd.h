// The metadata of a cluster as a Metastore over etcd. Lives on: the loop it was opened for. Format:
// docs/formats/etcd.md. Rationale: docs/decisions/0067-etcd.md.
#pragma once

#include <memory>
#include <string>

#include "async/runtime.h"
#include "metastore/etcd/config.h"
#include "metastore/metastore.h"

namespace strom::metastore {

// What the sessions of one process pass on to each other.
struct EtcdMemory {
  // Attempts to open a session update it too, so it stays current during an outage.
  StoreStatus status{.kind = StoreKind::kEtcd};
  std::string session_key;  // of the last session, which the next one fences
  bool limits_checked = false;
};

// Begins a session. kInvalidConfig: a setting of Strom or of etcd is wrong. kAuthenticate: a certificate was
// rejected. kDiskWriteLocked: etcd is full. kNetwork: no member with a quorum answered in time.
async::Task<Result<std::unique_ptr<Metastore>>> open_etcd(
    async::Runtime& runtime, async::EventLoop& loop, EtcdConfig config,
    std::shared_ptr<EtcdMemory> memory = std::make_shared<EtcdMemory>());

}  // namespace strom::metastore
