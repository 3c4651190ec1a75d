// The form that takes a token.

import { useEffect, useRef, useState } from 'preact/hooks';
import { problemOf, send } from '../api/client';
import { Sign } from '../parts/basic';
import { continueWith, identity, session, token } from '../session';

export function SignIn() {
  const [typed, setTyped] = useState('');
  const [problem, setProblem] = useState(token && 'Your token has expired or was revoked.');
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => input.current?.focus(), []);
  const signIn = async (given: string) => {
    if (!/^[!-~]+$/.test(given)) throw new Error('A token has only ASCII letters, digits and underscores.');
    const response = await send('/v1/auth/whoami', { headers: { Authorization: `Bearer ${given}` } });
    if (response.status === 401) throw new Error('This token is unknown, expired or revoked.');
    if (!response.ok) throw await problemOf(response);
    continueWith(given);
  };
  const submit = (event: Event) => {
    event.preventDefault();
    signIn(typed.trim()).catch((error: Error) => setProblem(error.message));
  };
  return (
    <form class="sign-in" onSubmit={submit}>
      <h1>Sign in</h1>
      <label>
        <span>Token</span>
        <input ref={input} type="password" required autocomplete="off" value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />
      </label>
      {problem && <p role="alert"><Sign mood="bad">{problem}</Sign></p>}
      {!window.isSecureContext && <p><Sign mood="warning">This connection is not encrypted, so others on the network can read the token.</Sign></p>}
      <div class="buttons">
        <button class="main">Sign in</button>
        {token ? <button type="button" onClick={() => continueWith('')}>Forget my token</button>
          : identity.value.mode === 'permissive' && <button type="button" onClick={() => (session.value = 'open')}>Cancel</button>}
      </div>
      <p class="quiet">An administrator creates tokens on the Access page or with <code>ouro token create USER</code>. This tab keeps the token until you close it or sign out.</p>
    </form>
  );
}
