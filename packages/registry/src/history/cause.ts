/**
 * Who or what made a change, as stored with each revision: `user:alice`, `node:node-1`, `scheduler`. A controller also
 * records its trigger: `controller:replica-set@1042` is the change at revision 1042, `@timer` an expired timer,
 * `@timer-1042` a timer set at that revision, and `@node` an agent that connected or disconnected.
 */
export interface Cause {
  /** `user`, `controller`, `node`, `scheduler`, `server`…; empty if it was not recorded. */
  readonly kind: string;
  readonly name?: string;
  readonly trigger?: Trigger;
}

export type Trigger =
  | { readonly kind: 'change'; readonly revision: number }
  | { readonly kind: 'timer'; readonly since?: number }
  | { readonly kind: 'node' };

export function controllerCause(name: string, trigger: Trigger | undefined): string {
  if (trigger === undefined) return `controller:${name}`;
  return `controller:${name}@${triggerText(trigger)}`;
}

function triggerText(trigger: Trigger): string {
  switch (trigger.kind) {
    case 'change':
      return String(trigger.revision);
    case 'timer':
      return trigger.since === undefined ? 'timer' : `timer-${trigger.since}`;
    default:
      return trigger.kind;
  }
}

export function parseCause(text: string): Cause {
  const colon = text.indexOf(':');
  if (colon < 0) return { kind: text };
  const kind = text.slice(0, colon);
  const rest = text.slice(colon + 1);
  // Users may have any name.
  const [, name, trigger] = kind === 'controller' ? (/^(.*)@(\d+|timer(?:-\d+)?|node)$/.exec(rest) ?? []) : [];
  if (name === undefined || trigger === undefined) return { kind, name: rest };
  return { kind, name, trigger: triggerOf(trigger) };
}

function triggerOf(text: string): Trigger {
  if (text === 'timer' || text === 'node') return { kind: text };
  const [timer, since] = text.split('-');
  return since === undefined ? { kind: 'change', revision: Number(timer) } : { kind: 'timer', since: Number(since) };
}
