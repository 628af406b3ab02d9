# skein up -f examples/groups/cluster.yaml
# Three nodes in two groups on this machine. Without a `nats` setting, Skein starts a nats-server for them.
cluster: shop
groups:
  - name: workers
    count: 2
    threads: 2
    labels: { role: worker, zone: a }
    slots: 4
    threadHeapMiB: 512
    policy: policy.yaml
    version: ">=0.1.0 <1"
  - name: edge
    count: 1
    threads: 1
    labels: { role: edge, zone: b }
