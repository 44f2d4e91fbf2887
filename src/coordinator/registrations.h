// Reads the tablet servers' registrations, and decides which of them may have a role: Strom servers that
// support every feature in use. Lives on: the store's loop. Format: docs/formats/features.md.
#pragma once

#include <map>
#include <memory>

#include "metastore/metastore.h"
#include "model/features.h"
#include "model/server_registration.h"

namespace strom::coordinator {

struct Registrations {
  std::map<model::ServerId, model::TabletServerRegistration> admitted;
  std::map<model::ServerId, model::FeatureList> features;  // of the admitted servers
  std::map<model::ServerId, std::string> refused;          // with a message for the operator
};

async::Task<Result<model::Features>> read_used_features(metastore::Metastore& store);
async::Task<Result<Registrations>> read_registrations(metastore::Metastore& store);

// Calls `changed`, once or twice, when read_registrations() may return something else.
std::unique_ptr<metastore::Watch> watch_registrations(metastore::Metastore& store,
                                                      const std::function<void()>& changed);

}  // namespace strom::coordinator
