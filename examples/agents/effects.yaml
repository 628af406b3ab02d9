# A mock model that needs no API key. Start it with: node examples/agents/stand-in.mjs
llm:
  small:
    {
      url: "http://127.0.0.1:4141/v1/chat/completions",
      privateAddresses: true,
      price: { input: 0.15, output: 0.6 },
    }
# To use a real model, replace `small` with one of these. The plans do not change.
#   small: { url: "https://api.openai.com/v1/chat/completions", model: gpt-5-mini, secret: openai }
#   small: { api: anthropic, url: "https://api.anthropic.com/v1/messages", model: claude-haiku-4-5, secret: anthropic }
#   small: { url: "http://127.0.0.1:11434/v1/chat/completions", model: qwen3, privateAddresses: true }
notify:
  customers: { log: true }
  team: { log: true } # or { smtp: "smtps://skein@mail.example.com", secret: mail, from: skein@example.com, to: [team@example.com] }
