// The object that a DDL event is about, as fields of a log line. Pure, any thread.
#pragma once

#include <fmt/format.h>

#include "coordinator/event.h"

namespace strom::coordinator {

// " table=sales.orders", with the leading space; empty for other events. Only for events that were accepted,
// whose names are valid. Option values are left out, because they may be secrets.
inline std::string event_subject(const Event& event) {
  return std::visit(
      []<class Kind>(const Kind& one) -> std::string {
        if constexpr (std::is_same_v<Kind, CreatePartition> || std::is_same_v<Kind, DropPartition>) {
          std::string text = fmt::format(" table={} partition=", one.path);
          for (const auto& [key, value] : one.spec.entries)
            text += fmt::format("{}{}={}", text.ends_with("partition=") ? "" : "/", key, value);
          return text;
        } else if constexpr (std::is_same_v<Kind, CreateTable> || std::is_same_v<Kind, AlterTable> ||
                             std::is_same_v<Kind, DropTable>) {
          return fmt::format(" table={}", one.path);
        } else if constexpr (std::is_same_v<Kind, UndropTable> || std::is_same_v<Kind, ChangeDropped> ||
                             std::is_same_v<Kind, ReleaseReplacements> || std::is_same_v<Kind, BeginRefill> ||
                             std::is_same_v<Kind, DecideRefill> || std::is_same_v<Kind, AdvanceRefill> ||
                             std::is_same_v<Kind, SwitchTable> || std::is_same_v<Kind, SealTable>) {
          return fmt::format(" table_id={}", one.table);
        } else if constexpr (std::is_same_v<Kind, CreateView> || std::is_same_v<Kind, DropView>) {
          return fmt::format(" view={}", one.path);
        } else if constexpr (std::is_same_v<Kind, AttachTable>) {
          return fmt::format(" table={}", one.table.path);
        } else if constexpr (std::is_same_v<Kind, CreateDatabase> || std::is_same_v<Kind, AlterDatabase> ||
                             std::is_same_v<Kind, DropDatabase>) {
          return " database=" + one.name;
        } else if constexpr (std::is_same_v<Kind, AlterClusterConfigs>) {
          std::string text;
          for (const auto& change : one.changes) text += (text.empty() ? " keys=" : ",") + change.key;
          return text;
        } else {
          return {};
        }
      },
      event);
}

}  // namespace strom::coordinator
