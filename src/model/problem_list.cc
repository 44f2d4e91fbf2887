#include "model/problem_list.h"

#include <algorithm>

#include "base/display_text.h"

namespace strom::model {

void ProblemList::add(Problem problem) {
  auto group = std::ranges::find_if(groups_, [&](const std::vector<Problem>& others) {
    return !problem.cause.empty() && others.front().cause == problem.cause;
  });
  (group == groups_.end() ? groups_.emplace_back() : *group).push_back(std::move(problem));
}

Error ProblemList::error(std::string_view heading) const {
  constexpr size_t kMaxGroups = 50;
  constexpr size_t kMaxProblemBytes = 4000;
  constexpr size_t kMaxDetailBytes = 200 << 10;
  const size_t shown = std::min(groups_.size(), kMaxGroups);
  std::string summary = fmt::format("{}:", heading);
  std::string details;
  for (size_t i = 0; i < shown; ++i) {
    const std::vector<Problem>& group = groups_[i];
    if (group.size() == 1) {
      summary += "\n  - " + excerpt(group.front().text, kMaxProblemBytes, "\n");
      continue;
    }
    const std::string title = fmt::format("{} tables: {}", group.size(), excerpt(group.front().cause, 200));
    summary += fmt::format("\n  - {} (listed below)", title);
    const size_t end = details.size() + kMaxDetailBytes / shown;
    details += "\n" + title;
    for (size_t listed = 0; listed < group.size(); ++listed) {
      const std::string line = "\n  - " + excerpt(group[listed].text, kMaxProblemBytes, "\n");
      if (details.size() + line.size() > end) {
        details += fmt::format("\n  and {} more", group.size() - listed);
        break;
      }
      details += line;
    }
  }
  if (shown < groups_.size()) summary += fmt::format("\n  and {} more causes", groups_.size() - shown);
  return {ErrorCode::kInvalidConfig, summary + details};
}

}  // namespace strom::model
