// Prints docs/reference/config.md, or with the argument `tables` docs/reference/table-options.md.
#include <cstdio>
#include <string_view>

#include "base/options_render.h"
#include "coordinator/table_options_page.h"

int main(int argc, char** argv) {
  const bool tables = argc == 2 && std::string_view(argv[1]) == "tables";
  if (argc > 1 && !tables) {
    std::fputs("usage: strom_gen_config [tables]\n", stderr);
    return 2;
  }
  const std::string page =
      tables ? strom::coordinator::render_table_options_page() : strom::render_options_markdown();
  return std::fwrite(page.data(), 1, page.size(), stdout) == page.size() ? 0 : 1;
}
