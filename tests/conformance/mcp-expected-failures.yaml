# The scenarios of the MCP conformance suite that need a feature which Skein does not offer.
# `scenario:check` excuses one check only.
server:
  # Resources, prompts and completions: Skein offers only tools.
  - resources-list
  - resources-read-text
  - resources-read-binary
  - resources-templates-read
  - resources-subscribe
  - resources-unsubscribe
  - sep-2164-resource-not-found
  - prompts-list
  - prompts-get-simple
  - prompts-get-with-args
  - prompts-get-embedded-resource
  - prompts-get-with-image
  - completion-complete
  - caching:sep-2549-prompts-list-caching-hints
  - caching:sep-2549-resources-list-caching-hints
  - caching:sep-2549-resources-templates-list-caching-hints

  # Logging, which MCP has deprecated: a skill's log lines are sent as progress.
  - logging-set-level
  - tools-call-with-logging
  - server-stateless:sep-2575-server-no-log-without-loglevel

  # Sessions and resumable streams: the endpoint is stateless, and tasks survive a lost connection.
  - server-sse-polling
  - server-sse-multiple-streams:server-sse-multiple-streams-session

  # Tool arguments that are mirrored in HTTP headers.
  - http-custom-header-server-validation

  # Requests to the client (elicitation, sampling and roots): operators decide approvals, and skills
  # use the node's models. No tool therefore needs a capability of the client.
  - tools-call-sampling
  - tools-call-elicitation
  - elicitation-sep1034-defaults
  - elicitation-sep1330-enums
  - input-required-result-basic-elicitation
  - input-required-result-basic-sampling
  - input-required-result-basic-list-roots
  - input-required-result-request-state
  - input-required-result-multiple-input-requests
  - input-required-result-multi-round
  - input-required-result-missing-input-response
  - input-required-result-non-tool-request
  - input-required-result-result-type
  - input-required-result-tampered-state
  - input-required-result-capability-check
  - input-required-result-ignore-extra-params
  - tasks-mrtr-input
  - tasks-mrtr-composition
  - server-stateless:sep-2575-server-rejects-undeclared-capability
  - server-stateless:sep-2575-missing-capability-http-400
  - server-stateless:sep-2575-http-server-no-independent-requests-on-stream

  # Tools that require tasks, and tasks with a protocol error: every tool also works without tasks,
  # and every failure of a run is an error result.
  - tasks-required-task-error
  - tasks-lifecycle:sep-2663-tasks-get-status-failed
