// ViewTypes: gives stored views the column types that a query would return now. Binding takes milliseconds,
// so a worker remembers a view's types while its definition and all that it reads stay the same. One thread
// at a time, while the engine binds nothing.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sql/views/view_expander.h"

namespace strom::sql {

class ViewTypes {
 public:
  // `tables` has a hash of each visible table's columns. A view that cannot be bound keeps its stored types.
  void update(ViewExpander& expander, const std::vector<model::NamedView*>& views,
              std::map<model::TablePath, size_t> tables);

 private:
  std::map<std::pair<model::TablePath, size_t>, std::vector<model::StoredView::Column>> known_;
};

}  // namespace strom::sql
