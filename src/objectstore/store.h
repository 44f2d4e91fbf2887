// Store: what a file system keeps for one kind of object store. Any loop.
#pragma once

#include <memory>

#include "objectstore/probes.h"

namespace strom::objectstore {

struct Store {
  // `host` outlives it.
  Store(async::Runtime& host, Config given, std::shared_ptr<Transport> transport)
      : runtime(host),
        config(std::move(given)),
        client(runtime, config, std::move(transport)),
        identity(runtime, config, client),
        protocol(config.kind == StoreKind::kAzure ? make_azure_protocol(runtime, config)
                 : config.kind == StoreKind::kGcs ? make_gcs_protocol(runtime, config)
                                                  : make_s3_protocol(config)) {}

  Objects objects(async::EventLoop& loop, async::Deadline deadline) {
    return {{runtime, config, client, identity, *protocol, probes}, loop, deadline};
  }

  async::Runtime& runtime;
  const Config config;
  Client client;
  Identity identity;
  const std::unique_ptr<const Protocol> protocol;
  Probes probes;
};

}  // namespace strom::objectstore
