# Greets each name on a worker.
#   npx skein run examples/groups/on-workers.yaml --input '["Ada","Grace"]'
plan: greet on workers
steps:
  - id: greet
    skill: hello
    forEach: { items: "${input}", inFlight: 64 }
    input: { name: "${item}" }
    place: { worker: true }
