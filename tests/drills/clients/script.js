/** What the uses share: the answers that they ask the mock to give, and sample data. */

export const script = (base, ...answers) =>
  fetch(`${base}/script`, { method: 'POST', body: JSON.stringify(answers) });

export const text = (type, body, { headers, ...rest } = {}) => ({
  headers: { 'content-type': type, ...headers },
  parts: [{ text: body }],
  ...rest,
});
export const json = (value, options) => text('application/json', JSON.stringify(value), options);

/** A value with `times` is repeated. */
export const events = (...values) => ({
  headers: { 'content-type': 'text/event-stream' },
  parts: values.map((value) => {
    if (typeof value === 'string') return { text: `data: ${value}\n\n` };
    const { times, ...data } = value;
    return {
      text: `${data.type ? `event: ${data.type}\n` : ''}data: ${JSON.stringify(data)}\n\n`,
      times,
    };
  }),
});

export const slow = (answer) => ({ ...answer, delayMs: 11_000 });
export const busy = (status = 429) =>
  json({ error: { message: 'busy' } }, { status, headers: { 'retry-after': '1' } });

export const apiKey = 'test-key';
export const messages = [{ role: 'user', content: 'Grüße' }];
export const bytes = () => Uint8Array.from({ length: 70_000 }, (_, at) => at * 7);
export const file = () => new File([bytes()], 'ü.bin', { type: 'application/octet-stream' });

export function form() {
  const made = new FormData();
  made.append('title', 'Größe');
  made.append('file', file());
  return made;
}

const chat = { id: 'c', created: 1, model: 'm' };
const usage = { prompt_tokens: 1, completion_tokens: 2, total_tokens: 3 };
export const toolCall = {
  index: 0,
  id: 't',
  type: 'function',
  function: { name: 'weather', arguments: '{"city":"Bonn"}' },
};

export const completion = (message = { content: 'Hi' }) =>
  json({
    ...chat,
    object: 'chat.completion',
    usage,
    choices: [{ index: 0, finish_reason: 'stop', message: { role: 'assistant', ...message } }],
  });

export function completionStream(times, delta = { content: 'ü ' }) {
  const chunk = (choice) => ({
    ...chat,
    object: 'chat.completion.chunk',
    choices: [{ index: 0, ...choice }],
  });
  return events(
    { ...chunk({ delta: { role: 'assistant', ...delta }, finish_reason: null }), times },
    { ...chunk({ delta: {}, finish_reason: delta.tool_calls ? 'tool_calls' : 'stop' }), usage },
    '[DONE]',
  );
}

export const joined = async (stream, textOf) =>
  (await Array.fromAsync(await stream, textOf)).join('');

/** With all of these set, the SDK looks nothing up. */
export const awsOptions = (endpoint) => ({
  endpoint,
  region: 'us-east-1',
  defaultsMode: 'standard',
  // In the sandbox, the node signs with its secret.
  credentials:
    navigator.userAgent === 'Skein'
      ? { accessKeyId: '{{secret.aws}}', secretAccessKey: '{{secret.aws}}' }
      : { accessKeyId: 'test-id', secretAccessKey: apiKey },
});
