/** Answers the `fetch` of a `data:` URL, which needs no network. */
import type { HttpResponse } from '../../../contracts/authoring/skill/index.ts';
import { atob, btoa } from './base64.ts';
import { normalisedType } from './media-type.ts';

const DATA_URL = /^data:([^,]*?)(; *base64 *)?,(.*)$/i;

export function dataResponse(url: string): HttpResponse {
  try {
    const [, type = '', base64, data] = DATA_URL.exec(url) ?? [];
    if (data === undefined) throw new Error('the data URL has no comma');
    const bytes = data.replace(/%([\da-f]{2})/gi, (_, hex) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    );
    const contentType = normalisedType(type.replace(/^;/, 'text/plain;'));
    return {
      status: 200,
      statusText: 'OK',
      headers: { 'content-type': contentType || 'text/plain;charset=US-ASCII' },
      body: btoa(base64 ? atob(bytes) : bytes),
      encoding: 'base64',
    };
  } catch (cause) {
    throw new TypeError('fetch failed', { cause });
  }
}
