/**
 * Guest source text: `startFetch`, the host call behind `fetch`. It shares a closure with the rest of the
 * prelude, and comes last, so that it moves no line that a recorded stack trace can show.
 */
export const GUEST_START_FETCH = `function startFetch(request, hint, onPart) {
  hasFetched = true;
  const before = issued;
  const response = call('http', 'http.request', [request, onPart === undefined ? hint : { ...hint, isLive: true }]);
  const seq = issued > before ? issued : 0;
  let waiting = pending[seq];
  if (waiting !== undefined) waiting.onPart = onPart;
  const abort = () => {
    if (waiting !== undefined && pending[seq] === waiting) post('abort', '' + seq);
    waiting = undefined;
  };
  return { seq, response, abort };
}
function receivePart({ onPart }, answer) {
  if (answer.atMs > nowMs) nowMs = answer.atMs;
  if (onPart !== undefined) onPart(answer.value);
}`;
