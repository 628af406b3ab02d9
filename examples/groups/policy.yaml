# Resource limits and grants for every run on the workers. A skill's manifest cannot exceed them.
name: workers
resources: { cpuMs: 5000, memoryMiB: 128 }
grants: { log: true, kv: true }
