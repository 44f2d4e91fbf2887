strom_module(columnar LEVEL DATA PCH lake DEPS base async model format fs lake LIBS Arrow::arrow Arrow::arrow_compute Arrow::parquet)
