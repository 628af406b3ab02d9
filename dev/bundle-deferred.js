/**
 * Makes the bundle load some of the sources when one of their exports is first used. The sources
 * import them as usual, through each folder's index, so they would otherwise be in every node, thread
 * and command. A listed file must have no side effects, and other files must not use its exports while
 * they load. `tests/e2e/loaded-code.test.ts` checks what a standalone node loads.
 */
import fs from 'node:fs';
import { dirname, join, relative } from 'node:path';

/**
 * Each group is loaded as a whole, with everything that it imports, so a group stays within one layer.
 * A pattern that starts with `!` excludes files.
 */
const GROUPS = {
  'cluster-transport': [
    'transport/{direct,nats,sessions}/*.ts',
    '!transport/sessions/peer-sessions-options.ts',
  ],
  'cluster-store': [
    'store/{budget,jetstream,log,loss,node-log,objects}/*.ts',
    'store/state/{jetstream-*,replaced-values,sealed-values,state-bucket}.ts',
    'store/kv/{shared-key-value,recent-writers}.ts',
  ],
  'cluster-members': [
    'cluster/{data-key,join,membership,partitions}/*.ts',
    'cluster/member-lists.ts',
    'cluster/placement/candidates.ts',
    // A standalone node reads cluster.json.
    '!cluster/join/cluster-file.ts',
    '!cluster/partitions/partition-keys.ts',
    'cluster/virtual-actors/placement/{actor-lease,cluster-*,load-partition,standby,type-partitions}.ts',
    'cluster/virtual-actors/storage/{log-reader,replicated-storage,write-segment}.ts',
  ],
  'cluster-runs': ['runs/cluster/*.ts'],
  'cluster-runtime': [
    'runtime/cluster/*.ts',
    '!runtime/cluster/{node-names,node-virtual,open-node-log,witness-actor}.ts',
  ],
  'failure-catalog': ['contracts/failures/{*-failures,catalog,diagnosis,likeness,mast,triage}.ts'],
  'store-backup': ['store/backup/*.ts', '!store/backup/last-backup.ts'],
  'store-rotation': ['store/rotation/*.ts'],
  operations: [
    'ops/{backup,doctor,groups,members,nuke,validate}/*.ts',
    // An entry point reads its exports when it loads, and `skein` exports `equalNodes`.
    '!ops/groups/group-options.ts',
  ],
};

/**
 * Returns the group of each deferred file, by its path from the root.
 * @param {string} root
 * @returns {Map<string, string>}
 */
export function deferredFiles(root) {
  const entries = Object.entries(GROUPS).flatMap(([group, patterns]) => {
    const exclude = patterns.flatMap((each) => (each.startsWith('!') ? each.slice(1) : []));
    const included = patterns.filter((each) => !each.startsWith('!'));
    const files = fs.globSync(included, { cwd: root, exclude }).sort();
    return files.map((file) => /** @type {const} */ ([file, group]));
  });
  return new Map(entries);
}

/** The entry point of each group. */
export const DEFERRED_ENTRIES = Object.keys(GROUPS).map((group) => ({
  in: `deferred:${group}`,
  out: `chunks/${group}`,
}));

/**
 * Redirects the imports of deferred files from outside their group.
 * @param {string} root
 * @returns {import('esbuild').Plugin}
 */
export const deferredSources = (root) => ({
  name: 'deferred-sources',
  setup: ({ onLoad, onResolve }) => {
    const groups = deferredFiles(root);
    onResolve({ filter: /^deferred:/ }, ({ path }) => ({
      path: path.slice('deferred:'.length),
      namespace: 'deferred-group',
    }));
    onLoad({ filter: /./, namespace: 'deferred-group' }, ({ path }) => ({
      contents: [...groups]
        .flatMap(([file, group]) =>
          group === path ? `export * as '${file}' from './${file}';` : [],
        )
        .join('\n'),
      resolveDir: root,
    }));
    onResolve({ filter: /^\..*\.ts$/ }, ({ kind, path, importer, namespace }) => {
      if (kind !== 'import-statement' || namespace !== 'file') return undefined;
      const from = relative(root, importer);
      const file = join(dirname(from), path);
      if (!groups.has(file) || groups.get(file) === groups.get(from)) return undefined;
      // Each importer gets its own copy, because a shared one would become a chunk of its own.
      return { path: `${file}?${from}?`, namespace: 'deferred', pluginData: file };
    });
    onLoad({ filter: /./, namespace: 'deferred' }, ({ pluginData: file }) => ({
      contents: `module.exports = require('lazy-namespace').lazyNamespace(() => $require($fileUrl('chunks/'))('./${groups.get(file)}.js')['${file}']);`,
    }));
  },
});
