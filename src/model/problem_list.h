// ProblemList: the reasons for which a pipeline is refused, grouped by cause. Values only; any thread. Fluss
// has no counterpart.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace strom::model {

class ProblemList {
 public:
  struct Problem {
    std::string text;        // with the remedy
    std::string cause = {};  // the same phrase for all tables with this kind of problem; else empty
  };

  void add(Problem problem);
  bool empty() const { return groups_.empty(); }
  // Returns kInvalidConfig with less than 256 KiB of text. The counts come first, since older clients get
  // only its start.
  Error error(std::string_view heading) const;

 private:
  std::vector<std::vector<Problem>> groups_;
};

}  // namespace strom::model
