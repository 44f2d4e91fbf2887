"""pgcli refreshes its completions and runs a query. These classes read no configuration and contact only the server."""

from pgcli.completion_refresher import CompletionRefresher
from pgcli.pgcompleter import PGCompleter
from pgcli.pgexecute import PGExecute
from prompt_toolkit.document import Document

executor, completer = PGExecute(), PGCompleter()
for refresh in CompletionRefresher.refreshers.values():
    refresh(completer, executor)
for listing in (executor.tables, executor.views, executor.table_columns, executor.view_columns, executor.datatypes):
    print(f"{listing.__name__}:", [row for row in listing() if row[0] == "shop"])
print("databases:", "shop" in executor.databases())
for text in ("SELECT * FROM every_typ", "SELECT * FROM shop.big_o", "SELECT * FROM orders o WHERE o.cust"):
    print("completed:", sorted(completion.text for completion in completer.get_completions(Document(text), None)))
for _, rows, headers, status, *_ in executor.run("SELECT * FROM every_type ORDER BY id"):
    print("rows:", headers, list(rows))
    print("status:", status)
