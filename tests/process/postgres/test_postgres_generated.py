"""Generated expressions and joins return PostgreSQL's answer or an error. `STROM_SEED` selects other rows and queries."""

import os

import pytest

from oracle_answers import ZONE, columns_of
from query_generator import Generator

SEED = int(os.environ.get("STROM_SEED", "1"))


@pytest.fixture(scope="module")
def both(shops):
    statements = Generator(SEED).tables()
    shops.admin.strom("sql", "--write", "--database", "shop", ";".join(statements))
    options = f"-c TimeZone={ZONE}"
    with shops.strom.connect(options=options) as strom, shops.oracle.connect(options=options) as oracle:
        for statement in statements:
            oracle.execute(statement)
        yield strom, oracle


def answer(connection, sql):
    """Returns the columns and the rows in any order, or the text of an error. Trailing zeros and last digits may differ."""
    columns = columns_of(connection.pgconn.exec_(sql.encode()), "~")
    if isinstance(columns, tuple):
        return " ".join(columns)
    rows = zip(*(values for _, _, values in columns), strict=True)
    return [column[:2] for column in columns], sorted(rows, key=lambda row: [(value is None, value) for value in row])


@pytest.mark.parametrize("count", [300, pytest.param(3000, marks=pytest.mark.full)])
@pytest.mark.parametrize("make", [Generator.expression_query, Generator.join_query])
def test_the_answer_is_postgres_or_an_error(both, make, count):
    strom, oracle = both
    generator, different, refused, valid = Generator(SEED + count), [], [], 0
    for sql in (make(generator) for _ in range(count)):
        if isinstance(theirs := answer(oracle, sql), str):
            continue
        valid += 1
        if isinstance(ours := answer(strom, sql), str):
            refused.append(f"{sql}\n  {ours}")
        elif ours != theirs:
            different.append(f"{sql}\n  Strom {ours}\n  PostgreSQL {theirs}")
    assert not different, f"STROM_SEED={SEED}\n" + "\n".join(sorted(different, key=len)[:10])
    assert valid > count * 0.7
    assert len(refused) < valid * 0.05, "\n".join(sorted(refused, key=len)[:20])
