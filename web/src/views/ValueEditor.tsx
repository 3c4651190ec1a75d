// The form in which a value is edited as text.

import { useState } from 'preact/hooks';
import type { Attributes } from '../api/values';
import { utf8, type Bytes } from '../model/bytes';
import { indented, type EditableText } from '../model/value';
import { Act, Sign } from '../parts/basic';
import { useEditing } from '../parts/editing';

export type Draft = EditableText & { attributes: Attributes };

function jsonError(text: string): string {
  try {
    JSON.parse(text);
    return '';
  } catch (error) {
    return `Invalid JSON: ${(error as Error).message}`;
  }
}

export function ValueEditor({ draft, onSave, onEnd }: { draft: Draft; onSave: (bytes: Bytes, attributes: Attributes) => Promise<void>; onEnd: () => void }) {
  const storedType = new TextDecoder().decode(draft.attributes.type);
  const [text, setText] = useState(draft.text);
  const [type, setType] = useState(storedType);
  const cancel = useEditing(text !== draft.text || type !== storedType, onEnd);
  const isJson = /json/.test(type);
  const error = isJson ? jsonError(text) : '';
  const save = () => onSave(utf8(text.replaceAll('\n', draft.lineEnd)), { ...draft.attributes, ...(type !== storedType && { type: utf8(type) }) });
  return (
    <div class="editor">
      <textarea aria-label="Value" rows={14} spellcheck={false} value={text} onInput={(event) => setText(event.currentTarget.value)} />
      {error && (text || draft.text) && <p><Sign mood="warning">{error}</Sign></p>}
      <div class="tools">
        <label class="field"><span>Type</span><input value={type} onInput={(event) => setType(event.currentTarget.value)} /></label>
        <div class="buttons">
          <Act allowed kind="main" run={save}>Save</Act>
          {isJson && <button type="button" disabled={!!error} onClick={() => setText(indented(text))}>Indent</button>}
          <button type="button" onClick={cancel}>Cancel</button>
        </div>
      </div>
    </div>
  );
}
