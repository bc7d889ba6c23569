import { type ReactElement, useSyncExternalStore } from 'react';

interface Announced {
  readonly text: string;
  readonly link: { readonly text: string; readonly href: string };
}

let announced: (Announced & { readonly hash: string }) | undefined;
const listeners = new Set<() => void>();

/** Reports the result of an action whose control is gone. It stays until the user leaves the present address. */
export function announce(message: Announced): void {
  announced = { ...message, hash: location.hash };
  for (const listener of listeners) listener();
}

function subscribe(listener: () => void): () => void {
  const forget = (): void => {
    if (announced?.hash !== location.hash) announced = undefined;
    listener();
  };
  listeners.add(listener);
  addEventListener('hashchange', forget);
  return () => {
    announced = undefined;
    listeners.delete(listener);
    removeEventListener('hashchange', forget);
  };
}

export function Announcement(): ReactElement | null {
  const shown = useSyncExternalStore(subscribe, () => announced);
  if (shown === undefined) return null;
  return (
    <p className="announcement" role="status">
      {shown.text} <a href={shown.link.href}>{shown.link.text}</a>
    </p>
  );
}
