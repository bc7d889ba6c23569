import { setTimeout as sleep } from 'node:timers/promises';
import {
  type LossOutcome,
  mayBeProtected,
  needsFailover,
  outcomeText,
  type StackSurvival,
  type StackSurvivalList,
  survivalPath,
} from '@berth/api/health';
import { stackCommandLine } from '@berth/stack';
import type { ApiClient } from '../client/api-client.ts';
import { cellText } from '../terminal/plain-text.ts';

interface StackPlace {
  readonly client: ApiClient;
  readonly namespace: string;
  readonly stack: string;
}

/** This long after it has all else, `berth stack ps` does without the statement. */
const optionalMs = 1_000;

export async function readSurvival({ client, namespace, stack }: StackPlace): Promise<StackSurvival | undefined> {
  return (await client.json<StackSurvivalList>({ path: survivalPath(namespace), query: { stack } })).items[0];
}

/** The result is undefined if the server does not answer in time, denies the request, or does not know it. */
export function optional<T>(request: Promise<T>): () => Promise<T | undefined> {
  const asked = request.catch(() => undefined);
  return () => Promise.race([asked, sleep(optionalMs, undefined, { ref: false })]);
}

/** Asks at once. */
export function optionalSurvival(place: StackPlace): () => Promise<StackSurvival | undefined> {
  return optional(readSurvival(place));
}

/** One line for each different outcome. */
export function survivalLines(survival: StackSurvival, opening = 'If'): readonly string[] {
  const { losses, namespace, notes, stack } = survival;
  const rows = [...Map.groupBy(losses, (loss) => lossText(loss, survival))].map(
    ([text, same]) => `  ${same.map(({ nodes }) => nodes.join(' and ')).join(' or ')}: ${text}`,
  );
  if (rows.length + notes.length === 0) return [];
  const title = `${opening} a server is lost, the stack ${stack}${namespace === stack ? '' : ` in ${namespace}`}:`;
  return [title, ...[...rows, ...notes.map((note) => `  Note: ${note}.`)].map((line) => `  ${cellText(line.trim())}`)];
}

function lossText(loss: LossOutcome, place: StackSurvival): string {
  const { losesQuorum, outcome, reason } = loss;
  const sentences = [outcomeText(loss), ...(reason === undefined ? [] : [reason])];
  if (needsFailover(loss)) sentences.push(`Then run "${stackCommandLine('failover', place)}"`);
  if (losesQuorum && outcome !== 'StaysDown') sentences.push('The cluster cannot be managed without this server');
  return `${sentences.join('. ')}.`;
}

export function protectionHint(survival: StackSurvival): readonly string[] {
  if (!mayBeProtected(survival)) return [];
  return [`"${stackCommandLine('protect', survival)}" keeps standby copies of its data on other servers.`];
}
