/** What the console says about a failure beside its message. */
import type { FailedRunsView } from 'skein/client';

type Explained = Pick<FailedRunsView['causes'][number], 'triage' | 'known' | 'wordings'>;

const RETRIES = {
  yes: 'A retry can help',
  later: 'A retry helps after a delay',
  'if-idempotent': 'A retry can help, but may repeat an effect',
  no: 'A retry alone does not help',
};

/** The catalog marks code with backticks. */
const withCode = (text: string) =>
  text.split('`').map((part, at) => (at % 2 === 1 ? <code>{part}</code> : part));

export function TriageLabel({ of: { triage } }: { of: Explained }) {
  return triage ? (
    <span class="triage" title="Triage label">
      {triage}
    </span>
  ) : null;
}

export function Explanation({ of: { known, wordings = [] } }: { of: Explained }) {
  return (
    <>
      {wordings.map((wording) => (
        <div key={wording} class="dim breaks">
          also: {wording}
        </div>
      ))}
      {known && (
        <div class="known" role="note" aria-label={`known failure ${known.id}`}>
          <div>
            {withCode(known.cause)} <strong>{RETRIES[known.retry]}.</strong>{' '}
            <span class="dim">{known.id}</span>
          </div>
          <div>Next: {withCode(known.next)}</div>
        </div>
      )}
    </>
  );
}
