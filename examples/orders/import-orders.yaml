# Parses an untrusted CSV file in the sandbox, then writes the rows to PostgreSQL with a trusted, unsandboxed skill.
plan: import orders
grants: { secret: { names: [orders_db], reveal: true } }
steps:
  - id: read
    skill: ./read_orders
    input: { csv: "${input.csv}" }
  - id: keep
    skill: ./keep_orders
    input: ${steps.read}
    retry: { attempts: 5 }
