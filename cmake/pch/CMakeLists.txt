# The layers of precompiled headers. A module selects one with the option PCH of strom_module.
strom_pch(libraries CODEGEN -O2)
strom_pch(core EXTENDS libraries)
strom_pch(server EXTENDS core)
strom_pch(lake EXTENDS core OPTIONS -isystem ${STROM_ARROW_DIR}/include)
strom_pch(tests EXTENDS core OPTIONS -DGTEST_HAS_PTHREAD=1)
strom_pch(client EXTENDS core)
strom_pch(cli EXTENDS client CODEGEN -O1)
