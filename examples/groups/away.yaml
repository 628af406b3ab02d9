# A step that another node does, and that is checked before it is used.
plan: away
input: { name: Ada }
steps:
  - id: greet
    skill: hello
    input: { name: "${input.name}" }
    place: { elsewhere: true }
    verify: { confidence: 0.999 }
