/** The pages that a person sees before the console. */
import { useState } from 'preact/hooks';
import { Problem } from './components.tsx';
import { findProvider, problemOf, startLogin } from './login.ts';
import { focused, setSessionKey, useQuery } from './session.ts';

export function Login({ why }: { why?: string | undefined }) {
  const [key, setKey] = useState('');
  const [problem, setProblem] = useState(why);
  const { value: issuer } = useQuery(findProvider, 0, []);
  const enter = (event: Event): void => {
    event.preventDefault();
    setSessionKey(key.trim());
  };
  const leave = (): void => void startLogin().catch((thrown) => setProblem(problemOf(thrown)));
  return (
    <main>
      <form class="card login" onSubmit={enter}>
        <h1>Skein</h1>
        {issuer && (
          <p>
            <button ref={focused} type="button" class="main" onClick={leave}>
              Log in with {new URL(issuer).host}
            </button>
          </p>
        )}
        <label for="key">
          {issuer ? (
            'Or use an API key.'
          ) : (
            <>
              API key. Create one with <code>skein keys create NAME</code> in a terminal.
            </>
          )}
        </label>
        <div class="row">
          <input
            ref={focused}
            id="key"
            type="password"
            autocomplete="off"
            value={key}
            onInput={(event) => setKey(event.currentTarget.value)}
          />
          <button type="submit" class={issuer ? undefined : 'main'}>
            Log in
          </button>
        </div>
        <Problem text={problem} />
      </form>
    </main>
  );
}

/** Shows the provider's response to a login that `skein login` has started on another machine. */
export function TerminalLogin({ response }: { response: string }) {
  return (
    <main>
      <div class="card login">
        <h1>Skein</h1>
        <label for="response">
          Paste this into the terminal in which you ran <code>skein login</code>. If you did not run
          it yourself, close this page: whoever gets this text can act as you.
        </label>
        <div class="row">
          <input
            ref={focused}
            id="response"
            readOnly
            value={response}
            onFocus={(event) => event.currentTarget.select()}
          />
        </div>
      </div>
    </main>
  );
}
