// A document as JSON. An edit is sent as a merge patch, so that concurrent changes to other fields survive.

import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { readRendered, typedPath, type Write } from '../../api/typed';
import type { KeyName } from '../../api/types';
import { mergePatch, parseDocument } from '../../model/document';
import { indented } from '../../model/value';
import { useAsked } from '../../parts/asked';
import { Refusal, Sign } from '../../parts/basic';
import { useEditing } from '../../parts/editing';
import { expiryText, KeyButtons, mayChange, useActions, type Actions } from './actions';

/** The write that turns `stored` (null: no document) into `text`, or the reason why there is none. */
function writeFor(stored: string | null, text: string): Write | Error {
  try {
    if (stored !== null) return { method: 'PATCH', body: mergePatch(stored, text) };
    parseDocument(text);
    return { method: 'PUT', body: text };
  } catch (error) {
    return error as Error;
  }
}

function Editor({ stored, actions, onEnd }: { stored: string | null; actions: Actions; onEnd: () => void }) {
  const original = useMemo(() => indented(stored ?? '{}'), [stored]);
  const [text, setText] = useState(original);
  const area = useRef<HTMLTextAreaElement>(null);
  useEffect(() => area.current?.focus(), []);
  const cancel = useEditing(text !== original, onEnd);
  const write = useMemo(() => writeFor(stored, text), [stored, text]);
  const invalid = write instanceof Error;
  const save = async () => {
    if (invalid) throw write;
    const unchanged = write.method === 'PATCH' && write.body === '{}';
    if (!unchanged) await actions.write(write);
    onEnd();
    return unchanged ? 'Nothing was changed.' : 'Saved.';
  };
  return (
    <div class="editor">
      <textarea ref={area} aria-label="Document" aria-describedby="document-note" aria-invalid={invalid} rows={14} spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} />
      <p id="document-note">
        {invalid ? <Sign mood="warning">{write.message}</Sign> : stored === null ? 'Saving stores the whole document.' : 'Saving sends only the changed fields. An array is replaced whole.'}
      </p>
      {!invalid && stored !== null && <pre class="patch" tabIndex={0} role="group" aria-label="Merge patch">{write.body}</pre>}
      <div class="buttons">
        <button type="button" class="main" onClick={() => actions.run(save)}>Save</button>
        <button type="button" onClick={cancel}>Cancel</button>
      </div>
    </div>
  );
}

export function Document({ name }: { name: KeyName }) {
  const { data, problem, again } = useAsked(typedPath(name), 0, readRendered);
  const actions = useActions(name, 'document');
  // The patch is relative to the text that the editor opened with, even if a later read has arrived.
  const [draft, setDraft] = useState<{ stored: string | null } | null>(null);
  const editButton = useRef<HTMLButtonElement>(null);
  const edited = useRef(false);
  useEffect(() => {
    if (!draft && edited.current) editButton.current?.focus();
    edited.current = draft !== null;
  }, [draft]);
  const end = () => {
    setDraft(null);
    again();
  };
  const stored = data?.text ?? null;
  return (
    <>
      {(problem || !data) && <Refusal problem={problem} what="documents" />}
      {data && <p class="quiet">{stored === null ? `${name.bucket} has no such key.` : `A document.${expiryText(data.expires)}`}</p>}
      {draft ? <Editor stored={draft.stored} actions={actions} onEnd={end} /> : (
        <>
          {stored !== null && <pre tabIndex={0} role="group" aria-label="Value">{indented(stored)}</pre>}
          <KeyButtons actions={actions} exists={stored !== null} refresh={again}>
            {data && mayChange('write', name) && <button ref={editButton} type="button" onClick={() => setDraft({ stored })}>{stored === null ? 'Create' : 'Edit'}</button>}
          </KeyButtons>
        </>
      )}
      {actions.outcome}
    </>
  );
}
