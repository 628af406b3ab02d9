/** The page keeps no state. It draws the conversation from the run's stream. */
location.hash ||= crypto.randomUUID();
const [log, form, status] = ['ol', 'form', 'output'].map((name) => document.querySelector(name));
const report = (error) => status.replaceChildren(error.message);

async function put(path, value) {
  const url = `/support/chats/${location.hash.slice(1)}${path}`;
  const response = await fetch(url, { method: 'PUT', body: JSON.stringify(value) });
  const answer = await response.json();
  if (!response.ok) throw new Error(answer.error);
  return answer;
}

function element(name, className, ...children) {
  const created = Object.assign(document.createElement(name), { className });
  created.append(...children);
  return created;
}

function toolCall({ toolName, toolCallId, input }, result) {
  const title = `${toolName === 'refund' ? 'Refund' : 'State'} of order ${input.id}`;
  if (result) return element('li', 'tool', `${title}: ${result.output ?? 'unknown'}`);
  if (toolName !== 'refund') return element('li', 'tool', `${title} …`);
  const buttons = ['Approve', 'Decline'].map((verdict) => {
    const button = element('button', verdict.toLowerCase(), verdict);
    button.onclick = () => put(`/approvals/${toolCallId}`, verdict === 'Approve').catch(report);
    return button;
  });
  return element('li', 'approval', element('span', '', `For staff: ${title}`), ...buttons);
}

function draw(chunks) {
  const outputs = chunks.filter(({ type }) => type.startsWith('tool-output'));
  const results = new Map(outputs.map((chunk) => [chunk.toolCallId, chunk]));
  const rows = [];
  for (const chunk of chunks) {
    if (chunk.type === 'data-question') rows.push(element('li', 'question', chunk.data));
    if (chunk.type === 'text-start') rows.push(element('li', 'answer'));
    if (chunk.type === 'text-delta')
      rows.findLast((row) => row.matches('.answer')).append(chunk.delta);
    if (chunk.type === 'tool-input-available')
      rows.push(toolCall(chunk, results.get(chunk.toolCallId)));
    if (chunk.type === 'error') rows.push(element('li', 'tool', chunk.errorText));
  }
  log.replaceChildren(...rows);
  log.scrollTop = log.scrollHeight;
}

async function follow() {
  const { run, urls } = await put('');
  // Every node serves `skein/client`, so the page needs no bundler.
  const modules = urls.map((url) => import(`${url}/v1/client.js`));
  const { SkeinClient, withoutAbandoned } = await Promise.any(modules);
  const skein = new SkeinClient({ url: urls, token: async () => (await put('')).token });
  const onStatus = ({ isConnected }) =>
    status.replaceChildren(isConnected ? 'Online' : 'Reconnecting …');
  form.querySelector('button').disabled = false;
  const events = [];
  let frame;
  for await (const event of skein.stream(run, { onStatus })) {
    events.push(event);
    cancelAnimationFrame(frame);
    frame = requestAnimationFrame(() =>
      draw(withoutAbandoned(events).map(({ payload }) => payload)),
    );
  }
  status.replaceChildren('This conversation has ended');
}

form.onsubmit = (event) => {
  event.preventDefault();
  put(`/questions/${crypto.randomUUID()}`, form.question.value).then(() => form.reset(), report);
};
follow().catch(report);
