strom_module(columnar DEPS base model format fs lake LIBS Arrow::arrow Arrow::arrow_compute Arrow::parquet)
