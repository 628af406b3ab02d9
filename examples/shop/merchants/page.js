const merchant = new URLSearchParams(location.search).get('name') ?? 'acme';
const base = `/merchants/${encodeURIComponent(merchant)}`;
const find = (selector) => document.querySelector(selector);
const [editor, status] = [find('textarea'), find('output')];

async function request(method, path, body) {
  const response = await fetch(path, { method, body: JSON.stringify(body) });
  const answer = await response.json();
  if (!response.ok) throw Object.assign(new Error(answer.error), answer.position);
  return answer;
}

function element(tag, ...children) {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

function selectLine(line) {
  const lines = editor.value.split(/^/m);
  const endOf = (count) => lines.slice(0, count).join('').length;
  editor.focus();
  editor.setSelectionRange(endOf(line - 1), endOf(line));
}

/** Shows the progress of an action, and then the text that it returns or its error. */
async function perform(progress, action) {
  Object.assign(status, { value: progress, className: '' });
  editor.readOnly = true;
  try {
    status.value = await action();
  } catch (error) {
    Object.assign(status, { value: error.message, className: 'failed' });
    if (error.line) selectLine(error.line);
  }
  editor.readOnly = false;
}

const change = (progress, part, body) =>
  perform(progress, () => request('PUT', `${base}/${part}`, body).then(load));

async function load() {
  const { text, tools, current, versions = [] } = await request('PUT', base);
  editor.value = text;
  find('pre').textContent = tools;
  const items = versions.map(({ version }) => {
    const restore = element('button', 'Restore');
    restore.onclick = () => change('Restoring …', 'current', version);
    return element('li', element('code', version), ' ', version === current ? 'live' : restore);
  });
  find('#versions').replaceChildren(...items);
  return current ? `Version ${current} is live.` : 'Nothing is deployed yet.';
}

async function showTags() {
  const { tags } = await request('GET', `${base}/tags`).finally(() => setTimeout(showTags, 1_000));
  const items = tags.map(({ order_id, tag }) =>
    element('li', element('code', order_id), ` ${tag}`),
  );
  find('#tags').replaceChildren(...items);
}

find('h1').textContent = `Automation of ${merchant}`;
find('form').action = `${base}/console`;
find('#deploy').onclick = () => change('Building …', 'automation', editor.value);
find('#order').onclick = () =>
  perform('Ordering …', async () => {
    const id = Date.now().toString(36);
    const lines = [{ sku: 'cup', quantity: 1 }];
    await request('PUT', `/orders/${id}`, { customer: 'ada@example.com', merchant, lines });
    await request('GET', `/orders/${id}`);
    return `Order ${id} is paid.`;
  });
await perform('Loading …', load);
await showTags();
