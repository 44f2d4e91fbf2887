#include "ingest/database/log_repair.h"

namespace strom::ingest::database {

LogRepair choose_log_repair(const RowTally::Totals& found, const Doubts& doubts,
                            const model::PipelineRules& rules, bool keeps_rows) {
  using enum LogRepair;
  if (found.extra > 0 && !keeps_rows) {
    if (doubts.resynced) return kRecreate;
    if (doubts.truncated) return rules.on_truncate == model::OnTruncate::kDelete ? kRecreate : kStop;
  }
  if (found.missing == 0) return kNothing;
  if (!doubts.allow_writes(rules)) return kStop;
  if (found.extra == 0) return std::cmp_greater(found.missing, kMaxAppendedRows) ? kRecreate : kAppend;
  // DDL can change every row, so only a lower count shows that rows would be lost.
  const KeyCount lost{found.target_rows, doubts.redefined ? found.extra - found.missing : found.extra};
  if (!keeps_rows && !lost.exceeds_deletion_limit()) return kRecreate;
  return doubts.redefined && !may_be_rotated(doubts, rules) ? kStop : kAppend;
}

bool may_be_rotated(const Doubts& doubts, const model::PipelineRules& rules) {
  return doubts.swapped && rules.on_truncate == model::OnTruncate::kKeep;
}

bool must_keep_earlier_form(const RowTally::Totals& found, const Doubts& doubts, bool keeps_rows) {
  return doubts.redefined && !doubts.resynced && found.missing > 0 && found.extra > 0 &&
         (keeps_rows || (found.extra > found.missing && !doubts.truncated));
}

}  // namespace strom::ingest::database
