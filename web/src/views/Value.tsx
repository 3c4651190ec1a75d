// One key: its value, or its siblings side by side until somebody says which is right.

import { useEffect, useState } from 'preact/hooks';
import { keyPath, type Problem } from '../api/client';
import { read, write, type Found, type Version } from '../api/values';
import { bytes, clock, version as versionText } from '../model/format';
import { differing, hex, indented, isText, lookOf, quoted, type Look } from '../model/value';
import { Act, Command, Panel, Refusal, Sign, Switch } from '../parts/basic';
import { href } from '../router';
import { editing, mayWrite } from '../state';

const textOf = ({ bytes: data, type }: Version, look = lookOf(type, data)) => {
  if (look === 'hex') return hex(data.subarray(0, 4096));
  const text = new TextDecoder().decode(data);
  return look === 'json' ? indented(text) : text;
};

function Picture({ bucket, name, type }: { bucket: string; name: string; type: string }) {
  const [address, setAddress] = useState('');
  useEffect(() => {
    let made = '';
    read(bucket, name, 8 << 20).then(({ versions }) => {
      made = URL.createObjectURL(new Blob([versions[0].bytes], { type }));
      setAddress(made);
    }, () => {});
    return () => URL.revokeObjectURL(made);
  }, []);
  return address ? <img src={address} alt={name} /> : null;
}

function Shown({ bucket, name, version }: { bucket: string; name: string; version: Version }) {
  const best = lookOf(version.type, version.bytes);
  const [look, setLook] = useState<Look>(best);
  const looks: Look[] = [...(best === 'image' ? ['image' as const] : []), ...(isText(version.bytes) ? ['text' as const, 'json' as const] : []), 'hex'];
  return (
    <>
      <Switch label="Format" value={look} onChange={setLook} choices={looks.map((value) => ({ value, label: value === 'json' ? 'JSON' : value }))} />
      {look === 'image' ? <Picture bucket={bucket} name={name} type={version.type} /> : <pre tabIndex={0} role="group" aria-label="Value">{textOf(version, look)}</pre>}
      {version.size > version.bytes.length && <p class="quiet">Showing the first {bytes(version.bytes.length)} of {bytes(version.size)}. <a href={`..${keyPath('/v1/kv', bucket, name)}`} download={name}>Download</a></p>}
    </>
  );
}

function Siblings({ versions, onKeep, onMerge }: { versions: Version[]; onKeep: (version: Version) => Promise<void>; onMerge: (text: string) => void }) {
  const texts = versions.map((version) => textOf(version));
  return (
    <>
      <p><Sign mood="warning">{versions.length} concurrent writes are stored as siblings. Keep one or merge them.</Sign></p>
      <div class="siblings">
        {versions.map((version, i) => (
          <article key={version.etag} aria-label={`Sibling ${i + 1}`}>
            <header><b>{clock(version.modified)}</b> <code>{versionText(version.etag)}</code></header>
            <pre tabIndex={0} role="group" aria-label={`Value ${i + 1}`}>
              {differing(texts[i], texts.filter((_, other) => other !== i)).map(({ line, own }, row) => <span key={row} class={own ? 'own' : ''}>{line || ' '}</span>)}
            </pre>
            <div class="buttons"><Act run={() => onKeep(version)}>Keep this value</Act>{mayWrite.value && <button type="button" onClick={() => onMerge(texts[i])}>Merge</button>}</div>
          </article>
        ))}
      </div>
    </>
  );
}

function Editor({ text, type, onSave, onEnd }: { text: string; type: string; onSave: (text: string, type: string) => Promise<void>; onEnd: () => void }) {
  const [now, setNow] = useState(text);
  const [kind, setKind] = useState(type);
  useEffect(() => {
    editing.value = true;
    return () => void (editing.value = false);
  }, []);
  let trouble = '';
  if (/json/.test(kind)) {
    try {
      JSON.parse(now);
    } catch (error) {
      trouble = `Invalid JSON: ${(error as Error).message}`;
    }
  }
  return (
    <div class="editor">
      <textarea aria-label="Value" rows={14} spellcheck={false} value={now} onInput={(event) => setNow(event.currentTarget.value)} />
      {trouble && <p><Sign mood="warning">{trouble}</Sign></p>}
      <div class="tools">
        <label class="field"><span>Type</span><input value={kind} onInput={(event) => setKind(event.currentTarget.value)} /></label>
        <div class="buttons"><Act kind="main" run={() => onSave(now, kind)}>Save</Act><button type="button" onClick={onEnd}>Cancel</button></div>
      </div>
    </div>
  );
}

export function Value({ bucket, name }: { bucket: string; name: string }) {
  const [found, setFound] = useState<Found | null>(null);
  const [problem, setProblem] = useState<Problem | null>(null);
  const [draft, setDraft] = useState<string | null>(null);
  const load = () => read(bucket, name).then((data) => { setFound(data); setProblem(null); setDraft(null); }, setProblem);
  useEffect(() => void load(), []);
  if (!found) return <Refusal problem={problem} what="values" />;

  const { versions, context } = found;
  const [first] = versions;
  const whole = !first || (first.size === first.bytes.length && isText(first.bytes));
  const save = async (body: BodyInit | null, type = '') => { await write(bucket, name, body, type, context); await load(); };
  const address = new URL(`..${keyPath('/v1/kv', bucket, name)}`, location.href.replace(/[?#].*/, '')).href;
  return (
    <Panel title={name} aside={<a href={href('ring', { key: `${bucket}/${name}` })}>Locate</a>}>
      {versions.length === 0 && <p>{bucket} has no such key.</p>}
      {versions.length === 1 && <p class="quiet">{first.type}, {bytes(first.size)}, written {new Date(first.modified).toLocaleString()}; {found.replicas} replicas responded.</p>}
      {draft !== null ? (
        <Editor text={draft} type={first?.type ?? 'application/json'} onSave={save} onEnd={() => setDraft(null)} />
      ) : versions.length > 1 ? (
        <Siblings versions={versions} onKeep={(version) => save(version.bytes, version.type)} onMerge={setDraft} />
      ) : (
        <>
          {first && <Shown key={first.etag} bucket={bucket} name={name} version={first} />}
          <div class="buttons">
            {mayWrite.value && whole && <button type="button" onClick={() => setDraft(first ? textOf(first) : '')}>{first ? 'Edit' : 'Create'}</button>}
            {first && <Act kind="danger" sure="Confirm delete" run={() => save(null)}>Delete</Act>}
            <button type="button" onClick={load}>Refresh</button>
          </div>
        </>
      )}
      <h3>Equivalent commands</h3>
      <Command name="curl command" text={`curl ${quoted(address)}`} />
      <Command name="command" text={`ouro get ${quoted(bucket)} ${quoted(name)}`} />
      {context && <details><summary>Context</summary><p>Send this as <code>Ouro-Context</code> with a write to replace the values shown.</p><code>{context}</code></details>}
    </Panel>
  );
}
