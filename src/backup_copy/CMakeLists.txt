strom_module(backup_copy LEVEL COLD DEPS base json async model fs objectstore)
