/**
 * Appends events until it is killed, and prints a line for each acknowledged event. The arguments
 * are the journal file and the number of concurrent appends.
 */
import { realClock, realTimers } from '../../../host/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';

const [file = '', together = '1'] = process.argv.slice(2);
const opened = await openSqliteJournal({ file, clock: realClock, timers: realTimers });
if (!opened.ok) {
  process.stdout.write(`failed ${opened.error.code}\n`);
  process.exit(1);
}
const journal = opened.value;
const first = await journal.verify();
let number = first.ok ? first.value : 0;
for (;;) {
  const results = await Promise.all(
    Array.from({ length: Number(together) }, async () => {
      number += 1;
      const body = { number, text: 'x'.repeat(number % 3_000) };
      const receipt = await journal.append(`s${number % 3}`, [{ type: 'noted', body }]);
      return receipt.ok ? `acknowledged ${body.number}` : `failed ${receipt.error.code}`;
    }),
  );
  process.stdout.write(`${results.join('\n')}\n`);
  if (results.some((line) => line.startsWith('failed'))) {
    await journal.close();
    process.exit(0);
  }
}
