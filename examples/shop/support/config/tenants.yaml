# The mock model has a private address, which only the operator can open to a workflow.
tenants:
  default:
    offers: { privateHosts: ["127.0.0.1:3100"] }
