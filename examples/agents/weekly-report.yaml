# Writes a weekly sales report from a CSV file and emails it. To run it on a schedule, see docs/reference/runs.md.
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
        Write the weekly sales report in at most ten lines: the total, each region, the best-selling item, and anything unusual.
        Use the calculate tool for every number. The columns are day, region, item, amount.
    tools:
      - skill: json_transform
        name: calculate
        input: { value: "${steps.sales[0].rows}" }
    turns: 10
    retry: { attempts: 10, minMs: 1000, maxMs: 60000 } # tolerates a model outage of about five minutes
  - id: mail
    skill: notify
    input: { channel: team, subject: Weekly report, text: "${steps.report.text}" }
    retry: { attempts: 10, minMs: 1000, maxMs: 60000 }
output: ${steps.report.text}
