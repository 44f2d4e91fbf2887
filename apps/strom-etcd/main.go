// Command strom-etcd runs one member of a cluster's metadata store. It links etcd as a library and takes etcd's flags.
// `strom metadata serve` and `strom cluster start` run it; see docs/operations/metadata-store.md.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	etcdmain.Main(os.Args)
}
