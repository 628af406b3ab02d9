#!/usr/bin/env node
/**
 * Checks a receipt of Skein, in an empty folder, without Skein: node verify-receipt.mjs RECEIPT [--run RECORD] [--key KEY]
 * What it reads: https://github.com/secure-systems-lab/dsse, https://in-toto.io, https://c2sp.org/tlog-proof
 */
import { createHash, createPublicKey, verify } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

const sha256 = (...parts) => {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest();
};

/** Ends the check: what is wrong. */
class Refused extends Error {}
const must = (isSo, otherwise) => {
  if (!isSo) throw new Refused(otherwise);
};

/** The one text of a JSON value (RFC 8785), over which hashes are made. */
const canonical = (value) => {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`;
  const fields = Object.keys(value).filter((key) => value[key] !== undefined);
  return `{${fields.sort().map((key) => `${JSON.stringify(key)}:${canonical(value[key])}`)}}`;
};
const hashOf = (value) => sha256(canonical(value)).toString('hex');

/** Another text for the same bytes is a change, too. */
const bytesOf = (text, form = 'base64') => {
  const bytes = Buffer.from(String(text), form);
  must(bytes.toString(form) === text, 'a part of it is no text that was written for bytes');
  return bytes;
};

/** ed25519, of 32 bytes. */
const keyOf = (bytes) =>
  createPublicKey({
    key: Buffer.concat([Buffer.from('302a300506032b6570032100', 'hex'), bytes]),
    format: 'der',
    type: 'spki',
  });

/** `n-` and the first 80 bits of the hash of its key. */
function nodeIdOf(publicKey) {
  const digits = 'abcdefghijklmnopqrstuvwxyz234567';
  const bits = [...sha256('skein node id 1\0', publicKey).subarray(0, 10)]
    .map((byte) => byte.toString(2).padStart(8, '0'))
    .join('');
  return `n-${bits.replace(/.{5}/g, (five) => digits[Number.parseInt(five, 2)])}`;
}

/** The root of a tree of `size` entries, from one of them and what stands beside its way up (RFC 9162, 2.1.3.2). */
function rootFrom(entry, index, size, path) {
  let [hash, at, last] = [sha256('\0', entry), index, size - 1];
  for (const sibling of path) {
    must(last > 0, 'the proof is too long');
    if (at % 2 === 1 || at === last) {
      hash = sha256('\x01', sibling, hash);
      while (at % 2 === 0 && at > 0) [at, last] = [at / 2, Math.floor(last / 2)];
    } else hash = sha256('\x01', hash, sibling);
    [at, last] = [Math.floor(at / 2), Math.floor(last / 2)];
  }
  must(last === 0, 'the proof is too short');
  return hash;
}

/** A line under a note: the name, and a signature behind four bytes of its key (https://c2sp.org/signed-note). */
function isLine(line, { name, publicKey, isWitness = false }, said) {
  if (!line.startsWith(`— ${name} `)) return false;
  const bytes = bytesOf(line.replace(`— ${name} `, ''));
  const keyId = sha256(`${name}\n${isWitness ? '\x04' : '\x01'}`, publicKey).subarray(0, 4);
  const [time, signature] = isWitness
    ? [bytes.subarray(4, 12), bytes.subarray(12)]
    : [undefined, bytes.subarray(4)];
  const text = said(time && time.length === 8 ? time.readBigUInt64BE() : 0n);
  return (
    keyId.equals(bytes.subarray(0, 4)) &&
    verify(null, Buffer.from(text), keyOf(publicKey), signature)
  );
}

/** @returns the size of the log */
export function checkProof({ proof, witnesses = [] }, payload, { node, log }) {
  const [head = '', text = '', signatures = '', ...more] = String(proof).split('\n\n');
  const [version, index = '', ...path] = head.split('\n');
  must(version === 'c2sp.org/tlog-proof@v1', 'its proof is of another form');
  const [origin, size, root] = text.split('\n');
  must(origin === log, `it stands in the log of ${origin}`);
  const [own, ...others] = signatures.split('\n').slice(0, -1);
  must(
    signatures === `${[own, ...others].join('\n')}\n` && more.length === 0,
    'its log is signed otherwise',
  );
  const isOwn = isLine(
    own,
    { name: origin, publicKey: bytesOf(node.publicKey, 'base64url') },
    () => `${text}\n`,
  );
  must(isOwn, `${node.id} did not sign its log so`);
  must(others.length === witnesses.length, 'somebody has signed for its log, and nobody knows who');
  for (const [at, witness] of witnesses.entries()) {
    const publicKey = bytesOf(witness, 'base64url');
    const name = `skein.dev/${nodeIdOf(publicKey)}`;
    const said = (seconds) => `cosignature/v1\ntime ${seconds}\n${text}\n`;
    must(
      isLine(others[at], { name, publicKey, isWitness: true }, said),
      `${name} did not sign for its log`,
    );
  }
  const at = Number(/^index (0|[1-9]\d{0,15})$/.exec(index)?.[1] ?? -1);
  must(at >= 0 && at < Number(size), 'its place is not in the log');
  const hashes = path.map((each) => bytesOf(each));
  const found = rootFrom(sha256(payload), at, Number(size), hashes).toString('base64');
  must(found === root, 'it does not stand where the log is said to have it');
  return Number(size);
}

/** What another cluster did it has signed for itself. */
function checkPeers({ run: own, calls }) {
  for (const { step, call, hashes, peer } of calls) {
    if (peer === undefined) continue;
    const { run, node, plan } = peer;
    const { input, output } = hashes;
    const said = { task: `${own}/${step}/${call}`, run, node, plan, input, output };
    const claim = Buffer.from(`skein peer answer 1\n${canonical(said)}`);
    const [key, signature] = [peer.key, peer.signature].map((text) => bytesOf(text, 'base64url'));
    must(
      verify(null, claim, keyOf(key), signature),
      `peer ${peer.name} did not sign ${step}[${call}]`,
    );
  }
}

/** What a record says otherwise than the receipt: first what can be named, then all the rest. */
function checkRecord(record, { hashes, calls, run }) {
  must(record.runId === run, `the record is that of ${record.runId}`);
  for (const [name, value] of Object.entries({
    plan: record.plan,
    input: record.input,
    policy: record.terms,
  }))
    must(hashes[name] === hashOf(value), `the ${name} of the record is another`);
  for (const { source, manifest, contentHash, peer } of record.skills) {
    if (peer !== undefined) continue;
    const content = sha256(canonical(manifest), '\0', source).toString('hex');
    must(content === contentHash, `the skill ${manifest.name} of the record is another`);
  }
  for (const { step, call, attempt, hashes: own } of calls) {
    const made = record.calls.find(
      (each) => each.step === step && each.call === call && each.attempt === attempt,
    );
    const place = `${step}[${call}], attempt ${attempt}`;
    must(made, `the record has no ${place}`);
    const { input, result, effects, skill } = made;
    const isSame = (hash, { ok, value }) => (hash ? ok && hash === hashOf(value) : true);
    must(own.package === record.skills[skill].contentHash, `${place} was made by another skill`);
    must(isSame(own.input, input), `the input of ${place} is another`);
    must(isSame(own.output, result), `the output of ${place} is another`);
    must(!own.tape || own.tape === hashOf(effects), `what ${place} heard is another`);
  }
  const withoutInput = ({ input: _, ...call }) => call;
  const rest = {
    ...record,
    calls: record.calls.map(withoutInput),
    waited: (record.waited ?? []).map(withoutInput),
  };
  must(
    hashes.record === hashOf(rest),
    'something else in the record is another: how the run ended, what people said, or a call more',
  );
}

/**
 * @param receipt what `skein receipt` has written, parsed
 * @param given `key`: of the node that is to have signed it; `record`: what `skein export` has written, parsed
 * @returns the predicate, the size of the log that has it, and who else has seen that log; throws with what is wrong
 */
export function verifyReceipt(receipt, given = {}) {
  try {
    return check(receipt, given);
  } catch (thrown) {
    if (thrown instanceof Refused) throw thrown;
    throw new Refused(
      `a part of it, or of the record, is missing or of another kind (${thrown.message})`,
    );
  }
}

function check(receipt, { key: wanted, record }) {
  const { payloadType, payload: text, signatures, proof } = Object(receipt);
  must(payloadType === 'application/vnd.in-toto+json', 'this is no receipt');
  const payload = bytesOf(text);
  const { predicateType, predicate } = JSON.parse(payload.toString());
  must(predicateType === 'https://skein.dev/receipt/v1', 'this is no receipt of Skein');
  const { node } = predicate;
  const publicKey = bytesOf(node.publicKey, 'base64url');
  must(nodeIdOf(publicKey) === node.id, `the key is not that of ${node.id}`);
  const isWanted = wanted === undefined || wanted === node.publicKey || wanted === node.id;
  must(isWanted, `${node.id} signed it`);
  const head = `DSSEv1 ${payloadType.length} ${payloadType} ${payload.length} `;
  const key = keyOf(publicKey);
  const [{ keyid, sig } = {}, ...others] = [signatures].flat();
  const isSigned = verify(null, Buffer.concat([Buffer.from(head), payload]), key, bytesOf(sig));
  const isNamed = keyid === sha256(publicKey).toString('hex') && others.length === 0;
  must(isSigned && isNamed, `${node.id} did not sign this`);
  must((proof === undefined) === (predicate.log === undefined), 'the proof of its log is missing');
  const logSize = proof === undefined ? 0 : checkProof(receipt, payload, predicate);
  checkPeers(predicate);
  if (record !== undefined) checkRecord(record, predicate);
  const seenBy = (receipt.witnesses ?? []).map((each) => nodeIdOf(bytesOf(each, 'base64url')));
  return { predicate, logSize, seenBy };
}

/** In lines for people. */
export function describeReceipt({ predicate, logSize, seenBy }, hasRecord) {
  const { run, plan, outcome, startedAt, node, calls, verified, forwardedBy = [] } = predicate;
  return [
    `${run} of "${plan}": ${outcome}`,
    `signed by  ${node.id}`,
    ...forwardedBy.toReversed().map((key) => `for peer   ${key}`),
    `begun      ${startedAt}`,
    ...calls.flatMap(({ step, call, skill, outcome: end, by, audited, verifiedBy = [], peer }) => [
      `call       ${step}[${call}]: ${skill}, ${end}`,
      ...(by === node.id
        ? []
        : [`           by ${by}${audited ? ', and again here: the same' : ''}`]),
      ...(peer
        ? [
            `           as ${peer.run} of peer ${peer.name}, signed by its key`,
            `           ${peer.key}`,
          ]
        : []),
      ...verifiedBy.map((id) => `           and by ${id}: the same`),
    ]),
    ...verified.map(
      ({ step, call, agreeing, replicas, by }) =>
        `verified   ${step}[${call}]: ${agreeing} of ${replicas} agree${by.length > 1 ? `, on ${by.length} nodes` : ''}`,
    ),
    logSize > 0
      ? `logged     among ${logSize}`
      : 'logged     nowhere: its node had no data directory',
    ...seenBy.map((id) => `log seen   by ${id}`),
    `data       ${hasRecord ? 'as in the record' : 'not looked at: --run RECORD compares it'}`,
  ];
}

const USAGE = `node verify-receipt.mjs RECEIPT [--run RECORD] [--key NODE]

RECEIPT  that \`skein receipt\` has written
--run    compares it with the record that \`skein export\` has written
--key    refuses it unless this node signed it: its ID or its public key`;

function read(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch (thrown) {
    throw new Error(`${file} cannot be read as JSON: ${thrown.message}`);
  }
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  try {
    const { values, positionals } = parseArgs({
      options: { run: { type: 'string' }, key: { type: 'string' }, help: { type: 'boolean' } },
      allowPositionals: true,
    });
    const [file] = positionals;
    if (values.help || file === undefined) {
      console.log(USAGE);
      process.exit(values.help ? 0 : 2);
    }
    const record = values.run === undefined ? undefined : read(values.run);
    const found = verifyReceipt(read(file), { key: values.key, record });
    console.log(['good', ...describeReceipt(found, record !== undefined)].join('\n'));
  } catch (thrown) {
    console.error(`refused: ${thrown.message}`);
    process.exitCode = thrown instanceof Refused ? 1 : 2;
  }
}
