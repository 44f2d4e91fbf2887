apiVersion: v2
name: strom
description: A Strom cluster, the streaming storage server that speaks the Apache Fluss protocol
type: application
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.25.0-0"
