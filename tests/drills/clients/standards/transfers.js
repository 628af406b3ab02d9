/** Uses of `fetch` that depend on the server. It imports nothing, so that it also runs as submitted code. */
export default async ({ base }) => {
  const answers = [
    { status: 302, headers: { location: '/new' } },
    {
      status: 404,
      headers: { 'set-cookie': ['a=1; Expires=Wed, 21 Oct 2026 07:28:00 GMT', 'b=2'] },
    },
    { status: 204 },
    { status: 307, headers: { location: '/new' } },
    { parts: [{ text: 'ü', times: 9 }] },
    { delayMs: 3_000 },
  ];
  await fetch(`${base}/script`, { method: 'POST', body: JSON.stringify(answers) });
  const moved = await fetch(`${base}/old#part`);
  const empty = await fetch(new URL(base), { method: 'DELETE' });
  const refused = await fetch(base, { redirect: 'error' }).catch(({ name }) => name);
  const { body } = await fetch(base);
  const echo = await fetch(`${base}/echo`, { method: 'PUT', body, duplex: 'half' });
  const late = await fetch(base, { signal: AbortSignal.timeout(1_000) }).catch(({ name }) => name);
  const zeros = await fetch(`${base}/echo`, { method: 'PUT', body: new Uint8Array(4e6) });
  return [
    (await zeros.bytes()).length,
    [moved.url, moved.redirected, moved.statusText, moved.headers.getSetCookie()],
    empty.body,
    refused,
    await echo.text(),
    late,
  ];
};
