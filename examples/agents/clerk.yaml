# An agent that recalls facts from earlier runs and forgets outdated ones.
#   npx skein run examples/agents/clerk.yaml --input '{"said":"Where do I send the pallets?"}' --effects examples/agents/effects.yaml
plan: ask the clerk
grants: { llm: { models: [small] }, memory: { agents: [clerk] } }
steps:
  - id: known
    skill: recall
    input: { agent: clerk, goal: "${input.said}", maxTokens: 800 }
  - id: answer
    skill: ask_model
    input:
      model: small
      messages:
        - role: system
          content: |-
            You are the clerk of a small company. Remember facts that will matter later. Known facts:
            ${steps.known.text}
        - { role: user, content: "${input.said}" }
    tools:
      - skill: remember
        input: { agent: clerk, model: small }
output: ${steps.answer.text}
