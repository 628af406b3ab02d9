apiVersion: v2
name: skein
description: A cluster of Skein nodes, the durable execution and actor runtime, on an existing NATS
type: application
version: 0.1.0
appVersion: 0.1.0
# Pods have user namespaces and an unmasked /proc by default from this version on.
kubeVersion: ">=1.33.0-0"
annotations:
  # A cluster rolls to this release from the formats between these two.
  skein/oldest-writable-format: "5"
  skein/data-format: "6"
