"""SQLAlchemy's reflection and expressions, and pandas on top. The argument is the driver: psycopg or psycopg2."""

import sys

import pandas as pd
import sqlalchemy as sa

engine = sa.create_engine(f"postgresql+{sys.argv[1]}://")
inspector = sa.inspect(engine)
print("schemas:", inspector.default_schema_name, {"billing", "shop"} <= set(inspector.get_schema_names()))
print("names:", sorted(inspector.get_table_names()), inspector.get_view_names(), inspector.get_table_names("billing"))
print("others:", inspector.get_sequence_names(), inspector.get_enums(), inspector.get_foreign_table_names())
print("exists:", inspector.has_table("orders"), inspector.has_table("invoices"), inspector.has_table("invoices", "billing"))
print("view:", "total" in inspector.get_view_definition("big_orders"))
for name in ["orders", "every_type", "Order-Lines", "events", "big_orders"]:
    for column in inspector.get_columns(name):
        print(f"column of {name}:", *(repr(column[key]) for key in ["name", "type", "nullable", "default", "comment"]))
    for part in ["pk_constraint", "indexes", "foreign_keys", "unique_constraints", "check_constraints", "table_comment"]:
        print(f"{part} of {name}:", getattr(inspector, f"get_{part}")(name))

tables = sa.MetaData()
tables.reflect(engine, views=True)
orders, every_type = tables.tables["orders"], tables.tables["every_type"]
with engine.connect() as connection:
    row = connection.execute(sa.select(every_type).where(every_type.c.id == 1)).one()
    for column, value in zip(every_type.c, row, strict=True):
        print(f"value {column.name}: {value!r}")
        if not isinstance(column.type, sa.JSON):
            print(f"bound {column.name}:", connection.scalar(sa.select(every_type.c.id).where(column == value)))
    totals = sa.select(orders.c.customer, sa.func.sum(orders.c.total)).where(orders.c.status.in_(["new", "paid"]))
    print("grouped:", connection.execute(totals.group_by(orders.c.customer).order_by(orders.c.customer).limit(2).offset(1)).all())

frame = pd.read_sql_table("orders", engine, index_col="id").sort_index()
print("frame:", frame.dtypes.astype(str).to_dict(), frame.to_json(date_format="iso"))
print("chunks:", [len(chunk) for chunk in pd.read_sql("SELECT * FROM events", engine, chunksize=1000)])
