/**
 * Compiles the allowed system calls into the classic BPF program that bubblewrap installs with `--seccomp`.
 * See https://docs.kernel.org/userspace-api/seccomp_filter.html
 */
import { readFileSync } from 'node:fs';
import { isHiddenProgram } from '../../has-program.ts';
import type { AllowedCalls, RestrictedCall } from './allowed-calls.ts';

/** The fields of `struct sock_filter`. A jump counts the instructions that it skips. */
type Instruction = readonly [code: number, ifTrue: number, ifFalse: number, operand: number];

const INSTRUCTION_BYTES = 8;

const load = (offset: number): Instruction => [0x20, 0, 0, offset];
const and = (mask: number): Instruction => [0x54, 0, 0, mask];
const jumpIfEqual = (value: number, ifTrue: number, ifFalse: number): Instruction => [
  0x15,
  ifTrue,
  ifFalse,
  value,
];
const jumpIfAnyBit = (bits: number, ifTrue: number, ifFalse: number): Instruction => [
  0x45,
  ifTrue,
  ifFalse,
  bits,
];
const verdict = (action: number): Instruction => [0x06, 0, 0, action];

const ENOSYS = 38;
const ALLOW = verdict(0x7fff_0000);
const REFUSE = verdict(0x0005_0000 | ENOSYS);
const KILL_PROCESS = verdict(0x8000_0000);

/** The offsets in `struct seccomp_data`. */
const NUMBER_AT = 0;
const ARCHITECTURE_AT = 4;
const argumentAt = (position: number): number => 16 + 8 * position;

const AUDIT_ARCH_X86_64 = 0xc000_003e;
/** The x32 ABI has the same architecture field, and sets this bit in the number of a call. */
const X32_BIT = 0x4000_0000;

/**
 * The same number is a different call in the i386 and x32 ABIs, which a 64-bit process can also use. No
 * library does that, so such a call kills the process with SIGSYS.
 */
const CHECK_ABI: readonly Instruction[] = [
  load(ARCHITECTURE_AT),
  jumpIfEqual(AUDIT_ARCH_X86_64, 1, 0),
  KILL_PROCESS,
  load(NUMBER_AT),
  jumpIfAnyBit(X32_BIT, 0, 1),
  KILL_PROCESS,
];

export function compileFilter(calls: AllowedCalls): Buffer {
  const program = [...CHECK_ABI, ...Object.values(calls).flatMap(ruleFor), REFUSE];
  const bytes = Buffer.alloc(program.length * INSTRUCTION_BYTES);
  for (const [index, [code, ifTrue, ifFalse, operand]] of program.entries()) {
    const at = index * INSTRUCTION_BYTES;
    bytes.writeUInt16LE(code, at);
    bytes.writeUInt8(ifTrue, at + 2);
    bytes.writeUInt8(ifFalse, at + 3);
    bytes.writeUInt32LE(operand >>> 0, at + 4);
  }
  return bytes;
}

/** A rule ends with a verdict for its own call, so the next rule still finds the call's number loaded. */
function ruleFor(call: number | RestrictedCall): readonly Instruction[] {
  if (typeof call === 'number') return [jumpIfEqual(call, 0, 1), ALLOW];
  const { number, argument, mask, values } = call;
  const check = [
    load(argumentAt(argument)),
    ...(mask === undefined ? [] : [and(mask)]),
    ...values.map((value, at) => jumpIfEqual(value, values.length - at, 0)),
    REFUSE,
    ALLOW,
  ];
  return [jumpIfEqual(number, 0, check.length), ...check];
}

/** What decides which system calls a program makes, and their numbers. */
export interface Platform {
  readonly architecture: string;
  readonly hasGlibc: boolean;
}

let own: Platform | undefined;

function ownPlatform(): Platform {
  own ??= { architecture: process.arch, hasGlibc: mapsGlibc() };
  return own;
}

function mapsGlibc(): boolean {
  try {
    return /\/libc(\.so\.6|-2\.\d+\.so)/.test(readFileSync('/proc/self/maps', 'latin1'));
  } catch {
    return false;
  }
}

/**
 * Returns why no filter is installed here, or undefined if one is. A list that lacks a rare call would
 * break hosts long after their start, so it is used only on the platform on which it has been tested.
 */
export function whyUnfiltered(
  { architecture, hasGlibc }: Platform = ownPlatform(),
): string | undefined {
  if (isHiddenProgram('seccomp')) return 'remove seccomp from SKEIN_HIDDEN_PROGRAMS';
  if (architecture === 'x64' && hasGlibc) return undefined;
  const here = architecture === 'x64' ? 'a C library other than glibc' : architecture;
  return `the filter has not been tested with ${here}, and is installed only on x64 with glibc`;
}
