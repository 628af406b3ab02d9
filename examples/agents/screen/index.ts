import type { GuardInput, GuardVerdict } from 'skein/skill';

const EMAIL = /[\w.+-]{1,64}@[\w-]+(\.[\w-]+)+/g;
const INJECTION = /ignore (all |your |the )*(previous )?instructions/i;

export default function screen({ on, tool, text }: GuardInput): GuardVerdict {
  if (INJECTION.test(text)) return { verdict: 'block', reason: 'it gives the model instructions' };
  if (on === 'call' && tool === 'open_account') return { verdict: 'hold', reason: 'a new account' };
  return { verdict: 'rewrite', text: text.replace(EMAIL, '[email]') };
}
