# Adds files to the index `handbook`, one step per file. Running it again embeds only what has changed.
#   npx skein run examples/agents/index-files.yaml examples/agents/documents/*
plan: index files
grants: { memory: { agents: [handbook] } }
steps:
  - id: documents
    skill: file_parse
    forEach: { items: "${input.files}", encoding: base64 }
    input: ${item}
  - id: add
    skill: index_add
    forEach: { items: "${steps.documents}", inFlight: 1 }
    input: { index: handbook, documents: ["${item}"] }
output: ${steps.add}
