strom_module(base LEVEL DATA PCH libraries LIBS fmt::fmt spdlog::spdlog prometheus-cpp::core PkgConfig::strom_pc_isal Threads::Threads)

strom_pch_code(strom_base libraries)
strom_catalogue_names(options_stores.inc option_names.inc [[STROM_OPTION\(([^,]+),[^,]+,([^,]+),]] [[STROM_OPTION(\1, \2)]]
                      options_connections.inc options.inc)
# Only this file knows the folder: all others are compiled alike in every clone, and ccache has them.
set_source_files_properties(source_tree_testing.cc PROPERTIES
                            COMPILE_DEFINITIONS "STROM_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\"")
