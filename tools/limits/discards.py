"""Compares the calls that truncate or delete a server's files with their list in a decision record."""

import re
from collections.abc import Iterator, Mapping

RECORD = "docs/decisions/0017-log-inventory.md"
MODULES = tuple(f"src/{name}/" for name in ("log", "kv", "remote", "replica", "coordinator", "server"))
CALL = re.compile(
    r"(?:\.|->)(?:truncate_to|truncate_fully_and_start_at|delete_segments_before|remove_bucket|remove_log_directory"
    r"|remove_all|remove_known|remove_leftovers)\("
    r"|(?:->|file\.)truncate\("
    r"|(?:disk|files|stores|inner|remote)_?(?:\(\))?(?:\.|->)remove\("
    r"|->remove\(\)|(?:log|\))\.remove\(\)"
    r"|&StoreDirectory::(?:remove|replace)"
    r"|\bfs::release(?:_all)?\(|\bfilesystem::remove|::unlink\(|\b(?:close_state|replica->close)\(true\)"
)


def unlisted_discards(sources: Mapping[str, str], record: str) -> Iterator[str]:
    """Yields a complaint for each file whose number of such calls is not the one that follows its name in `record`."""
    listed = {f"src/{name}": int(count) for name, count in re.findall(r"`([\w/]+\.(?:cc|h))` \((\d+)\)", record)}
    found = {path: len(CALL.findall(re.sub("//.*", "", text))) for path, text in sources.items() if path.startswith(MODULES)}
    for path in sorted(found | listed):
        if found.get(path, 0) != listed.get(path, 0):
            yield (
                f"{path}: has {found.get(path, 0)} calls that truncate or delete, but {RECORD} lists {listed.get(path, 0)}; "
                "use log/discard.h, or say there why no row is lost"
            )
