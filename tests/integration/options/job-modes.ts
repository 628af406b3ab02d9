/**
 * The modes of the commands that start a node, a group or a long job, or that change a cluster for good.
 * Words in capitals stand for files and addresses. NODE is the directory of a running member of a cluster.
 * Without `--data`, a command gets a directory on which a single node has once run.
 */
export const JOB_MODES: readonly string[] = `
create shop
dev SKILL --yes
dev SKILL --yes --data NODE
dev ACTOR --yes
skills test SKILL
skills import DEAF_HTTP crm
skills import DEAF_HTTP crm --secret token
skills evolve greeter SKILL --yes --data NODE
skills evolve greeter --model small --yes --data NODE
up
up --http-port 0 --metrics-port 0
up --cluster shop
up --nats DEAF_NATS
up --nodes 2
up --nodes 2 --http-port 0 --metrics-port 0 --nats DEAF_NATS
up --file GROUPS
node
node --http-port 0 --metrics-port 0 --nats DEAF_NATS
invite rack-2 --data NODE
members remove gone --data NODE
members rotate-key --data NODE
join-secret --data NODE
join-secret --nats NATS --cluster shop
join-secret rotate SECRET_FILE --data NODE
backup copy
backup copy --data NODE
backup copy --data MANAGED
backup copy --with-blobs --store blobs
accept-loss --yes --data NODE
secrets set token --data NODE
secrets remove token --data NODE
serve
serve --tls-cert PEM --tls-key PEM
login --url DEAF_HTTP
keys create ci
keys create ci --tools charge
chaos run slow-disks --seed 1 --yes --data NODE
chaos run disk-full --seed 1 --yes --data NODE
sim shrink 1
sim shrink 1 --profile slow-disks
doctor
doctor --data NODE
drill dead-node
drill --all
demo
demo --nodes 2
demo --network
accounts check LEDGER --data NODE
accounts check LEDGER --bills --data NODE
dispute dismiss any --data NODE
worker DEAF_HTTP --key-file API_KEY
peers init shop
self verify
self verify RELEASE
upgrade RELEASE
upgrade --rollback
`
  .trim()
  .split('\n');

/** Each value is valid, and is neither the default nor that of a mode. A key may name the command before the flag. */
export const JOB_VALUES: Readonly<Record<string, string>> = {
  '--alert-after': '7m',
  '--alert-backlog': '7m',
  '--audit': '7',
  '--cheat': '100',
  '--cluster-storage': '1GiB',
  '--concurrency': '61',
  '--control-lease': '7m',
  '--effects': 'EFFECTS',
  '--encryption-key-file': 'SECRET_FILE',
  '--examples': 'EXAMPLES',
  '--expect': '7',
  '--export-spans': 'all',
  '--faults': 'none',
  '--file': 'GROUPS',
  '--for': '9s',
  '--gateway': 'DEAF_NATS',
  '--grace': '7m',
  '--host': 'localhost',
  '--host-memory': '777MiB',
  '--http-host': 'localhost',
  '--http-port': '0',
  '--input': '{"name":"Grace"}',
  '--join-secret': 'SECRET',
  '--join-secret-file': 'SECRET_FILE',
  '--journal-size': '1GiB',
  '--keep-actor-keys': '7d',
  '--keep-audit': '700d',
  '--keep-failed-runs': '7d',
  '--keep-members': '7d',
  '--keep-runs': '7d',
  '--label': 'team=none',
  '--legacy': 'sorted-keys',
  '--log': 'debug',
  '--master-key': 'SECRET',
  '--master-key-file': 'SECRET_FILE',
  '--metrics-host': 'localhost',
  '--metrics-port': '0',
  '--nats': 'DEAF_NATS',
  '--nats-sync': 'periodic',
  '--nodes': '4',
  '--oracle': 'hello',
  '--policy': 'POLICY',
  '--port': '0',
  '--profile': 'paused-nodes',
  '--public-url': 'DEAF_HTTP',
  '--role': 'reader',
  '--sandbox-level': 'process',
  '--scenario': 'SCENARIO',
  '--share': 'all',
  '--stream-storage': 'blobs=1GiB',
  '--thread-heap': '1GiB',
  '--timeout': '7s',
  '--tls-cert': 'OTHER_PEM',
  '--tls-client-ca': 'OTHER_PEM',
  '--tls-key': 'OTHER_PEM',
  '--tools': 'TOOLS',
  '--unsupervised': '7s',
  '--with': 'delayMs=7',
};

const NO_SUPERVISOR = { '--take-over': 'a supervisor that is running' };
const NOT_WRAPPED = {
  '--master-key-file': 'a directory that has a master key',
  '--master-key': 'a directory that has a master key',
};
const NO_WINNER = { '--dry-run': 'the result of the scoring' };

/** The flags whose effect needs a situation that a mode does not create, each with that situation. */
export const JOBS_NOT_SHOWN: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'skills evolve greeter SKILL --yes --data NODE': NO_WINNER,
  'skills evolve greeter --model small --yes --data NODE': NO_WINNER,
  'up --nodes 2': NO_SUPERVISOR,
  'up --nodes 2 --http-port 0 --metrics-port 0 --nats DEAF_NATS': NO_SUPERVISOR,
  'up --file GROUPS': NO_SUPERVISOR,
  'members remove gone --data NODE': NOT_WRAPPED,
  'members rotate-key --data NODE': NOT_WRAPPED,
  'join-secret --data NODE': NOT_WRAPPED,
  'join-secret --nats NATS --cluster shop': NOT_WRAPPED,
  'join-secret rotate SECRET_FILE --data NODE': NOT_WRAPPED,
  'demo --network': { '--once': 'the end of the demo' },
};
