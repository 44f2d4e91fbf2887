strom_module(columnar LEVEL DATA PCH lake DEPS base model format fs lake LIBS Arrow::arrow Arrow::arrow_compute Arrow::parquet)
