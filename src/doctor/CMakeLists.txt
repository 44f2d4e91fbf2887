strom_module(doctor LEVEL COLD PCH client DEPS base async model auth text client)
