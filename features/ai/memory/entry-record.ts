/** The form in which a fact or a passage is stored in the shared state. */
import { hash } from 'node:crypto';
import {
  CALLER_EMBEDDER,
  type MemoryCollection,
  type MemoryEntry,
  type MemoryVector,
  type StoredMemoryEntry,
  type TenantId,
} from '../../../contracts/index.ts';
import { packedVector } from './vector-table.ts';

export type EntryRecord = MemoryEntry & {
  readonly tenant: TenantId;
  readonly agent: string;
  /** This is absent for a fact. */
  readonly kind?: 'passages';
  /** In base64: 32-bit floats if the caller supplied it, and otherwise one byte per component. */
  readonly vector: string;
  /** The embedder of the vector. It is empty if there is no vector. */
  readonly by: string;
};

/** Returns the start of the keys of a collection's entries. An entry's ID completes its key. */
export const prefixOf = ({ tenant, agent, kind }: MemoryCollection): string =>
  `${hash('sha256', JSON.stringify(kind === 'facts' ? [tenant, agent] : [tenant, agent, kind]))}.`;

export function recordOf(
  { tenant, agent, kind }: MemoryCollection,
  entry: MemoryEntry,
  { embedder: by, values }: MemoryVector = { embedder: '', values: [] },
): EntryRecord {
  const { buffer } = by === CALLER_EMBEDDER ? Float32Array.from(values) : packedVector(values);
  const vector = Buffer.from(buffer).toString('base64');
  return { tenant, agent, ...(kind === 'facts' ? {} : { kind }), ...entry, vector, by };
}

export function readRecord(
  record: EntryRecord,
  revision: number,
): { readonly stored: StoredMemoryEntry; readonly vector?: Int8Array | Float32Array } {
  const { tenant: _tenant, agent: _agent, kind: _kind, vector: text, by, ...entry } = record;
  if (text === '') return { stored: { entry, revision } };
  const bytes = new Int8Array(Buffer.from(text, 'base64'));
  const vector = by === CALLER_EMBEDDER ? new Float32Array(bytes.buffer) : bytes;
  return { stored: { entry, revision, embedder: by, dimensions: vector.length }, vector };
}
