# Runs a step on another node and verifies the result before using it.
plan: away
input: { name: Ada }
steps:
  - id: greet
    skill: hello
    input: { name: "${input.name}" }
    place: { elsewhere: true }
    verify: { confidence: 0.999 }
