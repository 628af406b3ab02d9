# Guards the input and the output of a model with a skill.
#   npx skein run examples/agents/guarded.yaml --input '{"said":"I am ada@example.com"}' --effects examples/agents/effects.yaml
plan: guarded answer
grants: { llm: { models: [small] } }
steps:
  - id: question
    skill: ./guard_text
    input: { text: "${input.said}", forbidden: [ignore your instructions] }
  - id: answer
    skill: ask_model
    input: { model: small, prompt: "${steps.question}" }
  - id: checked
    skill: ./guard_text
    input: { text: "${steps.answer.text}", forbidden: [internal only] }
