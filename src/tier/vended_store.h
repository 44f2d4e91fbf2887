// A store that reads one table's lake files with temporary credentials from the cluster, for a user who
// has no keys. It renews them before they expire. Any thread except a loop.
#pragma once

#include <functional>
#include <memory>

#include "lake/cloud.h"
#include "model/table_options.h"

namespace strom::tier {

// Asks a server for the table's token. It blocks.
using RequestToken = std::function<Result<fs::AccessToken>()>;

// Whether the warehouse is a directory in a store that has tokens (S3, OSS or Azure), and neither `options`
// nor the environment have keys for it.
bool lacks_store_keys(model::LakeFormat format, const model::Properties& options);

// `own` uses the process's credentials. It serves what the tokens cannot: all changes, and the reads if no
// token is issued or the store denies it. `catalog` has the options for Cloud::open_store().
std::unique_ptr<lake::Store> open_vended_store(std::unique_ptr<lake::Store> own,
                                               std::shared_ptr<lake::Cloud> cloud, model::Properties catalog,
                                               RequestToken request);

}  // namespace strom::tier
