// Protects what the user types into an editor.

import { useLayoutEffect } from 'preact/hooks';
import { mayDiscard, unsaved } from '../router';
import { editing } from '../state';

/** Keeps the page on its node, and has it ask before changes are lost. Returns the handler for Cancel. */
export function useEditing(changed: boolean, onCancel: () => void): () => void {
  useLayoutEffect(() => {
    editing.value = true;
    unsaved.value = changed;
    return () => void (editing.value = unsaved.value = false);
  }, [changed]);
  return () => {
    if (!mayDiscard()) return;
    unsaved.value = false; // or a handler that navigates would ask again
    onCancel();
  };
}
