strom_module(async LEVEL DATA PCH libraries DEPS base LIBS Boost::headers Threads::Threads SIMULATOR sim.cc sim_disk.cc sim_net.cc)
