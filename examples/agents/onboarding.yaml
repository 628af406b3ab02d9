# Onboards a customer: reads their documents, opens an account, and sends a welcome letter once a user approves it.
#   npx skein run examples/agents/onboarding.yaml examples/agents/documents/* --effects examples/agents/effects.yaml
plan: onboard a customer
grants: { llm: { models: [small] }, kv: true, notify: { channels: [customers] } }
budget: { tokens: 100000, whenSpent: pause }
steps:
  - id: documents
    skill: file_parse
    forEach: { items: "${input.files}", encoding: base64 }
    input: ${item}
  - id: onboard
    skill: ask_model
    input:
      model: small
      prompt: >-
        A company wants to become our customer. Read its documents, open its account, and write a welcome letter.
        In the letter, list the information that we still need and answer the company's questions.
      schema:
        type: object
        properties:
          { account: { type: string }, subject: { type: string }, letter: { type: string } }
        required: [account, subject, letter]
        additionalProperties: false
    tools:
      - skill: text_search
        name: search_documents
        description: Searches the customer's documents.
        input: { texts: "${steps.documents}", limit: 5, excerptCharacters: 2000 }
      - ./open_account
    turns: 10
    retry: { attempts: 10, minMs: 1000, maxMs: 60000 } # tolerates a model outage of about five minutes
  - id: agreed
    skill: signal
    input:
      name: letter
      question: 'Send this letter? Answer "send" to send it, or anything else to discard it. ${steps.onboard.value.letter}'
      within: 3d
  - id: write
    skill: notify
    when: steps.agreed == "send"
    input:
      channel: customers
      subject: ${steps.onboard.value.subject}
      text: ${steps.onboard.value.letter}
    retry: { attempts: 10, minMs: 1000, maxMs: 60000 }
output: ${steps.onboard.value}
