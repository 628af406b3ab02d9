/** The known failures of language models, their providers and agents. */
import type { CatalogPart } from './catalog-entry.ts';

export const MODEL_FAILURES: CatalogPart = {
  'guard-failed': {
    triage: 'code',
    cause:
      'A guard threw, took too long, does not exist or gave no verdict. A guard that fails blocks.',
    retry: 'no',
    next: 'Correct the guard or its name, and deploy it. Then `skein runs retry ID --new-code` asks it again.',
    wording: /the guard \S{1,200} blocked [^:]{1,200}: the guard failed: /,
    isBroad: true,
  },
  'guard-blocked': {
    triage: 'deliberate',
    cause: 'A guard has blocked a text on its way to or from the model.',
    retry: 'no',
    next: 'Read the guard’s reason. If it is right, change the input. Otherwise correct the guard, and retry.',
    wording: /the guard \S{1,200} blocked an? (?:prompt|result|call|answer)\b/,
    isBroad: true,
  },
  'agent-loop': {
    triage: 'model',
    cause: 'The agent kept calling tools until it reached its limit on rounds.',
    retry: 'no',
    next: 'Read its tool calls. If they repeat, correct the tool whose result does not help, or state in the prompt when to stop. Raise the limit, such as `turns`, only if each round made progress.',
    codes: ['TURNS_EXCEEDED'],
    wording:
      /still requests tool calls after|recursion limit of \d+ reached|max(?:imum)? (?:turns|iterations)\b.{0,12}(?:exceeded|reached)|reached max(?:imum)? (?:turns|iterations|steps)|stopped due to (?:max iterations|iteration limit)/i,
    mast: ['FM-1.3', 'FM-1.5', 'FM-2.3'],
  },
  'answer-cut-off': {
    triage: 'limit',
    cause: 'The model used up its output tokens before it finished. Reasoning counts towards them.',
    retry: 'no',
    next: 'Raise `maxTokens`, or ask for a shorter answer. Check the budget too, because a nearly exhausted one lowers `maxTokens`.',
    wording:
      /answer was cut off after|model reached its limit after|content as the length limit was reached/i,
    mast: ['FM-3.1'],
  },
  'answer-invalid': {
    triage: 'model',
    cause: 'The answer of the model did not have the requested form.',
    retry: 'yes',
    next: 'Simplify the schema, describe its fields, or use a stronger model.',
    wording: /model's answer is invalid|no object generated|OutputParserException/i,
    mast: ['FM-1.1', 'FM-2.4'],
  },
  'tool-unknown': {
    triage: 'model',
    cause: 'The model called a tool that it was not offered.',
    retry: 'yes',
    next: 'Remove the tool from the prompt, or offer it. Use names that are hard to confuse.',
    wording: /tried to call unavailable tool|attempted to call tool .{1,80} which was not in/i,
    mast: ['FM-1.2', 'FM-2.6'],
  },
  'tool-result-missing': {
    triage: 'code',
    cause: 'The conversation has a tool call without its result, or a result without its call.',
    retry: 'no',
    next: 'Answer every tool call, also one that failed. When you shorten a conversation, remove a call together with its result.',
    wording:
      /must be followed by tool messages|tool_use.{0,20}without .?tool_result|role .tool. must be a response|unexpected .?tool_use_id|no tool output found for function call/i,
    mast: ['FM-1.4'],
  },
  'output-limit-too-high': {
    triage: 'code',
    cause: 'The request allows more output tokens than the model can produce.',
    retry: 'no',
    next: 'Lower `maxTokens` to the maximum in the message.',
    wording:
      /max_(?:completion_)?tokens.{0,3} is too large|maximum allowed number of output tokens|valid range of max_tokens|max(?:imum)? tokens you requested exceeds/i,
  },
  'context-too-long': {
    triage: 'limit',
    cause: 'The prompt and the room for the answer exceed the context window of the model.',
    retry: 'no',
    next: 'Send less: summarize or drop old messages, shorten tool results, or lower `maxTokens`. Otherwise use a model with a larger context window.',
    wording:
      /maximum (?:context|prompt|allowed input) length|context[_ ]length[_ ]exceeded|exceeds? .{0,30}context (?:window|limit|size|length)|(?:prompt|input|conversation) (?:is )?too long|(?:input|prompt) (?:token count|tokens|length).{0,30} exceed|context (?:window|length|size).{0,20} (?:exceeded|is full|overflow)|larger context (?:length|window)|>= n_ctx|reduce the length of the (?:messages|input)|too large for model with/i,
    mast: ['FM-1.4'],
  },
  'request-above-rate-limit': {
    triage: 'limit',
    cause: 'This one request has more tokens than your account may use in a minute.',
    retry: 'no',
    next: 'Shorten the prompt or lower `maxTokens`, or ask the provider for a higher limit.',
    wording: /request too large for .{1,160} on tokens per/i,
  },
  'credit-exhausted': {
    triage: 'dependency',
    cause: 'Your account at the provider has no credit left, or has reached its spending limit.',
    retry: 'no',
    next: 'Add credit or raise the limit at the provider. For a model, `otherwise` names fallbacks.',
    wording:
      /^(?![\s\S]*(?:retry in \d|per_?minute))[\s\S]*exceeded your current quota|insufficient balance|(?:credit|account) balance.{0,10} (?:too low|insufficient)|(?:insufficient|not enough|out of|no|more)[_ ]credits\b|insufficient[_ ]quota|payment required|spend(?:ing)? (?:limit|cap).{0,12} (?:reached|exceeded)|billing[_ ]hard[_ ]limit/i,
    statuses: [402],
  },
  'content-filtered': {
    triage: 'model',
    cause: 'The model refused, or the provider’s content filter stopped the prompt or the answer.',
    retry: 'no',
    next: 'Review the input. If it is legitimate, rephrase the prompt or adjust the filter at the provider.',
    wording:
      /model refused to answer|content[_ ](?:management policy|filter|policy)|our safety system|blocked due to (?:safety|prohibited)/i,
  },
  'model-unknown': {
    triage: 'configuration',
    cause: 'The provider has no model of this name for your account. It may have been retired.',
    retry: 'no',
    next: 'Compare the name with the provider’s list of models. On a local server, download the model first.',
    wording:
      /\bmodel [`"'][^`"']{1,100}[`"'] (?:does not exist|not found|has been (?:deprecated|decommissioned))|model_not_found|\bmodels\/\S{1,80} is not found|API deployment for this resource does not exist/i,
  },
  'parameter-unsupported': {
    triage: 'code',
    cause: 'The model does not accept a parameter or a feature that the request uses.',
    retry: 'no',
    next: 'Remove what the message names, or choose a model that supports it.',
    wording:
      /unsupported (?:parameter|value): '|unrecognized request argument|does not support (?:tools|function calling)/i,
    isBroad: true,
  },
  'schema-rejected': {
    triage: 'code',
    cause: 'The provider does not accept the JSON Schema of a tool or of the answer.',
    retry: 'no',
    next: 'Correct the schema where the message says. Strict modes need every property in `required`, and `additionalProperties: false`.',
    wording:
      /invalid schema for (?:function|response_format)|input_schema: JSON schema is invalid/i,
    isBroad: true,
  },
  'region-unsupported': {
    triage: 'configuration',
    cause: 'The provider does not serve the region from which the request came.',
    retry: 'no',
    next: 'Use a provider that serves the region of your nodes.',
    wording: /country, region, or territory not supported|user location is not supported/i,
  },
  'stream-interrupted': {
    triage: 'dependency',
    cause: 'The response ended before it was complete. The provider may charge for it.',
    retry: 'yes',
    next: 'If long answers always fail, raise the idle timeout of the proxy in between.',
    wording: /response (?:stream ended early|was cut off)|premature close|incomplete chunked read/i,
  },
  'node-rate-limit': {
    triage: 'capacity',
    cause: 'The node has reached its own limit on calls to this service, which was not contacted.',
    retry: 'later',
    next: 'Give the call a `retry` option, with which it waits for capacity, or raise `perMinute` in the file given by --effects.',
    wording: /this node has reached its rate limit of/,
  },
};
