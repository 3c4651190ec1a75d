// A list beside the details of its open entry. On a narrow screen the details replace the list.

import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

interface Props {
  /** Identifies the open entry; empty if there is none. */
  open: string;
  detail: ComponentChildren;
  /** The link that closes the entry. */
  back: { to: string; href: string };
  children: ComponentChildren;
}

export function Split({ open, detail, back, children }: Props): JSX.Element {
  const list = useRef<HTMLDivElement>(null);
  // The position in a hidden list must not carry over to the details.
  useEffect(() => {
    if (open && !list.current?.offsetParent) scrollTo(0, 0);
  }, [open]);
  return (
    <div class={open ? 'split open' : 'split'}>
      <div ref={list}>{children}</div>
      {open && <div key={open} class="entry"><a class="back" href={back.href}>Back to {back.to}</a>{detail}</div>}
    </div>
  );
}
