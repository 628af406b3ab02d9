/**
 * The modes of the commands that are not in `job-modes.ts`, and a value for every flag. A line that starts with `!` would change the
 * node, which therefore does not get its requests. Words in capitals stand for IDs and files.
 */
import { targetOptions } from '../../../cli/observe/slo-flags.ts';

export const MODES = `
run hello --input {"name":"Ada"}
run hello --input {"name":"Ada"} --detach
run hello --each INPUTS
run --goal hello --input {"name":"Ada"}
run --goal hello --input {"name":"Ada"} --detach
runs
runs DONE
runs show DONE
runs show DONE --step call
runs follow DONE
! runs cancel WAITING
! runs pause WAITING
! runs resume WAITING
! runs signal WAITING go
! runs update WAITING note
runs query WAITING review
runs check WORKFLOW
! runs upgrade WAITING
! runs upgrade --workflow refund
! runs retry FAILED
! runs retry --since 1h
! runs cancel --workflow refund
! runs pause --workflow refund
! runs resume --workflow refund
! runs signal --workflow refund --name go
runs --count
runs jobs
plan hello
simulate PLAN --input {"name":"Ada"}
schedules
schedules --tenant default
! schedules run greeting
! schedules pause greeting
! schedules resume greeting
replay DONE
! fork FAILED
diff DONE FAILED
export DONE
examples list
examples copy
workflows ls
workflows tools
workflows deployments
! workflows deployments main --unpin
! workflows deployments main --ramp 000000000000 --share 5%
! workflows deployments main --withdraw 000000000000
workflows pack WORKFLOW
! workflows add WORKFLOW
! workflows deploy WORKFLOWS
skills init greeter
skills types SKILL
skills pack SKILL
skills keygen
skills sign PACKAGE --key SIGNER
! skills publish PACKAGE
! skills yank hello@1.0.0
! skills yank hello@1.0.0 --undo
skills inspect PACKAGE
skills ls
! skills add SKILL
! skills remove basket@1.0.0
skills contract hello
skills describe hello
skills promote hello@1.0.0 --dry-run
skills lineage hello
skills deployments
describe-skill hello
! actors add ACTOR
! actors ask room first say
actors ls
actors ls room
actors show room first
actors failing
! actors retry room first
! actors discard room first --reminder close
! actors pause room first
! actors resume room first
! actors set-state room first {}
status
status node-1
members
join-secret generate
! drain
! drain --undo
! redeploy
restore BACKUP --check
restore BACKUP --into restored
nuke --dry-run --data SKILL
! apply CONFIG --dry-run
! apply CONFIG --yes
config
config tenants
secrets
tenants
keys
keys sessions
keys certs tls
logs
trace DONE
trace DONE --explain
traces
! profile
! profile --heap
alerts
! alerts test
slo
slo rules
slo dashboard
policy check POLICY
policy show
policy explain DECISION
policy explain --skill hello --call kv.get --args "key"
audit
audit --report
approvals ls
approvals show APPROVAL
! approvals approve APPROVAL --key SIGNER --as ada
! approvals deny APPROVAL --key SIGNER --as ada --reason fraud
! halt --tenant acme
! halt --skill hello
! halt --release all
halt --list
chaos ls
chaos check slow-disks --seed 1
chaos check disk-full --seed 1
! chaos stop
chaos report
chaos report slow
sim --list
sim --seeds 1 --nodes 1 --for 2s
sim replay 1 --nodes 1 --for 2s
sim replay 1 --nodes 1 --for 2s --profile slow-disks
diagnose
validate
failures
failures --rules
explain RUN_NOT_FOUND
runbook
runbook dead-node
completion bash
memory
! memory helper
! memory helper kettle
! memory helper kettle --index
! memory helper --forget-all
receipt DONE
verify RECEIPT
accounts
accounts deposit treasury 500
accounts withdraw treasury 1
accounts transfer treasury tenant:acme 1
accounts export ledgers
dispute
report
workers
peers
`
  .trim()
  .split('\n');

/** A filter's value selects less than its absence does. A key may name the command before the flag. */
export const VALUES = {
  '--after': 'first',
  '--args': '"other"',
  '--as': 'grace',
  '--call': 'kv.set',
  '--cursor': '1_run-0000000000000000',
  '--deployment': 'shop@000000000000',
  '--each': 'INPUTS',
  '--ended-since': '2999-01-01',
  '--ended-until': '2001-01-01',
  '--error-code': 'NONE',
  '--faults': 'none',
  '--for': '9s',
  '--group-by': 'message',
  '--input': '{"name":"Grace","title":"Dr"}',
  '--label': 'team=none',
  '--latency-threshold': '250ms',
  '--legacy': 'sorted-keys',
  '--level': 'error',
  '--limit': '1',
  '--mode': 'keyword',
  '--message': 'channel/1',
  '--min-duration': '1h',
  '--model-latency-threshold': '5s',
  '--nats': 'DEAF_NATS',
  '--only': 'none',
  '--output': '1',
  '--reminder': 'expire',
  '--replicas': '3',
  '--sandbox-level': 'process',
  '--scenario': 'SCENARIO',
  '--seed': '2',
  '--seeds': '2',
  '--share': 'all',
  'workflows deployments --share': '10%',
  'skills deployments --share': '10%',
  '--signal-value': '1',
  '--since': '2999-01-01',
  '--start-within': '1ms',
  '--state': 'paused',
  '--threads': '2',
  '--timeout': '7s',
  '--tokens': '1',
  '--until': '2001-01-01',
  '--value': '1',
  '--wait': '7s',
};

const ACCEPTED_JOB = { '--detach': 'a job that the node accepts, as in bulk-actions.test.ts' };
const WORDINGS = {
  '--group-by': 'two wordings of a failure, as in explained-failures.full.test.ts',
};

/** The flags whose effect needs a situation that a mode does not create, each with that situation. */
export const NOT_SHOWN: Record<string, Record<string, string>> = {
  'run hello --each INPUTS': { '--detach': 'none: --each implies it' },
  '! runs upgrade --workflow refund': ACCEPTED_JOB,
  '! runs retry --since 1h': ACCEPTED_JOB,
  '! runs cancel --workflow refund': ACCEPTED_JOB,
  '! runs pause --workflow refund': ACCEPTED_JOB,
  '! runs resume --workflow refund': {
    ...ACCEPTED_JOB,
    '--state': 'none: only paused runs resume',
  },
  '! runs signal --workflow refund --name go': ACCEPTED_JOB,
  'plan hello': {
    '--tenant': 'a tenant with limits or memories',
    '--effects': 'a model as the planner',
    '--secrets': 'a model as the planner',
  },
  'simulate PLAN --input {"name":"Ada"}': {
    '--tenant': 'a tenant with limits or earlier runs of the plan',
  },
  'keys certs tls': { '--name': 'reading the certificate, as in certificates.test.ts' },
  slo: Object.fromEntries(
    targetOptions().map(({ long }) => [
      long,
      'comparing numbers, as in operator-views.full.test.ts',
    ]),
  ),
  failures: WORDINGS,
  'failures --rules': WORDINGS,
  'slo dashboard': { '--json': 'none: the dashboard is JSON' },
  audit: { '--here': 'a second node' },
  'audit --report': { '--here': 'a second node' },
  'halt --list': { '--timeout': 'a node that hangs' },
  'sim --seeds 1 --nodes 1 --for 2s': {
    '--fail-fast': 'a seed that fails',
    '--threads': 'comparing the number of events, which the sweep masks',
  },
};
