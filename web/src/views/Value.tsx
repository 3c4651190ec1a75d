// One key: its value, or its siblings side by side until somebody says which is right.

import { useEffect, useState } from 'preact/hooks';
import { curlWords, keyPath, keyWrites, type Problem } from '../api/client';
import type { KeyName } from '../api/types';
import { read, readExactly, remove, write, type Attributes, type Found, type Version } from '../api/values';
import { keyText, utf8, type Bytes } from '../model/bytes';
import { bytes, clock, version as versionText } from '../model/format';
import { writerOf } from '../model/regions';
import { operands } from '../model/shell';
import { differing, editableText, hex, indented, isText, lookOf, type Look } from '../model/value';
import { Act, Command, Panel, Refusal, Sign, Switch } from '../parts/basic';
import { href } from '../router';
import { may, mayKey } from '../session';
import { Counter } from './typed/Counter';
import { Document } from './typed/Document';
import { Members } from './typed/Members';
import { useRing } from './useRing';
import { ValueEditor, type Draft } from './ValueEditor';

const typedViews = new Map([['document', Document], ['counter', Counter], ['set', Members]]);

const textOf = ({ bytes: data, type }: Version, look = lookOf(type, data)) => {
  if (look === 'hex') return hex(data.subarray(0, 4096));
  const text = new TextDecoder().decode(data);
  return look === 'json' ? indented(text) : text;
};

const isEditable = (version: Version) => version.size === version.bytes.length && editableText(version.bytes) !== null;

/** An object URL of the whole value. A link to the node would not carry the token. */
async function fetchWhole(name: KeyName, type: string): Promise<string> {
  const { versions: [version] } = await read(name, Infinity);
  if (!version) throw new Error('the key no longer exists');
  return URL.createObjectURL(new Blob([version.bytes], { type }));
}

function Picture({ name, type }: { name: KeyName; type: string }) {
  const [address, setAddress] = useState('');
  useEffect(() => {
    let made = '';
    fetchWhole(name, type).then((url) => setAddress((made = url)), () => {});
    return () => URL.revokeObjectURL(made);
  }, []);
  return address ? <img src={address} alt={keyText(name)} /> : null;
}

function Download({ name }: { name: KeyName }) {
  const [problem, setProblem] = useState('');
  const save = (url: string) => {
    Object.assign(document.createElement('a'), { href: url, download: name.key ?? 'value' }).click();
    setTimeout(() => URL.revokeObjectURL(url), 60_000);
  };
  const press = () => fetchWhole(name, 'application/octet-stream').then(save, (error: Error) => setProblem(error.message));
  return <><button type="button" class="link" onClick={press}>Download</button> {problem && <Sign mood="bad">{problem}</Sign>}</>;
}

function Shown({ name, version }: { name: KeyName; version: Version }) {
  const best = lookOf(version.type, version.bytes);
  const [look, setLook] = useState<Look>(best);
  const looks: Look[] = [...(best === 'image' ? ['image' as const] : []), ...(isText(version.bytes) ? ['text' as const, 'json' as const] : []), 'hex'];
  return (
    <>
      <Switch label="Format" value={look} onChange={setLook} choices={looks.map((value) => ({ value, label: value === 'json' ? 'JSON' : value }))} />
      {look === 'image' ? <Picture name={name} type={version.type} /> : <pre tabIndex={0} role="group" aria-label="Value">{textOf(version, look)}</pre>}
      {version.size > version.bytes.length && <p class="quiet">Showing the first {bytes(version.bytes.length)}. <Download name={name} /></p>}
    </>
  );
}

type Choose = (version: Version) => Promise<void>;

function Siblings({ versions, writable, onKeep, onMerge }: { versions: Version[]; writable: boolean; onKeep: Choose; onMerge: Choose }) {
  const nodes = useRing()?.nodes ?? [];
  const texts = versions.map((version) => textOf(version));
  return (
    <>
      <p><Sign mood="warning">{versions.length} concurrent writes are stored as siblings. Keep one or merge them.</Sign></p>
      <div class="siblings">
        {versions.map((version, i) => (
          <article key={version.etag} aria-label={`Sibling ${i + 1}`}>
            <header><b>{clock(version.modified)}</b> <span title={`Version ${versionText(version.etag)}`}>via {writerOf(version.etag, nodes)}</span></header>
            <pre tabIndex={0} role="group" aria-label={`Value ${i + 1}`}>
              {differing(texts[i], texts.filter((_, other) => other !== i)).map(({ line, own }, row) => <span key={row} class={own ? 'own' : ''}>{line || ' '}</span>)}
            </pre>
            <div class="buttons">
              <Act allowed={writable} run={() => onKeep(version)}>Keep this value</Act>
              <Act allowed={writable && isEditable(version)} run={() => onMerge(version)}>Merge</Act>
            </div>
          </article>
        ))}
      </div>
    </>
  );
}

function summaryOf({ versions: [{ type, size, bytes: shown, modified, expires }], replicas }: Found): string {
  const parts = [type, size === Infinity ? `more than ${bytes(shown.length)}` : bytes(size)];
  if (modified) parts.push(`written ${new Date(modified).toLocaleString()}`);
  if (expires) parts.push(`expires ${new Date(expires).toLocaleString()}`);
  return `${parts.join(', ')}${replicas && `; ${replicas} replicas responded`}.`;
}

function Commands({ name, context }: { name: KeyName; context: string }) {
  return (
    <>
      <h3>Equivalent commands</h3>
      <Command name="curl command" words={curlWords(keyPath('/v1/kv', name))} />
      {name.key !== undefined && <Command name="command" words={['ouro', 'get', ...operands(name.bucket, name.key)]} />}
      {context && <details><summary>Context</summary><p>Send this as <code>Ouro-Context</code> with a write to replace the values shown.</p><code>{context}</code></details>}
    </>
  );
}

const emptyDraft: Draft = { text: '', lineEnd: '\n', attributes: { type: utf8('application/json'), meta: [] } };

/** `creating`: the editor opens at once if the key does not exist. */
export function Value({ name, creating = false, readOnly = false }: { name: KeyName; creating?: boolean; readOnly?: boolean }) {
  const [found, setFound] = useState<Found | null>(null);
  const [problem, setProblem] = useState<Problem | null>(null);
  const [draft, setDraft] = useState<Draft | null>(null);
  const open = (create: boolean) => read(name).then((data) => { setFound(data); setProblem(null); setDraft(create && !data.versions.length ? emptyDraft : null); }, setProblem);
  const load = () => open(false);
  const written = () => {
    ++keyWrites.value;
    return load();
  };
  useEffect(() => void open(creating), [creating]);
  if (!found) return <Refusal problem={problem} what="values" />;

  const locate = name.key !== undefined && may('monitor') && <a href={href('ring', { key: `${name.bucket}/${name.key}` })}>Locate</a>;
  const Typed = typedViews.get(found.bucketType);
  if (Typed) return <Panel title={keyText(name)} aside={locate}><Typed name={name} /><Commands name={name} context="" /></Panel>;

  const { versions } = found;
  const [first] = versions;
  const writable = mayKey('write', name);
  const save = (body: Bytes, attributes: Attributes) => write(name, found, body, attributes).then(written);
  const keep = async ({ etag }: Version) => {
    const exact = await readExactly(name, etag);
    await save(exact.bytes, exact);
  };
  const edit = async (version?: Version) => {
    if (!version) return setDraft(emptyDraft);
    const exact = await readExactly(name, version.etag);
    setDraft({ ...editableText(exact.bytes)!, attributes: exact });
  };
  return (
    <Panel title={keyText(name)} aside={locate}>
      {problem && <Refusal problem={problem} what="values" />}
      {versions.length === 0 && <p>{draft ? `A new key in ${name.bucket}.` : `${name.bucket} has no such key.`}</p>}
      {versions.length === 1 && <p class="quiet">{summaryOf(found)}</p>}
      {draft ? (
        <ValueEditor draft={draft} onSave={save} onEnd={() => setDraft(null)} />
      ) : versions.length > 1 ? (
        <Siblings versions={versions} writable={writable} onKeep={keep} onMerge={edit} />
      ) : (
        <>
          {first && <Shown key={first.etag} name={name} version={first} />}
          <div class="buttons">
            {!readOnly && <Act allowed={writable && (!first || isEditable(first))} run={() => edit(first)}>{first ? 'Edit' : 'Create'}</Act>}
            {!readOnly && <Act allowed={!!first && mayKey('delete', name)} kind="danger" sure="Confirm delete" run={() => remove(name, found).then(written)}>Delete</Act>}
            <button type="button" onClick={load}>Refresh</button>
          </div>
        </>
      )}
      <Commands name={name} context={found.context} />
    </Panel>
  );
}
