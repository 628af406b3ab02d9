/** Raises the limits of a run that a large webhook request has started. The sender chooses its size, not the workflow's author. */
import { bytesInBatch, resourcesOf } from '../../actors/index.ts';
import {
  EVENT_LABEL,
  encodedJsonOf,
  type Json,
  LIMITS,
  type SkillManifest,
} from '../../contracts/index.ts';

const MIB = 1024 * 1024;
/** Runs share a sandbox host only if their limits are equal, so the limits rise in steps. */
const STEP_MIB = 8;
/** An input exists as text, as parsed JSON and as a decoded value. */
const MEMORY_COPIES = 12;
const CPU_MS_PER_MIB = 400;

/**
 * Returns the manifest with room for the payload of the run's event. The limits of the tenant and the node still
 * apply to the result. A workflow that has set its own `limits.inputBytes` keeps that.
 */
export function withRoomForEvent(
  manifest: SkillManifest,
  input: Json,
  labels: Readonly<Record<string, string>> = {},
): SkillManifest {
  if (!(EVENT_LABEL in labels)) return manifest;
  const { text, bytes } = encodedJsonOf(input);
  if (bytes <= LIMITS.eventPayloadBytes) return manifest;
  const extraMiB = STEP_MIB * Math.ceil(bytesInBatch([0, text]) / MIB / STEP_MIB);
  const { inputBytes, memoryMiB, cpuMs } = resourcesOf(manifest);
  const isDefault = inputBytes === LIMITS.workflowInputBytes;
  const resources = {
    ...manifest.resources,
    ...(isDefault && {
      inputBytes: Math.min(inputBytes + extraMiB * MIB, LIMITS.skillInputBytesMax),
    }),
    memoryMiB: Math.min(memoryMiB + MEMORY_COPIES * extraMiB, LIMITS.skillMemoryMiBMax),
    cpuMs: Math.min(cpuMs + CPU_MS_PER_MIB * extraMiB, LIMITS.skillCpuMsMax),
  };
  return { ...manifest, resources };
}
