strom_module(scan PCH lake DEPS base async model format text fs rpc client lake columnar tier)
