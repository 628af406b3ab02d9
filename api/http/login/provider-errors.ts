/** Explains the errors of openid-client. Its own messages are general, and the provider's answer is in a field or a cause. */

const fieldsOf = (value: unknown): Record<string, unknown> => Object(value);

/** Returns the HTTP status with which the provider answered, or 0. */
export const statusIn = (thrown: unknown): number =>
  Number(fieldsOf(thrown).status ?? fieldsOf(fieldsOf(thrown).cause).status ?? 0);

export function describeFailure(thrown: unknown): string {
  if (!(thrown instanceof Error)) return String(thrown);
  const { message, cause } = thrown;
  const challenge = Array.isArray(cause) ? fieldsOf(cause[0]).parameters : undefined;
  const { error, error_description: description } = fieldsOf(challenge ?? thrown);
  if (typeof error === 'string')
    return `the provider answered ${error}${description ? `: ${description}` : ''}`;
  const response = fieldsOf(thrown).response ?? cause;
  if (response instanceof Response && !response.ok)
    return `${response.url} answered with the status ${response.status}`;
  if (cause instanceof Error) {
    const inner = describeFailure(cause);
    return inner.includes(message) ? inner : `${message}: ${inner}`;
  }
  return message + hintFor(fieldsOf(cause));
}

function hintFor({ attribute, body, claim, alg }: Record<string, unknown>): string {
  if (attribute === 'issuer') return `; the provider calls itself ${fieldsOf(body).issuer}`;
  if (claim === 'nbf' || claim === 'exp')
    return "; compare the provider's clock with this server's";
  return typeof alg === 'string' ? ` ${alg}` : '';
}
