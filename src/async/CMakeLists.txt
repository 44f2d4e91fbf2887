strom_module(async DEPS base LIBS Boost::headers Threads::Threads SIMULATOR sim.cc sim_disk.cc sim_net.cc)
