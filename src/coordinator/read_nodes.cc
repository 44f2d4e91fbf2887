#include "coordinator/read_nodes.h"

#include "base/parse_integer.h"

namespace strom::coordinator {

using async::Task;
using metastore::Metastore;

Task<Result<std::string>> read_node(Metastore& store, std::string path) {
  auto node = STROM_CO_TRY(co_await store.get(std::move(path)));
  co_return node ? to_string(ByteView(node->data)) : std::string();
}

Task<Result<std::vector<std::string>>> read_nodes(Metastore& store, async::EventLoop& loop,
                                                  std::vector<std::string> paths) {
  std::vector<std::string> texts;
  auto read = co_await async::for_each(loop, std::move(paths), kNodesAtOnce, [&store](std::string path) {
    return read_node(store, std::move(path));
  });
  for (auto& text : read) texts.push_back(STROM_CO_TRY(std::move(text)));
  co_return texts;
}

Task<Result<std::vector<int64_t>>> numbered_children(Metastore& store, std::string path) {
  auto names = STROM_CO_TRY(co_await store.children(std::move(path)));
  std::vector<int64_t> numbers;
  for (const std::string& name : names) {
    if (const auto number = parse_integer(name)) numbers.push_back(*number);
  }
  co_return numbers;
}

}  // namespace strom::coordinator
