/** `skein receipt` writes a signed run receipt, and `skein verify` checks one. */

import { resolve } from 'node:path';
import { askNode } from '../../../cli/shared/ask-node.ts';
import { readJson, writeNewJson } from '../../../cli/shared/files.ts';
import {
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
} from '../../../cli/shared/output.ts';
import { failure, success } from '../../../contracts/index.ts';
import type { Receipt } from '../../../runtime/index.ts';

export interface ReceiptOptions extends GlobalOptions {
  readonly step?: string;
}

/** Writes a run's receipt to a new file. */
export async function receiptCommand(
  run: string,
  file: string | undefined,
  { data, json, step }: ReceiptOptions,
): Promise<number> {
  const body = { kind: 'receipt', run, ...(step === undefined ? {} : { step }) } as const;
  const asked = await askNode<Receipt>(data, { path: '/v1/queries', body, isReadOnly: true });
  if (!asked.ok) return reportError(asked.error, json);
  if (file === '-') {
    printJson(asked.value);
    return 0;
  }
  const path = resolve(file ?? `${run}${step === undefined ? '' : `-${step}`}.receipt`);
  const written = writeNewJson(path, asked.value);
  if (!written.ok) return reportError(written.error, json);
  if (json) printJson({ file: path });
  else {
    printLine(`${green('written')} ${path}`);
    if (asked.value.lacks) printNote(red(asked.value.lacks));
    printNote(`To verify it on any machine: npx skein verify ${file ?? path}`);
  }
  return 0;
}

export interface VerifyOptions extends GlobalOptions {
  readonly run?: string;
  readonly key?: string;
}

/** @returns 1 if the receipt is invalid */
export async function verifyCommand(file: string, options: VerifyOptions): Promise<number> {
  const { run, key, json } = options;
  const receipt = readJson(file);
  if (!receipt.ok) return reportError(receipt.error, json);
  const record = run === undefined ? success(undefined) : readJson(run);
  if (!record.ok) return reportError(record.error, json);
  const { describeReceipt, verifyReceipt } = await import('../../../bin/verify-receipt.mjs');
  try {
    const found = verifyReceipt(receipt.value, { key, record: record.value });
    if (json) printJson(found);
    else
      for (const line of [
        green('The receipt is valid.'),
        ...describeReceipt(found, run !== undefined),
      ])
        printLine(line);
    return 0;
  } catch (thrown) {
    return reportError(
      failure('RECEIPT_REFUSED', { file, reason: (thrown as Error).message }).error,
      json,
    );
  }
}
