/**
 * Guest source text: `startFetch`, the host call behind `fetch`. It shares a closure with the rest of the
 * prelude, and comes last, so that it moves no line that a recorded stack trace can show.
 */
export const GUEST_START_FETCH = `function startFetch(request, hint) {
  hasFetched = true;
  const before = issued;
  const response = call('http', 'http.request', [request, hint]);
  const seq = issued > before ? issued : 0;
  let waiting = pending[seq];
  const abort = () => {
    if (waiting !== undefined && pending[seq] === waiting) post('abort', '' + seq);
    waiting = undefined;
  };
  return { seq, response, abort };
}`;
