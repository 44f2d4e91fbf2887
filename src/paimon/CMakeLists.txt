strom_module(paimon PCH lake DEPS base avro model format fs lake columnar)
