/** Finds the end of a request to an MCP server, which need not close its stream after the response. */
import { createParser } from 'eventsource-parser';

const ASCII_MAX = 0x7f;

/** Returns a function that takes each chunk of an event stream, and tells if a response has arrived. */
export function jsonRpcResponseDetector(): (chunk: Uint8Array) => boolean {
  let hasResponse = false;
  const decoder = new TextDecoder();
  const parser = createParser({
    onEvent: ({ data }) => {
      hasResponse ||= isResponse(data);
    },
  });
  return (chunk) => {
    parser.feed(decoder.decode(chunk, { stream: true }));
    // A body that ends within a character of a later event would not be valid text.
    return hasResponse && (chunk.at(-1) ?? 0) <= ASCII_MAX;
  };
}

function isResponse(data: string): boolean {
  try {
    return [JSON.parse(data)].flat().some((each) => 'result' in each || 'error' in each);
  } catch {
    return false;
  }
}
