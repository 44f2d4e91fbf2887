// What becomes of each table option when a table is described, mirrored, restored or handed to Fluss. These
// are columns of the option table in table_options.cc. An undrop and a restore in place keep every option.
// Pure; any thread. Fluss has no counterpart.
#pragma once

#include <cstdint>
#include <string_view>

#include "model/features.h"
#include "model/properties.h"

namespace strom::model {

// Whether a table mirror gives the option to its target.
enum class Copied : uint8_t { kAlways, kWithinCluster, kNever };

// Whether a table keeps the option when it is restored from a backup copy.
enum class Restored : uint8_t {
  kAlways,
  kUnderSameName,
  kWithCluster,  // It refers to other metadata, which the restore of one table leaves behind.
  kNever,
};

// What Fluss 0.9.1 makes of a table with the option.
enum class InFluss : uint8_t { kMisread, kHarmless, kKnown };

struct OptionTraits {
  bool internal = false;  // The servers set it, so it is not part of a table's definition.
  Copied copied = Copied::kAlways;
  std::string_view why_not_copied =
      {};  // A mirror reports this. If it is empty, the target gets its own value.
  Restored restored = Restored::kAlways;
  std::string_view feature = {};  // All servers must support it, unless the option is off.
  std::string_view off_value = {};
  InFluss in_fluss = InFluss::kMisread;

  bool is_off(std::string_view value) const;
  // Returns whether the option describes the cluster rather than the table. A lake table does not repeat it.
  bool describes_cluster() const {
    return restored == Restored::kWithCluster || restored == Restored::kNever;
  }
};

// Returns the defaults for a custom property or an unknown key.
OptionTraits option_traits(std::string_view key);

// Removes the options that have exactly this entry in the column `restored`.
void erase_options(Properties& properties, Restored restored);

// Returns the gated features that a table with these options and custom properties uses.
Features features_of_options(const Properties& properties, const Properties& custom);

}  // namespace strom::model
