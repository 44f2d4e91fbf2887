#include "coordinator/dropped/nodes.h"

#include "coordinator/plan.h"
#include "coordinator/read_nodes.h"
#include "model/node_paths.h"
#include "model/node_table.h"

namespace strom::coordinator {

using async::Task;
using metastore::Metastore;
using metastore::Operation;
namespace node_paths = model::node_paths;

namespace {

Task<Result<NodeData>> read_moved_children(Metastore& store, async::EventLoop& loop, std::string root) {
  std::vector<std::string> paths;
  for (const std::string& parent : model::table_children(model::InDrop::kMoved)) {
    for (const std::string& name : STROM_CO_TRY(co_await store.children(root + parent)))
      paths.push_back(fmt::format("{}{}/{}", root, parent, name));
  }
  auto texts = STROM_CO_TRY(co_await read_nodes(store, loop, paths));
  NodeData nodes;
  for (size_t i = 0; i < paths.size(); ++i) nodes[paths[i].substr(root.size())] = std::move(texts[i]);
  co_return nodes;
}

Task<Result<int64_t>> read_column_counter(Metastore& store, std::string path) {
  const auto node = STROM_CO_TRY(co_await store.get(std::move(path)));
  if (!node) co_return int64_t{0};
  co_return model::decode_counter(node->data);
}

}  // namespace

Task<Status> read_moved_nodes(Metastore& store, async::EventLoop& loop, const State& state, Event& event) {
  if (auto* drop = std::get_if<DropTable>(&event); drop != nullptr && drop->keep) {
    if (state.find_table(drop->path) == nullptr) co_return Status();
    drop->keep->nodes =
        STROM_CO_TRY(co_await read_moved_children(store, loop, node_paths::table(drop->path)));
  } else if (auto* switched = std::get_if<SwitchTable>(&event)) {
    switched->keep.how.nodes =
        STROM_CO_TRY(co_await read_moved_children(store, loop, node_paths::table(switched->path)));
    if (const TableState* successor = state.find_table(switched->next)) {
      switched->successor.nodes =
          STROM_CO_TRY(co_await read_moved_children(store, loop, node_paths::table(successor->path)));
    }
  } else if (auto* undrop = std::get_if<UndropTable>(&event)) {
    undrop->nodes =
        STROM_CO_TRY(co_await read_moved_children(store, loop, node_paths::dropped_table(undrop->table)));
  }
  co_return Status();
}

Task<Result<std::vector<Operation>>> copy_final_counters(Metastore& store, TablePath path, TableId id) {
  const std::string counters = node_paths::auto_increment_counters(path);
  std::vector<Operation> writes;
  for (const std::string& name : STROM_CO_TRY(co_await store.children(counters))) {
    const std::string copy = fmt::format("{}/auto_inc/{}", node_paths::dropped_table(id), name);
    const int64_t last =
        STROM_CO_TRY(co_await read_column_counter(store, fmt::format("{}/{}", counters, name)));
    if (last > STROM_CO_TRY(co_await read_column_counter(store, copy)))
      writes.push_back(Operation::put(copy, model::encode_counter(last)));
  }
  co_return writes;
}

Task<Result<std::vector<Operation>>> continue_keeping(Metastore& store, CoordinatorEpoch epoch) {
  std::vector<Operation> writes;
  for (const std::string_view root : {node_paths::kDroppedTables, node_paths::kReplacements}) {
    const std::string path(root);
    const auto node = STROM_CO_TRY(co_await store.get(path));
    if (!node || node->data.empty()) continue;
    const auto epochs = STROM_CO_TRY(model::KeepingEpochs::parse_json(as_text(node->data)));
    writes.push_back(Operation::set(path, to_buffer(epochs.continued_by(epoch).to_json()), node->version));
  }
  co_return writes;
}

}  // namespace strom::coordinator
