// The start of a listed value. It is read when its row first becomes visible.

import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { readPreview } from '../../api/preview';
import type { KeyName } from '../../api/types';
import { useAsked } from '../../parts/asked';

/** A new `version` causes another read. */
export function Preview({ name, size, version }: { name: KeyName; size: number | undefined; version: string }): JSX.Element {
  const cell = useRef<HTMLElement>(null);
  const [seen, setSeen] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((entries) => entries.some((entry) => entry.isIntersecting) && setSeen(true));
    observer.observe(cell.current!);
    return () => observer.disconnect();
  }, []);
  const { data, problem } = useAsked(seen ? version : null, 0, () => readPreview(name, size));
  return <code ref={cell} class="preview" title={problem?.message ?? data ?? undefined}>{problem ? '(not readable)' : data}</code>;
}
