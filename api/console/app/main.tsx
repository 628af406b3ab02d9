/** The entry point of the web console, a single-page client of the HTTP API. */

import { render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type SkeinClient, SkeinHttpError } from 'skein/client';
import { ActorPage } from './actor-page.tsx';
import { ActorListPage, ActorTypesPage } from './actors-page.tsx';
import { Alerts } from './alerts.tsx';
import { ApprovalsPage } from './approvals-page.tsx';
import { ChaosPage, ExperimentPage, Faults } from './chaos-page.tsx';
import { CustomerContext, useCustomer } from './customer.ts';
import { FailedTurns } from './failed-turns.tsx';
import { FailuresPage } from './failures-page.tsx';
import { HaltAll, Halts } from './halts.tsx';
import { askForCredentials, finishLogin, isByProvider } from './login.ts';
import { Login, TerminalLogin } from './login-page.tsx';
import { LogsPage } from './logs-page.tsx';
import { FOR_OPERATORS, Navigation, TITLES } from './navigation.tsx';
import { NodePage } from './node-page.tsx';
import { NodesPage } from './nodes-page.tsx';
import { OverviewPage } from './overview-page.tsx';
import { PlansPage } from './plans-page.tsx';
import { RunPage } from './run-page.tsx';
import { InTenantOfRun } from './run-tenant.tsx';
import { RunsPage } from './runs-page.tsx';
import { SchedulesPage } from './schedules-page.tsx';
import { clientOf, hasSession, setSessionKey, useQuery, useRoute } from './session.ts';
import { SkillsPage } from './skills-page.tsx';
import { TenantNotice, TenantSwitch } from './tenant-switch.tsx';
import { LAST_HOUR } from './time-range.ts';
import { TracePage } from './trace-page.tsx';
import { WholeTracePage } from './whole-trace.tsx';
import { WorkflowsPage } from './workflows-page.tsx';

function Page({
  client,
  route: [page = '', id, part, value = ''],
  role,
  tenant,
}: {
  client: SkeinClient;
  route: readonly string[];
  role: string | undefined;
  tenant: string | undefined;
}) {
  const mayAct = role !== 'reader';
  if (FOR_OPERATORS.includes(page) && !canOperate(role))
    return (
      role && <p class="card">This page requires the operator role. Your key has the role {role}</p>
    );
  switch (page) {
    case '':
    case 'overview':
      return (
        <OverviewPage
          client={client}
          isOperator={canOperate(role)}
          isAdmin={role === 'admin'}
          tenant={tenant}
        />
      );
    case 'workflows':
      return (
        <WorkflowsPage
          client={client}
          mayAct={mayAct}
          isOperator={canOperate(role)}
          isAdmin={role === 'admin'}
        />
      );
    case 'schedules':
      return <SchedulesPage client={client} mayAct={mayAct} />;
    case 'runs':
      if (id && part === 'trace') return <TracePage key={id} client={client} id={id} />;
      return id ? (
        <RunPage key={id} client={client} id={id} mayAct={mayAct} />
      ) : (
        <>
          {canOperate(role) && <Alerts client={client} tenant={tenant} />}
          <RunsPage client={client} mayAct={mayAct} isAdmin={role === 'admin'} />
        </>
      );
    case 'failures':
      return <FailuresPage client={client} isAdmin={role === 'admin'} />;
    case 'traces':
      return (
        <WholeTracePage
          key={id}
          client={client}
          id={id ?? ''}
          isOperator={canOperate(role)}
          isAdmin={role === 'admin'}
        />
      );
    case 'waiting':
      return <ApprovalsPage client={client} />;
    case 'plans':
      return <PlansPage client={client} mayAct={mayAct} />;
    case 'skills':
      return <SkillsPage client={client} mayAct={mayAct} />;
    case 'actors':
      if (id && part === 'key')
        return (
          <ActorPage
            key={`${id}/${value}`}
            client={client}
            kind={id}
            actorKey={value}
            mayAct={mayAct}
          />
        );
      return (
        <>
          <FailedTurns key={id} client={client} range={LAST_HOUR} kind={id || undefined} most={3} />
          {id ? (
            <ActorListPage key={`${id}/${value}`} client={client} kind={id} prefix={value} />
          ) : (
            <ActorTypesPage client={client} />
          )}
        </>
      );
    case 'nodes':
      return id ? (
        <NodePage key={id} client={client} name={id} />
      ) : (
        <NodesPage client={client} tenant={tenant} />
      );
    case 'logs':
      return <LogsPage client={client} />;
    case 'chaos':
      return id ? (
        <ExperimentPage key={id} client={client} id={id} />
      ) : (
        <ChaosPage client={client} />
      );
    default:
      return (
        <p class="card">
          Page not found. Go to <a href="#/runs">the list of runs</a> instead.
        </p>
      );
  }
}

function logOut(): void {
  askForCredentials();
  setSessionKey(null);
}

function Console({ client }: { client: SkeinClient }) {
  const route = useRoute();
  const [isOtherTenant, setIsOtherTenant] = useState(false);
  const caller = useQuery(
    () =>
      client.caller().catch((thrown: unknown) => {
        if (thrown instanceof SkeinHttpError && thrown.status === 401) return null;
        // A link may name a tenant that this credential cannot see.
        if (thrown instanceof SkeinHttpError && thrown.status < 404 && location.search) {
          if (hasSession() && isByProvider()) setIsOtherTenant(true);
          else location.replace(location.pathname + location.hash);
        }
        throw thrown;
      }),
    5_000,
    [],
  );
  if (isOtherTenant)
    return <Login why="Your session is for another tenant. Log in to open this one." />;
  if (caller.value === null)
    return (
      <Login
        why={
          hasSession()
            ? 'Your session has expired or was revoked.'
            : 'This API key is unknown, expired or revoked.'
        }
      />
    );
  const role = caller.value?.role;
  const isOperator = canOperate(role);
  const customer = useCustomer(client, caller.value);
  const [page, id] = [route[0] || 'overview', route[1]];
  const title = TITLES[page] ?? 'Skein';
  const main = useRef<HTMLElement>(null);
  const isFirst = useRef(true);
  useEffect(() => {
    document.title = `${id ? `${id}, ` : ''}${title} · Skein`;
    // Moves the focus to the new page, for screen reader and keyboard users.
    if (!isFirst.current) main.current?.focus({ preventScroll: true });
    isFirst.current = false;
  }, [route.join('/')]);
  return (
    <CustomerContext.Provider value={customer}>
      <button type="button" class="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <header class="top">
        <strong>Skein</strong>
        {caller.value && <Navigation client={client} page={page} isOperator={isOperator} />}
        <span class="who row">
          {isOperator && <HaltAll client={client} />}
          {caller.value?.role === 'admin' && (
            <TenantSwitch client={client} tenant={caller.value.tenant} />
          )}
          {caller.value && role !== 'admin' && (
            <span
              class="name"
              title={`${caller.value.name}, ${caller.value.role} of ${caller.value.tenant}`}
            >
              {caller.value.name}, {caller.value.role} of {caller.value.tenant}
            </span>
          )}
          <button type="button" onClick={logOut} title={caller.value?.name}>
            Log out
          </button>
        </span>
      </header>
      <main ref={main} tabIndex={-1}>
        {caller.value && <TenantNotice client={client} tenant={caller.value.tenant} />}
        <Halts client={client} mayAct={isOperator} />
        {isOperator && <Faults client={client} />}
        {page === 'runs' && id && caller.value?.role === 'admin' ? (
          <InTenantOfRun key={id} client={client} id={id} tenant={caller.value.tenant}>
            <Page client={client} route={route} role={role} tenant={caller.value?.tenant} />
          </InTenantOfRun>
        ) : (
          <Page client={client} route={route} role={role} tenant={caller.value?.tenant} />
        )}
      </main>
    </CustomerContext.Provider>
  );
}

async function firstPage() {
  const { problem, forTerminal } = await finishLogin();
  if (forTerminal !== undefined) return <TerminalLogin response={forTerminal} />;
  const client = problem === undefined && (await clientOf());
  return client ? <Console client={client} /> : <Login why={problem} />;
}

const root = document.querySelector('#console');
if (root) render(await firstPage(), root);

function canOperate(role: string | undefined): boolean {
  return role === 'operator' || role === 'admin';
}
