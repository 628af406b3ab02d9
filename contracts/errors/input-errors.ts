/** The errors of invalid arguments, files and settings. */
import { badInput, type Mismatch, mismatch, missing, row, within } from './error-row.ts';

export const INPUT_ERRORS = {
  ARGUMENT_INVALID: badInput<Mismatch & { argument: string }>(
    (d) => `invalid argument ${d.argument}${within(d)}: found ${d.found}, expected ${d.expected}`,
    'Correct the argument named in the message. On the command line, `skein help COMMAND` lists the arguments.',
  ),
  ADDRESS_INVALID: badInput<{ address: string; expected: string }>(
    (d) => `${JSON.stringify(d.address)} is not an actor address: expected ${d.expected}`,
    'Write the address as skein://<node>/<thread>/<path>.',
  ),
  PLAN_INVALID: badInput<Mismatch>(
    mismatch,
    'Correct the plan at the location in the message. docs/reference/plans.md describes every field.',
  ),
  RECORDING_INVALID: badInput<Mismatch>(
    mismatch,
    'The file is not a valid export of a run. Export the run again with `skein export ID`, using the same version of Skein.',
  ),
  RECEIPT_REFUSED: row(
    'input',
    422,
    1,
    'final',
  )<{ file: string; reason: string }>(
    (d) => `the run receipt ${d.file} failed verification: ${d.reason}`,
    'Do not rely on this receipt. Request a new one with `skein receipt ID` from the cluster that executed the run.',
  ),
  MANIFEST_INVALID: badInput<Mismatch>(
    mismatch,
    'Correct the manifest at the location in the message: skill.json, or the name and options in the file of a workflow or actor. `skein skills init NAME` creates a complete example to compare with.',
  ),
  FAULT_PLAN_INVALID: badInput<Mismatch>(
    mismatch,
    'Correct the fault profile at the location in the message. docs/internals/simulation.md describes every field.',
  ),
  CONFIG_INVALID: badInput<Mismatch>(
    mismatch,
    'Correct the configuration at the location in the message.',
  ),
  CONFIG_CONFLICT: row(
    'input',
    409,
    1,
    'final',
  )<{ reason: string }>(
    (d) => `cannot apply the configuration: ${d.reason}`,
    'Run `skein apply` on a member, and review the new diff.',
  ),
  CONFIG_DIFFERS: badInput<{ files: readonly string[] }>(
    (d) =>
      `this node is new to its cluster, whose configuration differs from ${d.files.join(' and ')}; ignoring either could widen permissions`,
    "Delete the file to take the cluster's version, or give it to the cluster with `skein apply` on a running node. With --own-config, the node keeps its own files. cluster-config.json has the only copy of the rules and secrets that commands set on a standalone node, so keep a copy of it.",
  ),
  INPUT_INVALID: badInput<Mismatch & { of: string }>(
    (d) => `invalid input for ${d.of}: ${mismatch(d)}`,
    'Compare the input with the fields that the plan references, or with the skill’s input schema (`skein skills describe NAME`). A workflow has its checks in its code.',
  ),
  MESSAGE_INVALID: badInput<{ actor: string; type: string; reason: string }>(
    (d) => `message ${d.type} to actor ${d.actor} was rejected: ${d.reason}`,
    'Send plain data, without functions, that matches the message’s declared schema and size limit.',
  ),
  FRAME_INVALID: badInput<{ reason: string }>(
    (d) => `a frame from another node or thread was rejected: ${d.reason}`,
    'The data was damaged, or the sender uses another version of Skein’s wire protocol. Compare the versions of the nodes with `skein status`.',
  ),
  FILE_UNREADABLE: badInput<{ file: string; reason: string }>(
    (d) => `cannot read ${d.file}: ${d.reason}`,
    'Unless the message names another cause, check the path and its permissions.',
  ),
  SKILL_NOT_FOUND: missing<{ skill: string; nearest?: string; step?: string; isActor?: true }>(
    (d) =>
      `${d.step ? `step ${d.step}: ` : ''}${d.isActor ? 'no deployment or package currently defines the actor kind' : 'no workflow or skill matches'} ${d.skill}${d.nearest ? `; did you mean ${d.nearest}?` : ''}`,
    'List them with `skein workflows ls` and `skein skills ls`, or give the path of a workflow file or of a folder that contains skill.json. An actor whose code was removed keeps its state, and answers again once that code is deployed or added. If a workflow means a tool, first start the program that passes it to `connect({ tools })`, on the same data directory.',
  ),
  REGISTRY_DAMAGED: row(
    'input',
    500,
    1,
    'final',
  )<{ file: string; reason: string }>(
    (d) =>
      `the registry file ${d.file} does not match the package that was registered: ${d.reason}`,
    'Delete the file, and register the skill again from its folder with `skein skills add`.',
  ),
  FILE_UNWRITABLE: row(
    'input',
    500,
    1,
    'final',
  )<{ file: string; reason: string }>(
    (d) => `cannot write ${d.file}: ${d.reason}`,
    'If the file already exists, choose another path. Otherwise check that the folder exists and is writable, and that the disk has free space.',
  ),
} as const;
