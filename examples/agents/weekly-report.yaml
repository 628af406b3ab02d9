# Writes the report of a week from a table, and mails it. A schedule does it every Monday: see docs/reference/runs.md.
#   npx skein run examples/agents/weekly-report.yaml examples/agents/figures/*.csv --effects examples/agents/effects.yaml
plan: weekly report
grants: { llm: { models: [small] }, notify: { channels: [team] } }
budget: { tokens: 100000 }
steps:
  - id: sales
    skill: file_parse
    forEach: { items: "${input.files}", encoding: base64 }
    input: ${item}
  - id: report
    skill: ask_model
    input:
      model: small
      prompt: >-
        Write the weekly report of our sales for the team, in at most ten lines: the total, each region, the best item, and what stands out.
        Have every figure calculated; write none that was not. The columns are day, region, item, amount.
    tools:
      - skill: json_transform
        name: calculate
        input: { value: "${steps.sales[0].rows}" }
    turns: 10
    retry: { attempts: 10, minMs: 1000, maxMs: 60000 } # some five minutes without its model
  - id: mail
    skill: notify
    input: { channel: team, subject: Weekly report, text: "${steps.report.text}" }
    retry: { attempts: 10, minMs: 1000, maxMs: 60000 }
output: ${steps.report.text}
