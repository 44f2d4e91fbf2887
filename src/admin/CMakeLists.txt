strom_module(admin LEVEL COLD PCH client DEPS base async model auth text client)
