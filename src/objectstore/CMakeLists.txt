strom_module(objectstore DEPS base json async auth fs LIBS OpenSSL::Crypto APART aws_transport.cc)
if(TARGET AWS::aws-c-auth)
  target_link_libraries(strom_objectstore PRIVATE AWS::aws-c-auth)
  target_compile_definitions(strom_objectstore PRIVATE STROM_WITH_S3)
endif()

# The contract suite again, against MinIO or its stand-in and the emulators. The sanitizers do not see into the AWS libraries.
if(STROM_WITH_TESTS AND TARGET AWS::aws-c-auth AND NOT STROM_SANITIZE)
  add_test(NAME objectstore.minio COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/support/s3/minio_server.py $<TARGET_FILE:strom_objectstore_test>
                                 --gtest_filter=*/minio)
  foreach(emulator IN ITEMS azurite fake_gcs)
    add_test(NAME objectstore.${emulator} COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/support/stores/${emulator}.py
                                         $<TARGET_FILE:strom_objectstore_test> --gtest_filter=*/emulator)
  endforeach()
endif()
