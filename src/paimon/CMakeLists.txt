strom_module(paimon PCH lake DEPS base async avro model format fs lake columnar)
