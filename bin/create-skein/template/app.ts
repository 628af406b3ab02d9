import { connect } from 'skein/app';
import type welcome from './workflows/welcome.ts';

// Without SKEIN_URL, the program embeds a node that keeps its data in .skein.
const { SKEIN_URL: url, SKEIN_API_KEY: key } = process.env;
const app = await connect<typeof welcome>({
  ...(url ? { url, key } : { dataDir: '.skein' }),
  workflows: './workflows',
  // A workflow reaches your databases and SDKs through these, as in `ctx.call('print', text)`.
  // A tool for your customers' code hides its errors: `{ run, isPublic: true, showError: false }`.
  tools: { print: (text: string) => console.log(text) },
});

try {
  const run = await app.start('welcome', { guests: ['Ada', 'Grace'] });
  console.log(await run.result());
} finally {
  await app.close();
}
