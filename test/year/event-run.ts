import { messageOf } from '@berth/world';
import { hasFailed } from '../load/requests.ts';
import type { Order } from '../long/shop/order-client.ts';
import { checkCommands, checkOrders, checkSite, missingOrders, type OrderObservation, problemIn } from './checks.ts';
import { expectedFacts, type Scene, siteAnswers, type YearEvent } from './scene.ts';
import { within } from './site.ts';

export interface EventResult {
  readonly violations: readonly string[];
  /** The acknowledged orders of the whole year that the database lacks. */
  readonly missingOrders: number;
  /** Otherwise later events would only repeat the violations. */
  readonly hasRecovered: boolean;
}

/** A problem is found within 30 s, must last a minute, and may wait another minute for others. */
const notificationMsMax = 200_000;
/** A user may still be waiting 10 s for an earlier request. */
const answerMsMax = 20_000;

/** Causes the event, lets the operator respond, and applies the checks. */
export async function runEvent(scene: Scene, event: YearEvent): Promise<EventResult> {
  const { load, operator, signal, site } = scene;
  const beganMs = load.nowMs();
  const [early, lasting]: [string[], string[]] = [[], []];
  try {
    let message = await event.cause(scene);
    const { problem, problemDelayMs = 0, respond, takesSiteDown } = event;
    const limitMs = problemDelayMs + notificationMsMax;
    if (problem) message = await within(limitMs, signal, () => problemIn(scene.notifications(), problem));
    if (problem && message === undefined) early.push(`no notification matches ${problem}`);
    if (respond && !takesSiteDown) early.push(...(await siteViolations(scene, problem)));
    await respond?.(scene, message ?? '');
  } catch (error) {
    signal.throwIfAborted();
    lasting.push(`the operator cannot continue: ${messageOf(error)}`);
  }
  // The response has removed the cause, so a notification no longer excuses an outage.
  lasting.push(...(await siteViolations(scene, undefined)));
  const failed = load.requests.filter((request) => request.startMs >= beganMs && hasFailed(request));
  if (event.failsNoRequest && failed.length > 0) early.push(`${failed.length} requests failed`);
  const [orders, observed] = await Promise.all([observeOrders(scene), site.facts()]);
  const standing = { command: 'an earlier deploy', code: 0, promised: expectedFacts(scene), observed };
  lasting.push(...checkOrders(orders), ...checkCommands([standing]));
  return {
    violations: [...early, ...checkCommands(operator.outcomes.splice(0)), ...lasting],
    missingOrders: missingOrders(orders).length,
    hasRecovered: lasting.length === 0,
  };
}

async function siteViolations(scene: Scene, cause: RegExp | undefined): Promise<readonly string[]> {
  // With a cause, the wait for its notification has already given the site time.
  const answers = await siteAnswers(scene, cause === undefined ? answerMsMax : 3_000);
  return checkSite({ answers, notifications: scene.notifications(), cause });
}

async function observeOrders({ load, operator, site }: Scene): Promise<OrderObservation> {
  const acknowledged = [...load.acknowledged];
  const setAside = operator.setAside.map(({ startMs, endMs }) => ({
    startMs: startMs - load.startedAtMs,
    endMs: endMs - load.startedAtMs,
  }));
  return { acknowledged, setAside, stored: await site.read<readonly Order[]>('/orders') };
}
