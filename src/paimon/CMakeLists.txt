strom_module(paimon DEPS base model format fs lake columnar)
