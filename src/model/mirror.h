// The table option table.mirror, which gives a table or topic one writer: the pipeline that mirrors it.
// Values only; any thread. Format: docs/formats/pipelines.md. Fluss has no counterpart.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/properties.h"
#include "model/table_path.h"

namespace strom::model {

namespace feature {
// A table may have table.mirror, to which an older leader would let clients write. An older coordinator
// cannot read the pipeline of a mirror.
inline constexpr std::string_view kMirrors = "mirrors";
}  // namespace feature

// The node of that feature has this content while no mirror has read topics.
inline constexpr std::string_view kOnlyTableMirrors = "tables";

// A pipeline sets it when it creates or claims a target, and only the coordinator removes it.
inline constexpr std::string_view kMirrorKey = "table.mirror";

// The value of kMirrorKey: NAME/ID, or NAME/ID/sealed.
struct MirrorMark {
  std::string pipeline;  // its name
  std::string id;        // Pipeline::id
  // A forced promotion is reading the final offsets, so neither clients nor the pipeline may write.
  bool sealed = false;

  // Returns the number that a batch must carry for a leader to append it. It is never 0, and a sealed mark
  // has one that its pipeline does not send.
  uint64_t writer() const;
  std::string to_string() const;
  // Fails with kInvalidConfig.
  static Result<MirrorMark> parse(std::string_view text);
  friend bool operator==(const MirrorMark&, const MirrorMark&) = default;
};

// Returns the mark in a table's properties, or nothing if clients may write the table.
std::optional<MirrorMark> mirror_of(const Properties& properties);
// Returns why a client may not write this table, with the command that ends that.
std::string mirror_refusal(const TablePath& table, const MirrorMark& mark);

}  // namespace strom::model
