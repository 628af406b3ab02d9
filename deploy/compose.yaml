# Three Skein nodes and one NATS server on one machine. See docs/guides/containers.md.
name: skein

x-node: &node
  image: skein:0.1.0
  command: [node]
  environment:
    SKEIN_NATS_URL: nats://nats:4222
    SKEIN_JOIN_SECRET_FILE: /run/secrets/join-secret
    SKEIN_HTTP_PORT: "7420"
    SKEIN_HTTP_HOST: 0.0.0.0
    # The API is plain HTTP, so its ports are published on loopback only.
    SKEIN_BEHIND_PROXY: "true"
    SKEIN_HTTP_NAME: node-1,node-2,node-3,${SKEIN_HTTP_NAME:-localhost}
    # The callback URLs of workflows start with this. The default is the published port of node-1.
    SKEIN_PUBLIC_URL: ${SKEIN_PUBLIC_URL:-http://127.0.0.1:7421}
    SKEIN_METRICS_HOST: 0.0.0.0
  secrets: [join-secret]
  depends_on:
    nats:
      condition: service_healthy
  restart: unless-stopped
  # A node drains for up to 25 s, and then shuts down.
  stop_grace_period: 45s
  mem_limit: ${NODE_MEMORY_LIMIT:-4g}
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt:
    - no-new-privileges:true
    # The sandbox creates namespaces and mounts a /proc for each host. The engine's default
    # seccomp profile, AppArmor profile and masks on /proc each prevent that.
    - seccomp=./seccomp.json
    - apparmor=unconfined
    - systempaths=unconfined

services:
  nats:
    image: docker.io/library/nats:2.11.17-alpine
    command: [--config, /etc/nats/skein.conf, --jetstream, --store_dir, /data, --http_port, "8222"]
    # nats.conf sets max_file_store, the storage that the cluster divides among its streams.
    volumes: [nats:/data, ./nats.conf:/etc/nats/skein.conf:ro]
    mem_limit: ${NATS_MEMORY_LIMIT:-2g}
    restart: unless-stopped
    healthcheck:
      test: [CMD, wget, -q, --spider, http://127.0.0.1:8222/healthz]
      interval: 2s
      start_period: 1m

  node-1:
    <<: *node
    hostname: node-1
    ports: [127.0.0.1:7421:7420]
    volumes: [node-1:/var/lib/skein]

  node-2:
    <<: *node
    hostname: node-2
    ports: [127.0.0.1:7422:7420]
    volumes: [node-2:/var/lib/skein]

  node-3:
    <<: *node
    hostname: node-3
    ports: [127.0.0.1:7423:7420]
    volumes: [node-3:/var/lib/skein]

secrets:
  join-secret:
    file: ./secrets/join-secret

volumes:
  nats:
  node-1:
  node-2:
  node-3:
