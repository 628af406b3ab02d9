/**
 * Capability implementations for fuzzers: real stores and path jails, and a fake network with
 * random responses, all failing occasionally. Any access without a grant is recorded as a sandbox
 * breach.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type CapabilityGrants,
  failure,
  success,
  type TenantId,
} from '../../../contracts/index.ts';
import { realClock, realRandom } from '../../../host/index.ts';
import { Workspaces } from '../../../sandbox/files/workspaces.ts';
import { type HostEffects, keyValueSpace, type LogLine } from '../../../sandbox/index.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import type { Draw } from './draw.ts';

/** An operator's secret, which a skill may only obtain from `secret.get`. */
export const SECRET = 'sekrit-0123456789';

export interface FuzzEnvironment {
  readonly effects: HostEffects;
  readonly lines: readonly LogLine[];
  /**
   * Forbidden accesses. They are recorded because the call handler would treat a throw as an
   * internal error.
   */
  readonly breaches: readonly string[];
  /** Returns the number of injected internal errors. That many calls may fail with INTERNAL. */
  readonly defects: () => number;
  /** Returns the number of calls waiting for the disk. */
  readonly pending: () => number;
  readonly end: () => Promise<void>;
}

export interface FuzzEffects {
  readonly environmentOf: (draw: Draw, grants: CapabilityGrants, owner: Owner) => FuzzEnvironment;
  readonly close: () => Promise<void>;
}

interface Owner {
  readonly tenant: TenantId;
  readonly skill: string;
  readonly run: string;
}

const PUBLIC = '93.184.216.34';
const ADDRESSES = [PUBLIC, '127.0.0.1', '169.254.169.254', '::1', '::ffff:10.0.0.1', ''];

export function fuzzEffects(): FuzzEffects {
  const folder = mkdtempSync(join(tmpdir(), 'skein-fuzz-'));
  const workspaces = new Workspaces({
    folder,
    quota: { bytes: 1_000_000, files: 20 },
    ports: { clock: realClock, random: realRandom },
  });
  const createEnvironment: FuzzEffects['environmentOf'] = (
    draw,
    grants,
    { tenant, skill, run },
  ) => {
    const breaches: string[] = [];
    let defects = 0;
    const claim = (holds: boolean, description: string): void => {
      if (!holds) breaches.push(description);
    };
    const granted = (capability: keyof CapabilityGrants): void =>
      claim(Boolean(grants[capability]), `${capability} was reached without a grant`);
    const reached = (capability: keyof CapabilityGrants, list: string, name: string): void => {
      granted(capability);
      const names = Object(grants[capability])[list] as readonly string[] | undefined;
      claim(names?.includes(name) === true, `${capability} ${name} was reached without a grant`);
    };
    const mayFail = (): void => {
      if (!draw.chance(0.02)) return;
      defects++;
      throw new Error('an injected internal error');
    };
    const store = memoryKeyValue(realClock);
    const own = (space: string): void => {
      granted('kv');
      claim(space === keyValueSpace(tenant, skill), `the key-value space ${space} was reached`);
      mayFail();
    };
    const lines: LogLine[] = [];
    let usedFiles = false;
    let pending = 0;
    // The node reads the clock to sign each HTTP request, and to interpret a date in each response's Retry-After.
    let clockReads = 0;
    const effects: HostEffects = {
      http: {
        resolve: async () => {
          granted('http');
          clockReads++;
          mayFail();
          return Array.from({ length: draw.below(3) }, () =>
            draw.chance(0.7) ? PUBLIC : draw.pick(ADDRESSES),
          );
        },
        send: async ({ address, hostname, method, headers }) => {
          const { hosts, methods } = grants.http ?? { hosts: [], methods: [] };
          claim(hosts.includes(hostname), `a request to ${hostname}, which was not granted`);
          claim(methods.includes(method), `a request by ${method}, which was not granted`);
          claim(address === PUBLIC, `a request to the address ${address}`);
          for (const [name, value] of Object.entries(headers))
            claim(!/[\r\n\0]/.test(name + value), 'a header contains a line break');
          const bytes = draw.below(1_000);
          if (draw.chance(0.2)) return { kind: 'timeout', bytes };
          if (draw.chance(0.2)) return { kind: 'failed', reason: 'ECONNRESET', bytes };
          // The service echoes the request headers.
          const body = JSON.stringify(headers);
          const answer = {
            location: draw.pick(['/b', 'https://api.example.com/c', 'http://[', '']),
          };
          clockReads++;
          return { kind: 'answered', status: draw.below(600), headers: answer, body, bytes };
        },
      },
      kv: {
        get: async (space, key) => {
          own(space);
          return store.get(space, key);
        },
        put: async (space, key, value) => {
          own(space);
          return draw.chance(0.1)
            ? failure('SERVICE_FAILED', { service: 'kv', reason: 'the store is busy' })
            : store.put(space, key, value);
        },
        delete: async (space, key) => {
          own(space);
          return store.delete(space, key);
        },
        close: store.close,
      },
      fs: {
        serve: async (request) => {
          granted('fs');
          const writes = !['read', 'list', 'stat'].includes(request.op);
          claim(!writes || grants.fs === 'write', `${request.op} with a read-only grant`);
          usedFiles = true;
          pending++;
          return workspaces.serve({ tenant, run }, request).finally(() => {
            pending--;
          });
        },
      },
      secret: {
        find: (name) => {
          granted('secret');
          claim(grants.secret?.names.includes(name) === true, `the secret ${name} was reached`);
          return name === 'api'
            ? success({ value: SECRET, hosts: ['api.example.com'] })
            : failure('SECRET_UNAVAILABLE', { name, reason: 'the secret is not set' });
        },
        values: () => [SECRET],
      },
      actor: {
        ask: async ({ kind, tenant: by }) => {
          reached('actor', 'kinds', kind);
          claim(by === tenant, `an actor was asked as tenant ${by}`);
          return draw.chance(0.1)
            ? failure('ASK_TIMEOUT', { actor: kind, timeoutMs: 1 })
            : success(1);
        },
        tell: async ({ kind, tenant: by }) => {
          reached('actor', 'kinds', kind);
          claim(by === tenant, `an actor was told as tenant ${by}`);
          mayFail();
          return success(null);
        },
      },
      notify: {
        send: async ({ channel, tenant: by }) => {
          reached('notify', 'channels', channel);
          claim(by === tenant, `a notification was sent as tenant ${by}`);
          return success(null);
        },
      },
      llm: {
        price: async () => undefined,
        complete: async ({ model, tenant: by }) => {
          reached('llm', 'models', model);
          claim(by === tenant, `a model was called as tenant ${by}`);
          return success({ text: 'x' });
        },
        embed: async ({ model, tenant: by }) => {
          reached('llm', 'models', model);
          claim(by === tenant, `a model was called as tenant ${by}`);
          return success({ vectors: [] });
        },
      },
      memory: {
        serve: async ({ owner }) => {
          reached('memory', 'agents', owner.agent);
          claim(owner.tenant === tenant, `agent memory was accessed as tenant ${owner.tenant}`);
          mayFail();
          return success(null);
        },
      },
      random: {
        bytes: (count) => {
          granted('random');
          return realRandom.bytes(count);
        },
      },
      clock: {
        wallMs: () => {
          if (clockReads > 0) clockReads--;
          else granted('clock');
          return 1_700_000_000_000;
        },
      },
      log: (line) => {
        lines.push(line);
        if (draw.chance(0.02)) throw new Error('an injected logger error');
      },
    };
    const end = async (): Promise<void> => {
      if (usedFiles) await workspaces.end({ tenant, run });
    };
    return { effects, lines, breaches, defects: () => defects, pending: () => pending, end };
  };
  return {
    environmentOf: createEnvironment,
    close: async () => {
      await workspaces.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
