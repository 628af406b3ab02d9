/** Lets an admin look at another tenant. The tenant is part of the URL, so links and new tabs keep it. */
import { useState } from 'preact/hooks';
import type { SkeinClient } from 'skein/client';
import { Problem } from './components.tsx';
import { useQuery } from './session.ts';

export function TenantSwitch({ client, tenant }: { client: SkeinClient; tenant: string }) {
  const [text, setText] = useState('');
  const { value: found = [] } = useQuery(() => client.tenants({ prefix: text, limit: 20 }), 0, [
    text,
  ]);
  const open = (name: string): void => {
    // A run or an actor of one tenant does not exist for another.
    const [page = ''] = /^#\/\w+/.exec(location.hash) ?? [];
    location.assign(`?tenant=${encodeURIComponent(name)}${page}`);
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    open(text);
  };
  return (
    <form onSubmit={submit}>
      <input
        class="tenant"
        aria-label="Switch tenant"
        title="Type the name of a tenant, and press Enter"
        placeholder={`Tenant: ${tenant}`}
        list="tenants"
        autocomplete="off"
        required
        pattern="[A-Za-z0-9][\w.\-]{0,63}"
        value={text}
        onInput={({ currentTarget: { value }, inputType }) =>
          // A choice from the list is not typed.
          !inputType || inputType === 'insertReplacementText' ? open(value) : setText(value)
        }
      />
      <datalist id="tenants">
        {found.map(({ name, state }) => (
          <option key={name} value={name} label={state === 'active' ? undefined : state} />
        ))}
      </datalist>
    </form>
  );
}

const NOTICES: Readonly<Record<string, string>> = {
  suspended: 'is suspended. Its runs wait, and it cannot start new ones.',
  deleting: 'is being deleted.',
  missing: 'does not exist.',
};

/** Explains on every page why a tenant does no work. */
export function TenantNotice({ client, tenant }: { client: SkeinClient; tenant: string }) {
  const { value, problem } = useQuery(() => client.tenant(), 10_000, []);
  const notice =
    NOTICES[problem?.startsWith('TENANT_NOT_FOUND') ? 'missing' : (value?.state ?? '')];
  return <Problem text={notice && `The tenant ${tenant} ${notice}`} />;
}
