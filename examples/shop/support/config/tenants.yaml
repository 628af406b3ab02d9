# The mock model has a private address, which only the operator can open to a workflow.
tenants:
  default:
    grants:
      http: { hosts: ["127.0.0.1:3100"], methods: [POST], privateAddresses: true }
      actor: { kinds: [loyalty] }
