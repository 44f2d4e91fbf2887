// The password that a command has read from a file or the terminal. It is read once: a pipe cannot be read
// twice, and a user should not be asked twice. Any thread.
#pragma once

#include <string>

#include "base/result.h"

namespace strom::app {

// From `file` or, if that is empty, from a prompt.
Result<std::string> obtain_password(const std::string& user, const std::string& file);

// To be called before exec(): the next program gets that password through an inherited pipe.
void hand_over_password();

}  // namespace strom::app
