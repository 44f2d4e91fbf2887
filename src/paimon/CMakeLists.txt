strom_module(paimon PCH lake DEPS base model format fs lake columnar)
