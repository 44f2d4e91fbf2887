#include "ingest/topic_mirror/groups_report.h"

#include <algorithm>
#include <cctype>
#include <chrono>
#include <span>
#include <utility>

#include <fmt/ranges.h>

#include "base/shell_word.h"
#include "ingest/topic_mirror/groups_obstacles.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr size_t kMaxReportedGroups = 100;
constexpr size_t kMaxWarningsPerGroupCode = 5;
constexpr size_t kMaxTopicsOfGroup = 5;
constexpr async::Duration kRecentSourceCommit = std::chrono::minutes(1);
constexpr async::Duration kGroupFailurePatience = std::chrono::minutes(1);

// What a group's topics add up to. The lists have names of topics.
struct GroupFacts {
  std::vector<std::string> moved;
  std::vector<std::string> copied;
  std::vector<std::string> own;  // It had offsets or a member here before the first copy.
  std::vector<std::string> behind;
  std::vector<std::string> past_end;
  std::vector<std::string> hanging;
  std::vector<std::string> without_metadata;
  std::vector<std::string> not_mirrored;
  int64_t repeated = 0;
  bool commits_in_source = false;
};

GroupFacts facts_of_group(const KnownGroup& group, const GroupLedger::Topics& topics, async::Instant now) {
  GroupFacts facts;
  for (const auto& [name, state] : group.topics) {
    if (!topics.contains(name)) {
      facts.not_mirrored.push_back(name);
    } else if (state.is_moved) {
      facts.moved.push_back(name);
      if (!state.was_copied) facts.own.push_back(name);
      facts.repeated += std::min(state.repeated, INT64_MAX - facts.repeated);
      if (state.source_commit && now - *state.source_commit < kRecentSourceCommit)
        facts.commits_in_source = true;
    } else {
      facts.copied.push_back(name);
      const auto has = [&state](auto test) {
        return std::ranges::any_of(state.waits, [&test](const auto& entry) { return test(entry.second); });
      };
      if (has([](const PartitionWait& wait) { return wait.hangs; })) facts.hanging.push_back(name);
      if (has([](const PartitionWait& wait) { return wait.is_past_source_end; }))
        facts.past_end.push_back(name);
      const bool is_clamped = has([](const PartitionWait& wait) { return wait.goal.has_value(); });
      if (is_clamped || state.held_since || !state.may_be_stored) facts.behind.push_back(name);
      if (state.lacks_metadata) facts.without_metadata.push_back(name);
    }
  }
  return facts;
}

std::string topics_phrase(std::span<const std::string> names) {
  const size_t shown = std::min(names.size(), kMaxTopicsOfGroup);
  return fmt::format("{} {}{}", names.size() == 1 ? "topic" : "topics", fmt::join(names.first(shown), ", "),
                     shown < names.size() ? fmt::format(" and {} more", names.size() - shown) : "");
}

class GroupsSummarizer {
 public:
  GroupsSummarizer(const GroupLedger& ledger, const std::vector<model::PipelineTable>& targets,
                   async::Instant now)
      : ledger_(ledger), now_(now) {
    for (const model::PipelineTable& target : targets) tables_.emplace(target.source, target.table);
    const auto is_promoted = [](const auto& entry) { return entry.second.promoted; };
    all_promoted_ = !ledger.topics().empty() && std::ranges::all_of(ledger.topics(), is_promoted);
  }

  GroupsSummary summarize() && {
    for (const auto& [id, group] : ledger_.groups()) add_group(id, group);
    for (const std::string_view state :
         {model::mirrored_group::kFailed, model::mirrored_group::kActiveOnBoth, model::mirrored_group::kMoved,
          model::mirrored_group::kBehind, model::mirrored_group::kCopied}) {
      for (model::MirroredGroup& group : by_state_[std::string(state)]) {
        if (summary_.groups.groups.size() < kMaxReportedGroups)
          summary_.groups.groups.push_back(std::move(group));
      }
    }
    for (model::SourceWarning& warning : summary_.warnings) {
      const size_t count = std::exchange(warned_[warning.code], 0);
      if (count > kMaxWarningsPerGroupCode)
        warning.message += fmt::format(" ({} groups have this warning)", count);
    }
    add_listing();
    return std::move(summary_);
  }

 private:
  void add_listing() {
    if (const std::optional<Error>& failure = ledger_.listing_failure()) {
      summary_.groups.error = "failed to list the consumer groups: " + failure->message;
      const bool is_denied = failure->code == ErrorCode::kAuthorization;
      if (!all_promoted_) {
        warn({"group_listing_failed", summary_.groups.error,
              is_denied ? remedy_of_group_failure(*failure)
                        : "Check the source's brokers. The mirror keeps retrying.",
              is_denied});
      }
    } else if (ledger_.has_listed() && ledger_.groups().empty() && !all_promoted_) {
      warn({"group_none", "no consumer group matches --groups, so no offsets are copied",
            "Check that --groups matches whole names. The source lists only groups on which the login has "
            "DESCRIBE."});
    }
  }

  void add_group(const std::string& id, const KnownGroup& group) {
    namespace state = model::mirrored_group;
    const GroupFacts facts = facts_of_group(group, ledger_.topics(), now_);
    const std::string name = shown_group(id);
    if (group.failure) {
      const bool lasts = group.needs_user() || now_ - group.failing_since >= kGroupFailurePatience;
      if (lasts && !all_promoted_) {
        warn({"group_failed", fmt::format("group {} is not copied: {}", name, group.failure->message),
              group.needs_user() ? remedy_of_group_failure(*group.failure)
                                 : "Check the group's coordinator on both sides. The mirror keeps retrying.",
              true});
      }
      return add(summary_.groups.failed, {name, std::string(state::kFailed), group.failure->message});
    }
    warn_of_copies(name, facts);
    if (!facts.moved.empty()) return add_moved(id, group, facts);
    if (facts.copied.empty()) return;
    const std::string others =
        facts.not_mirrored.empty()
            ? ""
            : "; its offsets in " + topics_phrase(facts.not_mirrored) + " are not copied by this mirror";
    if (facts.behind.empty() && facts.hanging.empty())
      return add(summary_.groups.copied,
                 {name, std::string(state::kCopied), topics_phrase(facts.copied) + others});
    add(summary_.groups.behind,
        {name, std::string(state::kBehind),
         (facts.hanging.empty() ? "waits for the mirror of " + topics_phrase(facts.behind)
                                : "waits for a transaction in " + topics_phrase(facts.hanging)) +
             others});
  }

  void warn_of_copies(const std::string& name, const GroupFacts& facts) {
    if (!facts.hanging.empty()) {
      warn({"group_open_transaction",
            fmt::format("group {} has offsets in {} that an open transaction in the source may still change",
                        name, topics_phrase(facts.hanging)),
            "Do not move the group until the transaction has ended or timed out."});
    }
    if (!facts.past_end.empty()) {
      warn({"group_past_end",
            fmt::format(
                "group {} has an offset past the source's end in {}, so it gets the mirror's end instead",
                name, topics_phrase(facts.past_end)),
            "Reset the group in the source if it should start elsewhere."});
    }
    if (!facts.without_metadata.empty()) {
      warn({"group_metadata",
            fmt::format(
                "the offsets of group {} in {} are copied without their metadata, which exceeds {} bytes",
                name, topics_phrase(facts.without_metadata), client::kMaxCopiedMetadataBytes),
            "Check that the application can start without it, and have it commit less."});
    }
  }

  void add_moved(const std::string& id, const KnownGroup& group, const GroupFacts& facts) {
    namespace state = model::mirrored_group;
    const std::string name = shown_group(id);
    const std::string topics = topics_phrase(facts.moved);
    const std::string again = copy_again(id, facts.moved);
    // Its members in the source may be reading other topics.
    const bool is_on_both =
        facts.commits_in_source || (group.has_members && facts.copied.empty() && facts.not_mirrored.empty());
    if (is_on_both) {
      warn({"group_active_on_both",
            fmt::format("group {} has moved here in {} and is no longer copied, but still {} in the source",
                        name, topics, facts.commits_in_source ? "commits" : "has members"),
            "Both sides process the same records, so stop its consumers on one. If it is to move later, stop "
            "those here and run " +
                again + ".",
            facts.commits_in_source});
    } else if (!facts.own.empty()) {
      warn({"group_not_copied",
            fmt::format("group {} was in use here before its offsets in {} could be copied, so they are not",
                        name, topics_phrase(facts.own)),
            "If it should continue from the source's offsets, stop its consumers here and run " +
                copy_again(id, facts.own) + "."});
    } else if (facts.repeated > 0) {
      warn({"group_repeats",
            fmt::format(
                "group {} moved here {} offsets before its position in the source in {}, so it reads those "
                "records again",
                name, facts.repeated, topics),
            "Run `strom ingest sync` between stopping a group and starting it here. If it should continue "
            "from "
            "the source's offsets, stop its consumers here and run " +
                again + "."});
    }
    add(is_on_both ? summary_.groups.active_on_both : summary_.groups.moved,
        {name, std::string(is_on_both ? state::kActiveOnBoth : state::kMoved),
         fmt::format("no longer copied in {}{}; to undo that, run {}", topics,
                     facts.copied.empty() ? "" : ", but still in " + topics_phrase(facts.copied), again)});
  }

  // A command for many topics would not fit into the report, and deleting the group has the same effect.
  std::string copy_again(const std::string& id, const std::vector<std::string>& topics) const {
    std::vector<std::string> tables;
    for (const std::string& name : topics) {
      if (const auto found = tables_.find(name); found != tables_.end() && topics.size() <= kMaxTopicsOfGroup)
        tables.push_back(found->second);
    }
    if (tables.size() < topics.size()) tables.clear();
    return "`" + command_to_copy_again(id, tables) + "`" +
           (tables.empty() ? ", which deletes all its offsets here" : "");
  }

  void add(int64_t& count, model::MirroredGroup group) {
    ++count;
    auto& groups = by_state_[group.state];
    if (groups.size() < kMaxReportedGroups) groups.push_back(std::move(group));
  }

  void warn(model::SourceWarning warning) {
    if (++warned_[warning.code] <= kMaxWarningsPerGroupCode)
      return summary_.warnings.push_back(std::move(warning));
    if (!warning.urgent) return;
    const auto first = std::ranges::find(summary_.warnings, warning.code, &model::SourceWarning::code);
    if (!first->urgent) *first = std::move(warning);
  }

  const GroupLedger& ledger_;
  const async::Instant now_;
  bool all_promoted_ = false;                  // The source may be gone, and that is no fault.
  std::map<std::string, std::string> tables_;  // by topic
  std::map<std::string, std::vector<model::MirroredGroup>> by_state_;
  std::map<std::string, size_t> warned_;  // by code
  GroupsSummary summary_;
};

}  // namespace

GroupsSummary summarize_groups(const GroupLedger& ledger, const std::vector<model::PipelineTable>& targets,
                               async::Instant now) {
  return GroupsSummarizer(ledger, targets, now).summarize();
}

std::string command_to_copy_again(const std::string& group, const std::vector<std::string>& tables) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  };
  std::string word;
  if (!group.empty() && std::ranges::all_of(group, is_plain)) {
    word = shown_group(group);
  } else {
    word = single_quoted(group.empty() ? group : shown_group(group));
  }
  std::string options;
  for (const std::string& table : tables) options += " --table " + table;
  return "strom group delete" + (group.starts_with('-') ? options + " -- " + word : " " + word + options);
}

}  // namespace strom::ingest::topic_mirror
