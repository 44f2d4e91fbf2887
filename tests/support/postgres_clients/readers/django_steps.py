"""Django reads with the models that its inspectdb writes."""

import contextlib
import io
import os

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, transaction

database = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
settings.configure(DATABASES={"default": database}, INSTALLED_APPS=[__name__])
django.setup()

source = io.StringIO()
call_command("inspectdb", include_views=True, stdout=source)
print(source.getvalue())
models = {"__name__": __name__}
exec(source.getvalue(), models)

# Outside a transaction, the cursor is declared WITH HOLD.
for name, scope in [("autocommit", contextlib.nullcontext), ("atomic", transaction.atomic)]:
    with scope():
        for row in models["EveryType"].objects.order_by("id").values().iterator():
            print(f"row in {name}:", row)
        numbers = models["Events"].objects.order_by("n").values_list("n", flat=True).iterator(chunk_size=700)
        first = next(numbers)
        print(f"between pages in {name}:", models["Orders"].objects.filter(status="paid").count())
        print(f"paged in {name}:", [first, *numbers] == list(range(2500)))
connection.close()
