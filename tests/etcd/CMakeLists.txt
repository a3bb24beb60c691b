# Against real etcd processes (package etcd-server).
glocal_test(etcd_register_test
  SECONDS 115
  SOURCES etcd_register_test.cpp etcd_store_identity_test.cpp etcd_store_test.cpp etcd_users_test.cpp
  LINKS glocal_store_etcd glocal_child_process glocal_link_relays PkgConfig::HTTPLIB)
