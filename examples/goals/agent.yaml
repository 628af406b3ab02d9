# An agent profile. Its planner needs no model.
#   npx skein run --goal "greet Ada" --profile examples/goals/agent.yaml
name: assistant
planner: rules # or { name: model, model: small }
memory: { agent: assistant }
budget: { attempts: 20, tokens: 50000, wallMs: 60000 }
skills: [hello, http_call, summarize, remember, recall]
resources: { cpuMs: 2000 }
grants: { http: { hosts: [example.com] } }
