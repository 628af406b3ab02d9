/**
 * Collects a deployment that arrives in parts. Each may reach another node, so they wait in the store.
 * The catalog lists them as garbage, which the upkeep of any release deletes when it is due.
 */
import { hash } from 'node:crypto';
import {
  checker,
  DEPLOYMENT_PART_LENGTH,
  type DeploymentPart,
  failure,
  LIMITS,
  parseJson,
  type SourceFiles,
  valueIn,
} from '../../contracts/index.ts';
import { DeployContentSchema } from '../../contracts/schemas.ts';
import type { Catalog, Upload } from './catalog.ts';
import { chunksIn, type DeploymentStore } from './deployment-store.ts';

export interface UploadContent {
  readonly code?: string;
  readonly files?: SourceFiles;
}

const PREFIX = 'parts-';
const CHUNKS_PER_PART = chunksIn(' '.repeat(DEPLOYMENT_PART_LENGTH));
/** This keeps the catalog, which is one value, small. */
const PENDING_UPLOADS_MAX = 100;

const uploadOf = ({ hash, count }: DeploymentPart): Upload => ({
  id: `${PREFIX}${hash}-${count}`,
  chunks: count * CHUNKS_PER_PART,
});

const refuse = (found: string, expected: string): never =>
  valueIn<never>(failure('ARGUMENT_INVALID', { argument: 'body/part', found, expected }));

/** Schedules the deletion of an upload's parts. It must precede each write, so that a crash leaves nothing behind. */
export function reserveParts(catalog: Catalog, part: DeploymentPart, dueAtMs: number): void {
  if (part.index >= part.count) refuse(`the index ${part.index}`, `one below ${part.count}`);
  const upload = uploadOf(part);
  const others = catalog.garbage.filter(({ id }) => id !== upload.id);
  const pending = [upload, ...others.filter(({ id }) => id.startsWith(PREFIX))];
  const bytes = pending.reduce((sum, { chunks }) => sum + chunks * LIMITS.kvValueBytes, 0);
  if (pending.length > PENDING_UPLOADS_MAX || bytes > LIMITS.tenantDeploymentBytes) {
    const reason = `the tenant's recent uploads in parts exceed ${PENDING_UPLOADS_MAX} uploads or ${LIMITS.tenantDeploymentBytes} bytes; they expire within minutes`;
    valueIn(failure('OVERLOADED', { reason }));
  }
  catalog.garbage = [...others, { ...upload, dueAtMs }];
}

/** Stores a part. After the last one, returns the whole upload, unless a part is missing. */
export async function storePart(
  store: DeploymentStore,
  tenant: string,
  part: DeploymentPart,
): Promise<UploadContent | undefined> {
  const upload = uploadOf(part);
  const range = { first: part.index * CHUNKS_PER_PART, count: CHUNKS_PER_PART };
  await store.writeChunks(tenant, upload, range, part.text);
  const whole = part.index === part.count - 1 ? await store.code(tenant, upload) : undefined;
  if (whole === undefined) return undefined;
  // Another key of the tenant could have replaced a part with its own code.
  if (hash('sha256', whole) !== part.hash)
    refuse('parts with another hash', `parts with the SHA-256 ${part.hash}; send them again`);
  const parsed = parseJson(Buffer.from(whole, 'base64').toString());
  const checked = checker(DeployContentSchema)(parsed.ok ? parsed.value : undefined);
  if (checked.ok) return checked.value as UploadContent;
  return refuse(checked.mismatch.found, checked.mismatch.expected);
}
