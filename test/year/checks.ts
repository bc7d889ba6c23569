// The three checks that follow every event. Each returns its violations. Times count from the start of the load.

import { isDeepStrictEqual } from 'node:util';
import { type Acknowledgement, overlaps, type Period } from '../load/requests.ts';
import type { Order } from '../long/shop/order-client.ts';

export interface SiteObservation {
  readonly answers: boolean;
  /** The bodies of the notifications that have arrived during the event. */
  readonly notifications: readonly string[];
  /** Matches a problem that names the cause. Undefined if the event gives no reason for an outage. */
  readonly cause: RegExp | undefined;
}

/** The site answers, or a notification has named the cause. */
export function checkSite({ answers, notifications, cause }: SiteObservation): readonly string[] {
  if (answers) return [];
  if (cause === undefined) return ['the site does not answer, although nothing prevents it from running'];
  return problemIn(notifications, cause) === undefined
    ? [`the site does not answer, and no notification matches ${cause}`]
    : [];
}

/** The first problem that matches, with its remedy. The end of a problem does not count. */
export function problemIn(notifications: readonly string[], cause: RegExp): string | undefined {
  return notifications
    .flatMap((body) => body.match(/^(?:Critical|Warning) .*\n.*/gm) ?? [])
    .find((problem) => cause.test(problem));
}

export interface OrderObservation {
  readonly acknowledged: readonly Acknowledgement[];
  /** Read after the acknowledgements. Undefined if the site cannot list its orders. */
  readonly stored: readonly Order[] | undefined;
  /** For each restore: from the time that it announced before its confirmation, until its end. */
  readonly setAside: readonly Period[];
}

/** Every acknowledged order exists, or a command said beforehand that it would be set aside. */
export function checkOrders(observation: OrderObservation): readonly string[] {
  const { setAside, stored } = observation;
  if (stored === undefined) return ['the orders cannot be read'];
  const lost = missingOrders(observation).filter((order) => !setAside.some((period) => overlaps(order, period)));
  return lost.length === 0 ? [] : [`${lost.length} acknowledged orders are lost, beginning with number ${lost[0]?.id}`];
}

export function missingOrders({ acknowledged, stored }: OrderObservation): readonly Acknowledgement[] {
  const ids = new Map(stored);
  return acknowledged.filter(({ key, id }) => ids.get(key) !== id);
}

export type Facts = Readonly<Record<string, unknown>>;

export interface Outcome {
  readonly command: string;
  readonly code: number;
  /** What the success of the command means. */
  readonly promised: Facts;
  readonly observed: Facts;
}

/** A command that exited with 0 has achieved what it printed. */
export function checkCommands(outcomes: readonly Outcome[]): readonly string[] {
  const text = (value: unknown): string => JSON.stringify(value) ?? 'absent';
  return outcomes.flatMap(({ command, code, promised, observed }) => {
    const differences = Object.entries(promised)
      .filter(([name, value]) => !isDeepStrictEqual(observed[name], value))
      .map(([name, value]) => `${name} is ${text(observed[name])} instead of ${text(value)}`);
    return code === 0 && differences.length > 0 ? `${command} exited with 0, but ${differences.join(', ')}` : [];
  });
}
