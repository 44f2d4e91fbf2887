// What is measured: functions that requests and rows go through, each with an input like those of real
// tables.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

namespace strom::micro {

struct Case {
  std::string name;           // subject/what
  size_t items;               // that one run handles: rows, keys, batches or requests
  std::function<void()> run;  // does the same whenever it is called
};

std::vector<Case> log_cases();
std::vector<Case> row_cases();
std::vector<Case> put_cases();
std::vector<Case> message_cases();
std::vector<Case> access_cases();

}  // namespace strom::micro
