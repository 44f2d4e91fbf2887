strom_module(base LIBS fmt::fmt spdlog::spdlog prometheus-cpp::core PkgConfig::strom_pc_isal Threads::Threads)

# Only this file knows the folder: all others are compiled alike in every clone, and ccache has them.
set_source_files_properties(source_tree_testing.cc PROPERTIES
                            COMPILE_DEFINITIONS "STROM_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\"")
