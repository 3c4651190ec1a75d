// Asks for the name of a new key, and opens it for editing. A key that exists is only shown.

import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Sign } from '../../parts/basic';
import { go } from '../../router';
import { may, mayKey } from '../../session';
import { mayWrite } from '../../state';

function NewKey({ bucket, prefix, onEnd }: { bucket: string; prefix: string; onEnd: () => void }): JSX.Element {
  const [key, setKey] = useState(prefix);
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => input.current?.focus(), []);
  const allowed = mayKey('write', { bucket, key }) && mayKey('read', { bucket, key });
  const submit = (event: Event) => {
    event.preventDefault();
    go('data', { bucket, prefix, key, new: 'key' });
    onEnd();
  };
  return (
    <form class="tools" onSubmit={submit}>
      <label class="field"><span>Key name</span><input ref={input} value={key} autocomplete="off" spellcheck={false} onInput={(event) => setKey(event.currentTarget.value)} /></label>
      <div class="buttons">
        <button class="main" disabled={!key || !allowed}>Continue</button>
        <button type="button" onClick={onEnd}>Cancel</button>
      </div>
      {key && !allowed && <Sign mood="warning">Your roles do not allow editing this key.</Sign>}
    </form>
  );
}

/** The button for a toolbar, and the form that it opens. */
export function useNewKey(bucket: string, prefix: string): { button: ComponentChildren; form: ComponentChildren } {
  const [adding, setAdding] = useState(false);
  return {
    button: mayWrite.value && may('write', bucket) && <button type="button" class="last" onClick={() => setAdding(true)}>New key</button>,
    form: adding && <NewKey bucket={bucket} prefix={prefix} onEnd={() => setAdding(false)} />,
  };
}
