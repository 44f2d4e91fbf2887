strom_module(paimon CONTROL DEPS base model format fs lake columnar)
