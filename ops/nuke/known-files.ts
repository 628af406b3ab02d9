/**
 * Lists everything that Skein creates in a data directory. `skein nuke` leaves anything else alone.
 * Add every new file here; tests/integration/ops/nuke.full.test.ts checks the list.
 */

import { ALL_HEAD, OWN_HEAD } from '../../cluster/index.ts';
import { IGNORE_TEXT } from '../../runtime/data-directory/index.ts';
import { CONFIG_FIRST_LINE } from '../../transport/index.ts';

export interface ManifestFile {
  readonly kind: 'file';
  readonly name: RegExp;
  readonly by: string;
  /**
   * The file is Skein's only while it starts with this text, because an operator may have replaced
   * it.
   */
  readonly begins: readonly string[];
}

export interface ManifestFolder {
  readonly kind: 'folder';
  readonly name: RegExp;
  readonly by: string;
  /** Evaluated lazily, because the definitions are recursive. */
  readonly inside: () => readonly ManifestEntry[];
}

export type ManifestEntry = ManifestFile | ManifestFolder;

const LOG_FILE = /^[\dT-]+\.jsonl$/;

/** The headers that earlier releases wrote. Their files are still in existing directories. */
const FORMER_OWN_HEAD = '# Whom this group lets into its cluster; docs/operating.md has more.';
const FORMER_ALL_HEAD = '# Everybody who is let into the cluster. Skein writes this;';

const file = (name: RegExp, by: string, ...begins: readonly string[]): ManifestFile => ({
  kind: 'file',
  name,
  by,
  begins,
});
const folder = (
  name: RegExp,
  by: string,
  inside: () => readonly ManifestEntry[],
): ManifestFolder => ({
  kind: 'folder',
  name,
  by,
  inside,
});

/** Matches a database, SQLite's side files, and the files that recovery from corruption leaves. */
const database = (name: string): ManifestFile =>
  file(
    new RegExp(
      `^${name}\\.db(\\.new|\\.moved|\\.damaged-\\d+(\\.\\d+)?)?(-wal|-shm|-journal|-head|-head\\.partial)?$|^${name}\\.db-recovery(\\.partial)?$`,
    ),
    'stores',
  );

/** The file store of JetStream 2.9 to 2.15. The server chooses these names. */
const CONSUMER: readonly ManifestEntry[] = [
  file(/^(meta\.inf|meta\.sum|meta\.key|o\.dat|o\.key)(\.tmp)?$/, 'nats-server'),
];
const STREAM: readonly ManifestEntry[] = [
  file(/^(meta\.inf|meta\.sum|meta\.key)(\.tmp)?$/, 'nats-server'),
  folder(/^msgs2?$/, 'nats-server', () => [
    file(/^\d+\.(blk|idx|fss|key|new|tmp)$/, 'nats-server'),
    file(/^(index|tav|thw|sched|psim|streamstate)\.(db|idx|key)(\.tmp)?$/, 'nats-server'),
  ]),
  folder(/^obs$/, 'nats-server', () => [folder(/^[\w-]{1,255}$/, 'nats-server', () => CONSUMER)]),
  folder(/^__msgs__$/, 'nats-server', () => [file(/^\d+\.(blk|idx|fss|key)$/, 'nats-server')]),
];
const JETSTREAM: readonly ManifestEntry[] = [
  folder(/^ocsp$/, 'nats-server', () => [file(/^cache\.json$/, 'nats-server')]),
  folder(/^jetstream$/, 'nats-server', () => [
    folder(/^\$G$|^[A-Za-z0-9_-]{1,64}$/, 'nats-server', () => [
      folder(/^(streams|templates)$/, 'nats-server', () => [
        folder(/^((KV|OBJ)_)?SKEIN_[\w-]+$/, 'nats-server', () => STREAM),
      ]),
    ]),
  ]),
];

/** Tiles of a transparency log. */
const TILES: readonly ManifestEntry[] = [
  file(/^\d{3}(\.partial)?$/, 'receipts'),
  folder(/^\d{3}\.p$/, 'receipts', () => [file(/^\d{1,3}(\.partial)?$/, 'receipts')]),
  folder(/^x\d{3}$/, 'receipts', () => TILES),
];

/** Files that skills have written can have any name. */
const ANYTHING: readonly ManifestEntry[] = [
  file(/./s, 'run workspaces'),
  folder(/./s, 'run workspaces', () => ANYTHING),
];

/** What a migration has exported or moved away. */
const ORIGINALS: readonly ManifestEntry[] = [
  file(/./s, 'data format'),
  folder(/./s, 'data format', () => ORIGINALS),
];

const REPORT_TIME = '\\d{4}-\\d\\d-\\d\\dT[\\d.-]+Z';

export const DATA_DIRECTORY: readonly ManifestEntry[] = [
  database('accounts'),
  database('actor-partitions'),
  database('actors'),
  database('journal'),
  database('kv'),
  database('memories'),
  database('node-logs'),
  database('partitions'),
  database('runs'),
  database('state'),
  file(/^node\.key(\.partial)?$/, 'node key'),
  file(/^format\.json(\.partial)?$|^migration\.lock$/, 'data format'),
  folder(/^format-\d+$/, 'data format', () => ORIGINALS),
  folder(/^migration-(copy|undo|done)\.partial$/, 'data format', () => ORIGINALS),
  file(/^[a-z-]+\.db-rewrite\.partial$/, 'data format'),
  file(/^peer\.key(\.partial)?$/, 'peers'),
  file(/^api-keys\.json(\.partial)?$/, 'API keys'),
  file(/^(revoked-keys|api-keys\.lock)$/, 'API keys'),
  file(/^cluster-config\.json(\.partial)?$/, 'configuration'),
  file(/^cluster\.json(\..+)?$/, 'cluster'),
  file(/^data-keys\.json(\.partial)?$/, 'cluster'),
  file(/^admission\.json(\.partial)?$/, 'cluster'),
  file(/^\.gitignore$/, 'data directory', IGNORE_TEXT),
  file(/^member-keys(\.partial)?$/, 'members', OWN_HEAD, FORMER_OWN_HEAD),
  file(/^member-keys\.lock$/, 'members'),
  file(/^members(\.partial)?$/, 'members', ALL_HEAD, FORMER_ALL_HEAD),
  file(/^cohorts\.json(\.partial)?$/, 'cohorts'),
  file(/^last-start\.json(\.partial)?$/, 'last start'),
  file(/^last-backup\.json(\.partial)?$/, 'last backup'),
  file(/^failed-starts\.json(\.partial)?$/, 'failed starts'),
  file(/^failure-rules\.sound\.yaml(\.partial)?$/, 'failure rules'),
  file(/^stream-marks\.json(\.partial)?$/, 'loss monitor'),
  file(/^supervisor\.pid$/, 'node group'),
  file(/^control\.sock$/, 'control socket'),
  file(/^faults-barred$/, 'faults'),
  folder(/^workspaces$/, 'run workspaces', () => ANYTHING),
  folder(/^halts$/, 'kill switch', () => [
    file(/^[\w.-]+\.json(\.partial|\.damaged)?$/, 'kill switch'),
  ]),
  folder(/^skills$/, 'registry', () => [
    file(/^[^/@]+@[^/@]+\.json((\.\d+)?\.new)?$/, 'registry'),
    file(/^format-1\.names(\.partial)?$/, 'registry'),
    file(/^[\w-]+\.lineage(\.partial)?$/, 'registry'),
  ]),
  folder(/^nats$/, 'managed nats-server', () => [
    file(/^nats-server\.conf$/, 'managed nats-server', `${CONFIG_FIRST_LINE}\n`),
    file(/^users\.conf(\.new)?$/, 'managed nats-server'),
    file(/^node\.nk$/, 'managed nats-server'),
    file(/^nats-server\.pid$/, 'managed nats-server'),
    folder(/^jetstream$/, 'nats-server', () => JETSTREAM),
  ]),
  folder(/^receipts$/, 'receipts', () => [
    file(/^(checkpoint|seen-n-[a-z2-7]{16})(\.partial)?$/, 'receipts'),
    folder(/^tile$/, 'receipts', () => [folder(/^(entries|\d+)$/, 'receipts', () => TILES)]),
  ]),
  folder(/^logs$/, 'logs', () => [
    file(LOG_FILE, 'logs'),
    folder(/^spans$/, 'logs', () => [file(LOG_FILE, 'logs')]),
  ]),
  folder(/^reports$/, 'reports', () => [
    file(new RegExp(`^[a-z-]+-${REPORT_TIME}\\.(md|json)(\\.new)?$`), 'reports'),
  ]),
  folder(/^nodes$/, 'node group', () => [
    folder(/^[A-Za-z0-9_-]{1,64}$/, 'node group', () => DATA_DIRECTORY),
  ]),
];
