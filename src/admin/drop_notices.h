// What users are told after a drop or an undrop. Pure; any thread. Written down in docs/guides/tables.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/dropped_tables.h"

namespace strom::admin {

// Returns one line per kind of outcome, which says for how long the drop can be undone, or that it cannot.
// `undrop` names the command or statement that undoes it. A purge that left nothing needs no notice.
std::vector<std::string> drop_notices(const client::DropOutcome& outcome, bool purge,
                                      std::string_view undrop);

std::vector<std::string> undrop_notices(const client::Undropped& undropped);

}  // namespace strom::admin
