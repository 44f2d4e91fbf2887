// The table names that the shell completion scripts offer.
#pragma once

namespace strom::app {

// Prints one name per line, from the servers that the environment or the profile selects. It never prompts,
// prints nothing after a failure, and ends the process if it takes longer than two seconds.
void print_table_completions();

}  // namespace strom::app
